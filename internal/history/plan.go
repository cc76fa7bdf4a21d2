package history

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/log"
)

// Plan says how to build a point: from which base and with which frames.
type Plan struct {
	Point     string      `json:"point"`
	Set       string      `json:"set"`         // snapshot set to start from; empty: the first frame
	SetTimeMS int64       `json:"set_time_ms"` // unix ms of the set
	SetKeys   uint64      `json:"set_keys"`
	SetBytes  int64       `json:"set_bytes"`
	Shards    []ShardPlan `json:"shards"`
	Frames    uint64      `json:"frames"`   // number of frames to fold, in all shards
	Segments  int         `json:"segments"` // number of segments that have these frames
	Bytes     int64       `json:"bytes"`    // size of these segments
	Notes     []string    `json:"notes,omitempty"`
	// Windows are the times that can be restored. They are not known for a running store.
	Windows []TimeWindow `json:"windows,omitempty"`

	base      *base
	usual     *Plan    // of a point from the log: the plan that begins with the newest base
	mayCut    bool     // somebody has named the cursors, so they may be within a group
	match     *match   // of a point before a command
	matchNote string   // the one of Notes that describes match
	leftOut   []string // notes that belong to the result of a restore too
}

// ShardPlan is the part of a Plan for one shard.
type ShardPlan struct {
	From     log.Cursor `json:"from"` // where the log is read from
	To       log.Cursor `json:"to"`   // first frame not folded
	Frames   uint64     `json:"frames"`
	Segments int        `json:"segments"`
	Bytes    int64      `json:"bytes"`
}

// Plan finds out how to build a point. The error matches ErrNoPoint if the point is not in the
// history or can't be built from what is left. It matches ErrDamaged if damage keeps
// Plan from finding the point. m may be nil.
func (h *History) Plan(p Point, m *Meter) (*Plan, error) { return h.plan(p, nil, m) }

// plan is Plan, but does not use the snapshot sets named in without.
func (h *History) plan(p Point, without []string, m *Meter) (*Plan, error) {
	bases := slices.DeleteFunc(slices.Clone(h.bases), func(b base) bool {
		return b.set != nil && slices.Contains(without, b.set.ID)
	})

	if cutMS, ends := h.EndsBefore(p.timeMS); ends && h.superseded && p.kind == atTime {
		return nil, fmt.Errorf("%w, which ends at %s. Another history of the archive may have the time: "+
			"kevy log list shows them", errSuperseded, FormatMS(cutMS))
	}

	if err := h.checkOwnTime(p); err != nil {
		return nil, err
	}

	var pl *Plan
	var err error
	switch p.kind {
	case latest:
		pl, err = h.planLatest(bases)
	case atCursors:
		pl, err = h.planCursors(bases, p.cursors)
	case atTime:
		pl, err = h.planTime(bases, p.timeMS, m)
	case beforeFrame:
		pl, err = h.planBefore(bases, p, m)
	case beforeDamage:
		pl, err = h.planSalvage(bases, m)
	}
	if err == nil {
		pl, err = h.outsideCopy(bases, pl)
	}
	if err == nil && p.fromLog {
		pl, err = h.planFromLog(bases, pl)
	}
	if err := h.failures.explain(err); err != nil {
		return nil, h.withAsideDirs(p, h.withWindows(p, err))
	}
	pl.mayCut = p.kind == atCursors

	// The notes name everything that may make this state differ from what the user expects. A
	// question to a running store leaves the windows out, because they cost a look at every segment.
	pl.Point, pl.Notes = p.String(), slices.Concat(h.notes, h.failures.notes(), pl.Notes)
	h.noteAsideDirs(p, pl)
	if !h.quick {
		pl.Windows, _ = h.timeWindows()
		h.wholeWindows(pl.Windows)
	}
	for i, s := range pl.Shards {
		if tail := h.uncleanTail(i); tail != "" && !h.bounded && s.To == h.chains[i].tail() {
			pl.Notes = append(pl.Notes, fmt.Sprintf("shard %d: %s", i, tail))
		}
		if err := h.lost(i); err != nil && p.kind == beforeDamage {
			pl.Notes = append(pl.Notes, fmt.Sprintf("shard %d: changes after %s are not in this state: %v", i, s.To, err))
		}
	}
	for _, b := range h.bad {
		pl.Notes = append(pl.Notes, fmt.Sprintf("snapshot set %s can't be used: %v", b.ID, b.Err))
	}
	return pl, nil
}

