package retention

import (
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/vfs/removal"
)

const (
	// periods is the most moments, and the number of parts into which sets divide a time.
	periods = 8
	// Moments take at most one part in momentShare of the limit.
	momentShare = 4
	// While a set is at most one part in smallShare of the limit, a step is one part in stepShare.
	// A removal can take two steps, which must be less than a quarter of the log. With shorter
	// steps, their sets would leave the log less than half of the limit.
	smallShare = 50
	stepShare  = 14
	// leastDue keeps a tiny limit from asking for a snapshot after every few writes.
	leastDue = 64 << 10

	// StepGenerations is how many generations may begin between two sets, however little they hold.
	// Each is a file in every shard and a line in the manifest. History has at most two such steps.
	StepGenerations = 256
)

// sizing is what the limit on size adds to a plan.
type sizing struct {
	holds  []Hold
	limits []Limit
	start  int   // the oldest set from which history fits, or -1
	room   int64 // what is left of the limit then

	dueBytes int64
	crowded  bool
}

// fitSize chooses steps and moments, and finds out how much history fits beside them.
func (in *Input) fitSize() sizing {
	wanted := in.reach(in.History, 0)
	if wanted < 0 {
		return sizing{start: -1}
	}
	setBytes := in.inUse().Bytes()
	step := in.stepBytes(in.MaxBytes)
	moments := in.moments()
	steps := in.steps(wanted, step, moments)

	// All of the keep time is worth more than sets that may become moments.
	if in.cost(wanted, steps, moments) > in.MaxBytes && in.ageMS(wanted) >= in.History.Milliseconds() {
		if lean := in.steps(wanted, step, nil); in.cost(wanted, lean, nil) <= in.MaxBytes {
			steps, moments = lean, nil
		}
	}

	z := sizing{start: wanted}
	for ; z.start >= 0; z.start = in.Sets.After(z.start) {
		if z.room = in.MaxBytes - in.cost(z.start, steps, moments); z.room >= 0 {
			break
		}
	}
	z.crowded = z.start != wanted || z.room < in.MaxBytes/2

	// The margin is for what is written until the snapshot begins. Snapshots never write more than
	// the log does.
	if due := max(step-step/8, setBytes, leastDue); due < in.MaxBytes {
		z.dueBytes = due
	}

	for _, i := range steps {
		z.holds = append(z.holds, Hold{i, Step, Wanted, "history will begin with it when it is too large"})
	}
	for _, i := range moments {
		z.holds = append(z.holds, Hold{i, SetAlone, Named, "a moment that outlasts its log"})
	}
	breaks := Exempt
	if in.Elastic {
		breaks = Wanted
	}
	z.limits = []Limit{
		{removal.Size, breaks, func(i int) bool { return z.start >= 0 && i >= z.start }},
		{removal.Flushes, Exempt, func(i int) bool { return in.Sets[i].Generations <= 2*StepGenerations }},
	}
	return z
}

// inUse returns the set that the next start loads. Without one, that is the empty store.
// REQUIRES: there is a set.
func (in *Input) inUse() *Set {
	return &in.Sets[max(0, slices.IndexFunc(in.Sets, func(s Set) bool { return s.InUse }))]
}

// stepBytes returns the most log between two steps under a limit.
func (in *Input) stepBytes(limit int64) int64 {
	set := in.inUse().Bytes()
	if set <= limit/smallShare {
		return limit / stepShare
	}

	// Each further step costs a set, and saves a part of the log that goes at once. Both losses are
	// equal at the square root.
	limit -= min(periods, limit/momentShare/set) * set
	steps := max(1, int64(math.Sqrt(float64(limit)/float64(set))))
	paid := max(0, steps+1-int64(max(in.Count, 1)))
	return max(0, limit-paid*set) / steps
}

// steps returns the sets after first without which too much would lie between two sets. The moments
// stay anyway.
func (in *Input) steps(first int, stepBytes int64, moments []int) (steps []int) {
	last := &in.Sets[first]
	for i := in.Sets.After(first); i >= 0 && in.Sets.After(i) >= 0; i = in.Sets.After(i) {
		next := &in.Sets[in.Sets.After(i)]
		tooFar := last.AllBytes-next.AllBytes > stepBytes || last.Generations-next.Generations > StepGenerations
		if tooFar || slices.Contains(moments, i) {
			steps, last = append(steps, i), &in.Sets[i]
		}
	}
	return steps
}

// moments returns the first set of each period of the keep time. If these take too much space, the
// periods are doubled.
func (in *Input) moments() (picked []int) {
	keepMS := in.History.Milliseconds()
	for periodMS := max(1, keepMS/periods); ; periodMS *= 2 {
		picked = nil
		room, complete := in.MaxBytes/momentShare, true
		last := int64(-1)
		for i := range in.Sets {
			s := &in.Sets[i]
			usable := s.ID != "" && s.Ancestor && s.Bytes() <= in.MaxBytes/momentShare
			if !usable || s.TimeMS/periodMS == last {
				continue
			}
			last = s.TimeMS / periodMS
			switch {
			case in.ageMS(i) > keepMS: // its time is over
			case s.Bytes() > room:
				complete = false
			default:
				picked, room = append(picked, i), room-s.Bytes()
			}
		}
		if complete || periodMS >= keepMS {
			return picked[max(0, len(picked)-periods):]
		}
	}
}

// cost returns how much of the limit a history takes that begins with the set start.
func (in *Input) cost(start int, steps, moments []int) int64 {
	bytes := max(0, in.Sets[start].AllBytes-in.inUse().AllBytes)
	add := func(i int) {
		if !in.Sets[i].InUse && !in.isNewest(i) && !in.isYoung(i) {
			bytes += in.Sets[i].Bytes()
		}
	}
	add(start)
	for _, i := range steps {
		if i > start {
			add(i)
		}
	}
	for _, i := range moments {
		if i < start {
			add(i)
		}
	}
	return bytes
}

// Disk returns the limit for a disk that runs short. It leaves so many bytes of the log and the
// sets before the set in use, and breaks the holds up to a firmness.
func (in *Input) Disk(bytes int64, breaks Firmness) Limit {
	first := len(in.Sets)
	for ; first > 0; first-- {
		s := &in.Sets[first-1]
		if s.InUse || first == len(in.Sets) { // the newest set may be about to come into use
			continue
		}
		if bytes -= s.Bytes(); !s.Reachable || s.AllBytes-in.inUse().AllBytes >= bytes {
			break
		}
	}
	return Limit{removal.Disk, breaks, func(i int) bool { return i >= first }}
}

// NeededBytes estimates the limit that History would need at the rate of writes since the history
// began. packed returns the size of the log after a set, once all of it is compressed.
func (in *Input) NeededBytes(packed func(*Set) int64) int64 {
	const most = 1 << 60
	first := in.reach(in.History, 0)
	if first < 0 {
		return 0
	}
	rate := float64(packed(&in.Sets[first])) / float64(max(in.ageMS(first), 1000))
	logBytes, set := rate*float64(in.History.Milliseconds()), float64(in.inUse().Bytes())

	// Snapshots are at least their own size apart, so the two newest cover such a short log.
	if logBytes <= set && in.Count > 1 {
		return int64(1.25 * set)
	}

	// The steps depend on the limit. They can be as short as half their greatest length.
	for limit := logBytes + set + 1; limit < most; limit *= 1.02 {
		step := float64(max(1, in.stepBytes(int64(limit))))
		if logBytes+step+(2*logBytes/step+1)*set+min(periods*set, limit/momentShare) <= limit {
			return int64(limit)
		}
	}
	return most
}
