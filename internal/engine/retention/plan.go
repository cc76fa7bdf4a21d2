package retention

import (
	"cmp"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/snapshot"
)

// Set is a snapshot set with the facts that decide its fate. A set without an ID stands for the
// empty store before the very first frames.
type Set struct {
	snapshot.Candidate
	// Ancestor says that the present state stems from the set. A rewind or a full copy can leave
	// other sets behind.
	Ancestor bool
	// OldestMS is the time of the oldest frame in the segments that a reachable set needs.
	OldestMS int64
}

// Sets are in the order of their ids.
type Sets []Set

// Newest returns the index of the newest reachable set that suits, or -1.
func (sets Sets) Newest(suits func(*Set) bool) int {
	for i := range slices.Backward(sets) {
		if sets[i].Reachable && suits(&sets[i]) {
			return i
		}
	}
	return -1
}

// After returns the index of the first reachable set after the index i, or -1.
func (sets Sets) After(i int) int {
	for i++; i < len(sets); i++ {
		if sets[i].Reachable {
			return i
		}
	}
	return -1
}

// Firmness says which limits a hold withstands. The package's documentation has the table.
type Firmness int

// Degrees of firmness.
const (
	Wanted Firmness = iota
	Exempt
	Named
	Firm
	vital
)

// Extent says what a hold keeps.
type Extent int

// Extents of holds.
const (
	SetAndLog Extent = iota // the set, and every state after it
	SetAlone
	Step // the set, while it lies within the exact history
)

// Hold asks to keep a set.
type Hold struct {
	Set      int // index; -1 holds nothing
	Extent   Extent
	Firmness Firmness
	Why      string // for snapshot.Decision
}

// Limit forbids sets, and the log that only they need.
type Limit struct {
	Reason removal.Reason
	Breaks Firmness // the firmest hold that yields
	Allows func(set int) bool
}

// Input is everything that decides a plan.
type Input struct {
	NowMS int64
	Sets  Sets
	Policy
	// Holds and Limits are added to those that follow from the policy.
	Holds  []Hold
	Limits []Limit
}

// Removal is a set that goes.
type Removal struct {
	ID     string
	Bytes  int64
	Reason removal.Reason
}

// Plan says what stays. Indexes are those of Input.Sets, and -1 stands for the set in use.
type Plan struct {
	Decisions []snapshot.Decision // for each set that has an ID
	Removals  []Removal           // oldest first

	Start   int            // the exact history begins with this set
	Reason  removal.Reason // why it does not begin earlier
	Pin     int            // the log is needed from this set on; a Firm hold can put it before Start
	Moments []int64        // unix ms of the states that stay before Start

	// DueBytes says when the next snapshot is needed: when the segments that the newest set needs take
	// so much space. 0 means never.
	DueBytes int64
	// Crowded says that the log should be compressed without delay, so that less of it has to go.
	Crowded bool
}

// planner makes one plan.
type planner struct {
	Input
	kept []string // why each set stays; "" if it does not
}

// Decide plans what stays.
func Decide(in Input) Plan {
	p := &planner{Input: in, kept: make([]string, len(in.Sets))}
	size := p.fitSize()
	p.Holds = slices.Concat(p.settingHolds(), in.Holds, size.holds)
	p.Limits = slices.Concat(size.limits, in.Limits)

	plan := Plan{DueBytes: size.dueBytes, Crowded: size.crowded}
	plan.Start, plan.Reason = p.begin(Named)
	plan.Pin, _ = p.begin(vital)
	for _, h := range p.Holds {
		p.grant(h, plan.Start)
	}

	// More sets only help, so they get the room that is left. Beyond the limit they are the only
	// steps that a longer history has.
	room := size.room
	if size.start < 0 || plan.Start < size.start {
		room = math.MaxInt64
	}
	if plan.Start >= 0 {
		p.spread(plan.Start, p.keepAgeSteps(plan.Start, room))
	}
	p.describe(&plan)
	return plan
}

// refusal returns the reason of the first limit that breaks a hold on a set, or "".
func (p *planner) refusal(set int, f Firmness) removal.Reason {
	for _, l := range p.Limits {
		if f <= l.Breaks && !l.Allows(set) {
			return l.Reason
		}
	}
	return ""
}

// settle returns the set at which a hold on the log comes to rest, and the limit that has moved the
// hold last.
func (p *planner) settle(h Hold) (set int, moved removal.Reason) {
	for set = h.Set; set >= 0; set = p.Sets.After(set) {
		why := p.refusal(set, h.Firmness)
		if why == "" {
			break
		}
		moved = why
	}
	return set, moved
}

// begin returns the oldest set from which holds up to a firmness keep the log, and why they keep no
// older one.
func (p *planner) begin(most Firmness) (start int, why removal.Reason) {
	start = -1
	for _, h := range p.Holds {
		if h.Extent != SetAndLog || h.Firmness > most {
			continue
		}
		switch set, moved := p.settle(h); {
		case set == start:
			why = cmp.Or(moved, why)
		case set >= 0 && (start < 0 || set < start):
			start, why = set, moved
		}
	}
	return start, cmp.Or(why, removal.Retention)
}

// grant keeps the set of a hold, as far as the limits allow. The exact history begins at start.
func (p *planner) grant(h Hold, start int) {
	set := h.Set
	switch h.Extent {
	case SetAndLog:
		// An older set leads to the same states. Without this, each flush would cost a set.
		if set, _ = p.settle(h); h.Firmness == Exempt && set != start {
			return
		}
	case Step:
		if start < 0 || set < start {
			return
		}
	case SetAlone: // depends on no other set
	}
	if set >= 0 && p.refusal(set, h.Firmness) == "" {
		p.kept[set] = cmp.Or(p.kept[set], h.Why)
	}
}

// spread keeps a set for each period of the exact history, as far as they fit into room. These
// sets make restores shorter.
func (p *planner) spread(start int, room int64) {
	lastMS := p.Sets[start].TimeMS
	spanMS := p.NowMS - lastMS
	for i := start + 1; i < len(p.Sets); i++ {
		s := &p.Sets[i]
		if p.kept[i] == "" && s.Reachable && s.Bytes() <= room && (s.TimeMS-lastMS)*periods >= spanMS {
			p.grant(Hold{i, Step, Named, whyWithin}, start)
			room -= s.Bytes()
		}
		if p.kept[i] != "" {
			lastMS = s.TimeMS
		}
	}
}

// describe lists in a plan what happens to each set.
func (p *planner) describe(plan *Plan) {
	for i := range p.Sets {
		s, stays := &p.Sets[i], p.kept[i] != ""
		if s.ID == "" {
			continue
		}
		plan.Decisions = append(plan.Decisions, snapshot.Decision{
			ID: s.ID, TimeMS: s.TimeMS, Keys: s.Keys(), Bytes: s.Bytes(), Keep: stays, Reason: cmp.Or(p.kept[i], "not needed"),
		})
		if stays {
			if i < plan.Start && s.Ancestor {
				plan.Moments = append(plan.Moments, s.TimeMS)
			}
			continue
		}

		// No limit is to blame for a set that is thinned out, or for a moment whose time is over.
		why := removal.Retention
		if s.Reachable && (plan.Start < 0 || i < plan.Start) {
			why = plan.Reason
		}
		plan.Removals = append(plan.Removals, Removal{s.ID, s.Bytes(), cmp.Or(p.refusal(i, Named), why)})
	}
}