// withWindows adds the times that can be restored to an error about a time or a command.
func (h *History) withWindows(p Point, err error) error {
	if !errors.Is(err, ErrNoPoint) || p.kind != atTime && p.kind != beforeFrame {
		return err
	}
	windows, _ := h.timeWindows()
	if gap := h.gapAt(windows, p.timeMS); gap != nil && p.kind == atTime {
		return fmt.Errorf("%s: %w", p, gap)
	}
	text := fmt.Sprintf("%v; restorable are %s", err, DescribeWindows(windows))
	if p.kind == atTime {
		text = p.String() + ": " + text
	}
	return pointError(text)
}

// oldestMS returns the time from which on the log of all shards is on disk.
func (h *History) oldestMS() (ms int64) {
	for i := range h.chains {
		if list := h.segments(i); len(list) > 0 {
			ms = max(ms, cmp.Or(list[0].FirstMS, list[0].CreatedMS))
		}
	}
	return ms
}

// planLatest plans the newest state. It fails if frames after the end of a log are known to be
// missing.
func (h *History) planLatest(bases []base) (*Plan, error) {
	var to []log.Cursor
	for i, c := range h.chains {
		if err := h.lost(i); err != nil {
			return nil, fmt.Errorf("shard %d: changes after %s are missing, so this is not the newest state (%w): "+
				"--before-damage restores the newest complete one: %w", i, c.tail(), ErrDamaged, err)
		}
		to = append(to, c.tail())
	}
	return h.planCursors(bases, to)
}

// planCursors plans to start from the newest base from which all cursors can be reached.
func (h *History) planCursors(bases []base, to []log.Cursor) (*Plan, error) {
	if len(to) != h.Shards() {
		return nil, noPointf("%s has %d shards, and %d cursors were given: name one for each, in shard order", h.dir.Path(),
			h.Shards(), len(to))
	}

	pos, err := h.positions(to)
	if err != nil {
		return nil, err
	}

	var why []error
	for _, b := range slices.Backward(bases) {
		pl, err := h.planFrom(&b, to, pos)
		if err == nil {
			return pl, nil
		}
		why = append(why, err)
	}
	return nil, h.unreachable(why)
}

// positions returns the position of each shard's cursor.
func (h *History) positions(cursors []log.Cursor) ([]uint64, error) {
	pos := make([]uint64, len(cursors))
	for i, c := range cursors {
		var err error
		if pos[i], err = h.chains[i].pos(c); err != nil {
			return nil, fmt.Errorf("shard %d: %w", i, err)
		}
	}
	return pos, nil
}

// unreachable returns an error that says why no base leads to a point.
func (h *History) unreachable(why []error) error {
	if len(why) == 0 {
		return noPointf("%s has no usable snapshot set, and its log does not go back to the first frame%s", h.dir.Path(),
			h.blockingDamage())
	}
	return noPointf("nothing that can be started from leads there: %v", errors.Join(why...))
}

// blockingDamage describes damage that may be the reason why there is nothing to start from. It
// returns "" if there is no damage.
func (h *History) blockingDamage() (text string) {
	for i := range h.chains {
		for _, err := range h.rec.Shards[i].Damage {
			text += fmt.Sprintf("; shard %d is damaged: %v", i, err)
		}
	}
	for _, b := range h.bad {
		text += fmt.Sprintf("; snapshot set %s can't be used: %v", b.ID, b.Err)
	}
	return text
}

// planFrom plans to fold the frames from a base to the cursors in to. pos has the positions of
// these cursors.
func (h *History) planFrom(b *base, to []log.Cursor, pos []uint64) (*Plan, error) {
	pl := &Plan{base: b, SetTimeMS: b.timeMS}
	if b.set != nil {
		pl.Set = b.set.ID
		for _, s := range b.set.Shards {
			pl.SetKeys += s.Keys
			pl.SetBytes += s.Bytes
		}
	}
	for i := range to {
		s, err := h.planShard(i, b.cursors[i], to[i], pos[i])
		if err != nil {
			return nil, fmt.Errorf("from %s: shard %d: %w", b.name(), i, err)
		}
		pl.Shards = append(pl.Shards, s)
		pl.Frames += s.Frames
		pl.Segments += s.Segments
		pl.Bytes += s.Bytes
	}
	return pl, nil
}

// planShard plans the part of one shard, and checks that the frames can be read from the first one
// on.
func (h *History) planShard(i int, from, to log.Cursor, end uint64) (ShardPlan, error) {
	s := ShardPlan{From: from, To: to}
	start, err := h.chains[i].pos(from)
	if err != nil {
		return s, err
	}
	if start > end {
		return s, noPointf("%s is behind %s", from, to)
	}
	s.Frames = end - start
	if s.Frames == 0 {
		s.From = to // equal positions are the same state
		return s, nil
	}

	// Opening a reader proves that the first frame is on disk. No frame is read.
	if err := h.checkOneHistory(i, start, end); err != nil {
		return s, err
	}
	if h.afterLostEnd(i, to) {
		return s, fmt.Errorf("%s can't be reached from %s: %w: %w", to, from, log.ErrGone, h.lost(i))
	}
	r, err := h.reader(i, from, to, nil)
	if err != nil {
		return s, fmt.Errorf("%s can't be reached from %s: %w", to, from, err)
	}
	r.Close()

	// The sizes are only for the plan that the user sees.
	for _, seg := range h.segments(i) {
		first, err := h.chains[i].pos(seg.Start)
		last, err2 := h.chains[i].pos(log.Cursor{Generation: seg.Start.Generation, Offset: seg.End})
		if err == nil && err2 == nil && first < end && last > start {
			s.Segments++
			s.Bytes += seg.Bytes
		}
	}
	return s, nil
}

// reader returns a reader of the frames between two cursors. With a prefix, the reader may leave
// out frames of other keys.
func (h *History) reader(shard int, from, to log.Cursor, prefix []byte) (*log.Reader, error) {
	o := log.ReaderOptions{Limit: log.LimitEnd, End: to, Follow: true, Unpinned: h.unpinned, Background: h.unpinned}
	return h.dir.Log(shard).NewReader(from, wanted(o, prefix))
}

// wanted makes a reader leave out frames of keys without prefix. Frames that follow another frame
// in its group are not left out.
func wanted(o log.ReaderOptions, prefix []byte) log.ReaderOptions {
	if len(prefix) > 0 {
		o.Prefixes, o.Groups = [][]byte{prefix}, true
	}
	return o
}

// planTime plans to start from the newest base without a frame after a time, and to fold the frames
// up to that time.
func (h *History) planTime(bases []base, ms int64, m *Meter) (*Plan, error) {
	// A running store has no damage to look for, so a few frames show where the time ends.
	if h.quick {
		if ends, ok := h.timeEnds(ms, m); ok {
			older := slices.DeleteFunc(slices.Clone(bases), func(b base) bool { return b.timeMS > ms })
			if pl, err := h.planCursors(older, ends); err == nil {
				return h.withFuture(pl), nil
			}
		}
	}

	// Read the log from a base on. This also finds out what is in the way.
	rules, ends := make([]stopFunc, h.Shards()), make([]uint64, h.Shards())
	for i := range rules {
		ends[i] = h.positionAfter(i, ms)
		rules[i] = func(f *log.Frame) bool {
			next := log.Cursor{Generation: f.Cursor.Generation, Offset: f.Cursor.Offset + 1}
			return f.TimeMS > ms && !h.upTo(i, next, ends[i])
		}
	}

	// The time of a set is not enough to judge it: the clock may have been set back since its
	// newest frame.
	pl, err := h.planRules(bases, rules, 0, ms, m, func(b *base) bool {
		if b.timeMS > ms {
			return false
		}
		for i, c := range b.cursors {
			if t, ok := h.timeBefore(i, c); ok && t > ms && !h.upTo(i, c, ends[i]) {
				return false
			}
		}
		return true
	})
	if errors.Is(err, ErrNoPoint) {
		return h.planMoment(bases, ms, err)
	}
	if err != nil {
		return nil, err
	}
	return h.withFuture(pl), nil
}

// withFuture adds notes on frames to a plan that it leaves out because their times have not come
// yet.
func (h *History) withFuture(pl *Plan) *Plan {
	pl.leftOut = h.futureFrames(pl.Shards)
	pl.Notes = append(pl.Notes, pl.leftOut...)
	return pl
}

// planBefore finds the frame that p names, and plans the state before that frame's group.
func (h *History) planBefore(bases []base, p Point, m *Meter) (*Plan, error) {
	x, err := h.find(p.before, p.timeMS, m)
	if err != nil {
		return nil, err
	}
	if x == nil {
		return nil, noPointf(NoMatch+" %s: the log goes back to %s, an archive may go further%s",
			p.before, FormatMS(h.oldestMS()), h.blockingDamage())
	}

	// The frame's group is outside in all its shards, and all that comes before the group there is
	// inside. Elsewhere the frames from its time on are outside.
	rules, exact := make([]stopFunc, h.Shards()), log.OneShard(x.shard)
	for i := range rules {
		switch {
		case i == x.shard:
			rules[i] = func(f *log.Frame) bool { return f.Cursor == x.at }
		case x.txn != 0 && x.mask.Has(i):
			rules[i] = func(f *log.Frame) bool { return f.Txn >= x.txn }
			exact.Add(i)
		default:
			rules[i] = func(f *log.Frame) bool { return f.TimeMS >= x.timeMS }
		}
	}

	at, err := h.chains[x.shard].pos(x.at)
	if err != nil {
		return nil, err
	}

	// A base suits if it has nothing that the rules put outside.
	pl, err := h.planRules(bases, rules, exact, x.timeMS, m, func(b *base) bool {
		if pos, err := h.chains[x.shard].pos(b.cursors[x.shard]); err != nil || pos > at {
			return false
		}
		for i, c := range b.cursors {
			if exact.Has(i) {
				continue // a set has either all parts of a group or none
			}
			if t, ok := h.timeBefore(i, c); ok && t >= x.timeMS {
				return false
			}
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	pl.match, pl.matchNote = x, h.found(p.before, x)
	pl.Notes = append(pl.Notes, pl.matchNote)
	return pl, nil
}

// planRules plans to start from the newest base that suits, and to fold the frames before the first
// one that the rules put outside. That frame has about the time nearMS. For exact, see
// findExactRegions.
func (h *History) planRules(
	bases []base, rules []stopFunc, exact log.ShardSet, nearMS int64, m *Meter, suits func(*base) bool,
) (*Plan, error) {
	near := h.shortlyBefore(nearMS, suits)
	var why []error
	for _, b := range slices.Backward(bases) {
		if !suits(&b) {
			continue
		}

		if near != nil && log.AtOrAfter(near.cursors, b.cursors) {
			if pl := h.planNear(&b, near, rules, exact); pl != nil {
				return pl, nil
			}
		}

		// If frames are gone, the error says for each base why it does not lead to the point.
		// Damage ends the search: an older base would have to read over the same place.
		regions, err := h.findExactRegions(&b, rules, exact, m)
		if errors.Is(err, log.ErrGone) {
			why = append(why, fmt.Errorf("from %s: %w", b.name(), err))
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%w on the way from %s: %w", ErrDamaged, b.name(), err)
		}

		// A region is open if the log ended before the rule found a frame outside. If that end is
		// lost, the missing frames may belong to the point.
		for i, g := range regions {
			if err := h.lost(i); err != nil && g.open {
				return nil, fmt.Errorf("shard %d: frames behind %s are missing, which may belong there (%w): %w", i, g.end,
					ErrDamaged, err)
			}
		}
		return h.planRegions(&b, regions)
	}

	if len(why) == 0 {
		return nil, noPointf("that is before everything that can be restored%s", h.blockingDamage())
	}
	return nil, h.unreachable(why)
}

// planRegions plans to fold the frames from a base to the ends of the regions.
func (h *History) planRegions(b *base, regions []region) (*Plan, error) {
	to := make([]log.Cursor, len(regions))
	for i, g := range regions {
		to[i] = g.end
	}
	return h.planFromTo(b, &base{cursors: to})
}

// planSalvage plans to start from the newest base whose frames are there, and to fold the frames up
// to the first damage in each shard.
func (h *History) planSalvage(bases []base, m *Meter) (*Plan, error) {
	rules := make([]stopFunc, h.Shards())
	for i := range rules {
		rules[i] = func(*log.Frame) bool { return false }
	}

	var why []error
	for _, b := range slices.Backward(bases) {
		regions, err := h.findRegions(&b, rules, true, m)
		if err != nil {
			why = append(why, fmt.Errorf("from %s: %w", b.name(), err))
			continue
		}
		return h.planRegions(&b, regions)
	}
	return nil, h.unreachable(why)
}
