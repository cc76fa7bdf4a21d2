package history_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log"
)

// TestPoints: every instant of a past can be restored by its cursors, also while the directory is
// in use. The last instant of a millisecond can be restored by its time too.
func TestPoints(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(3) {
		p := live(t, seed, 700)
		p.seal()
		h := p.open()
		for i := range p.instants {
			at := &p.instants[i]
			if i%7 == 0 {
				p.must(h, history.At(at.cursors...), at)
			}
			if at.last && i%5 == 0 {
				p.must(h, history.AtTime(at.ms), at)
			}
		}
		p.must(h, history.Latest(), &p.instants[len(p.instants)-1])
		p.must(h, history.BeforeDamage(), &p.instants[len(p.instants)-1])
		if l := h.List(); len(l.Gaps) != 0 || len(l.Windows) != 1 || !l.Windows[0].Latest {
			t.Errorf("windows %v, gaps %v", l.Windows, l.Gaps)
		}
		if v, err := history.Verify(history.Source{FS: p.fs, Dir: "data"}, history.VerifyOptions{Deep: true}); err != nil ||
			len(v.Damage) != 0 || len(v.Notes) != 0 {
			t.Errorf("verify: %+v, %v", v, err)
		}
		p.s.Close()
	}
}

// TestBefore restores the state before a named frame: the newest such frame, or the first one since
// a time. No group is split.
func TestBefore(t *testing.T) {
	p := live(t, 11, 60)
	do := func(line string) *instant {
		t.Helper()
		at := &instant{p.s.Cursors(), p.s.Clock.Now(), p.s.Digest(), true}
		p.s.Clock.Advance(10)
		p.s.Do(line)
		return at
	}
	do("SET bad:1 x")
	do("SET bad:2 x")
	firstDel := do("DEL bad:1")
	secondDel := do("DEL other bad:2")
	flush := do("FLUSHALL")
	do("SET after 1")
	moved := do("MULTI ; SET q1 1 ; SET q2 2 ; SET q3 3 ; DEL after ; SET q4 4")
	since := p.s.Clock.Now()
	do("SET q5 5")
	pattern := func(text string) history.Pattern {
		t.Helper()
		pt, err := history.ParsePattern(text)
		if err != nil {
			t.Fatal(err)
		}
		return pt
	}
	h := p.open()
	p.must(h, history.Before(pattern("flushall")), flush)
	p.must(h, history.Before(pattern("DEL bad:*")), secondDel)
	p.must(h, history.BeforeSince(pattern("DEL bad:*"), firstDel.ms+1), firstDel)
	p.must(h, history.BeforeSince(pattern("DEL bad:*"), firstDel.ms+11), secondDel)
	p.must(h, history.Before(pattern("DEL after")), moved)
	p.must(h, history.Before(pattern("SET q3 3")), moved)
	for _, none := range []history.Point{
		history.Before(pattern("SET nosuch")), history.BeforeSince(pattern("FLUSHALL"), since),
		history.Before(pattern("HSET a b c d e f g")),
	} {
		if _, err := h.Plan(none, nil); !errors.Is(err, history.ErrNoPoint) {
			t.Errorf("%s: %v", none, err)
		}
	}
	p.s.Close()
}

// TestBeforeKeepsEarlierChanges: the state before a command has every earlier change of the
// command's shard, also if groups over several shards were logged in the same millisecond.
func TestBeforeKeepsEarlierChanges(t *testing.T) {
	for name, jump := range map[string]int{"one millisecond": 0, "a clock that jumps": 20} {
		t.Run(name, func(t *testing.T) {
			p := live(t, 12, 1)
			defer p.s.Close()
			p.s.Clock.Advance(100)
			const rounds = 40
			for i := range rounds {
				for _, line := range []string{"MSET aN 1 bN 1", "SET kN 1", "MSET cN 1 dN 1", "DEL kN"} {
					p.s.Clock.Advance(int64(p.rng.IntN(2*jump+1) - jump))
					p.s.Do(strings.ReplaceAll(line, "N", fmt.Sprintf("%02d", i)))
				}
			}

			h := p.open()
			for i := range rounds {
				point, err := history.ParsePoint(fmt.Sprintf("before:DEL k%02d", i), time.Now())
				if err != nil {
					t.Fatal(err)
				}
				b, err := h.Build(point, nil, nil)
				if err != nil {
					t.Fatal(err)
				}
				has := func(key string, n int) bool { return b.HasKeys(0, fmt.Appendf(nil, "%s%02d", key, n)) }
				if !has("k", i) {
					t.Errorf("%s lacks the key", point)
				}
				for n := range rounds {
					if has("a", n) != has("b", n) || has("c", n) != has("d", n) {
						t.Errorf("%s has a part of an MSET of round %d", point, n)
					}
				}
				b.Release()
			}
		})
	}
}

// part is what one shard has of a group over several shards.
type part struct {
	at log.Cursor
	ms int64
}

// jumpy writes groups while the clock jumps, so that the frames of one group have different times
// on different shards. It returns the parts of the groups by shard and id.
func jumpy(p *past) (h *history.History, parts []map[uint64]part) {
	p.t.Helper()
	for i := range 400 {
		p.s.Clock.Advance(int64(p.rng.IntN(41)) - 17) // it must gain, or all frames would get one time
		switch i % 4 {
		case 0:
			p.s.Do(fmt.Sprintf("MSET a%d 1 b%d 1 c%d 1 d%d 1", i, i, i, i))
		case 1:
			p.s.Do(fmt.Sprintf("MULTI ; SET e%d 1 ; SET f%d 1", i, i))
		default:
			p.s.Do(fmt.Sprintf("SET g%d 1", i))
		}
		if i == 200 {
			if err := p.s.E.Snapshots().Save(); err != nil {
				p.t.Fatal(err)
			}
		}
	}
	h = p.open()
	for range shards {
		parts = append(parts, map[uint64]part{})
	}
	err := h.Dump(history.DumpOptions{Shard: -1}, func(d *history.Dumped) error {
		if d.GroupFirst && d.Txn != 0 {
			parts[d.Shard][d.Txn] = part{d.Cursor, d.TimeMS}
		}
		return nil
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return h, parts
}

// TestGroupsWhole: the point of any time has every group on all its shards or on none, and no frame
// with a later time.
func TestGroupsWhole(t *testing.T) {
	p := live(t, 21, 1)
	start := p.s.Clock.Now()
	h, parts := jumpy(p)
	apart := 0
	for ms := start - 5; ms < p.s.Clock.Now()+200; ms++ {
		pl, err := h.Plan(history.AtTime(ms), nil)
		if ms < start && errors.Is(err, history.ErrNoPoint) {
			continue
		}
		if err != nil {
			t.Fatalf("%d: %v", ms, err)
		}
		in := func(shard int, x part) bool {
			to := pl.Shards[shard].To
			return x.at.Generation < to.Generation || x.at.Generation == to.Generation && x.at.Offset < to.Offset
		}
		for shard := range parts {
			for txn, x := range parts[shard] {
				if in(shard, x) && x.ms > ms {
					t.Fatalf("%d: shard %d: group %d of %d is in", ms, shard, txn, x.ms)
				}
				for other := range parts {
					y, ok := parts[other][txn]
					if ok && in(shard, x) != in(other, y) {
						t.Fatalf("%d: group %d is in on shard %d or %d, and out on the other", ms, txn, shard, other)
					}
					if ok && (x.ms <= ms) != (y.ms <= ms) {
						apart++
					}
				}
			}
		}
	}
	if apart == 0 {
		t.Error("no group had times apart: nothing was tested")
	}
	p.s.Close()
}

// TestBoundaries asks for cursors around the end of every generation, and for generations that
// don't exist.
func TestBoundaries(t *testing.T) {
	p := live(t, 39, 100)
	flush := func() { p.s.Do("FLUSHALL") }
	for _, newGeneration := range []func(){flush, p.crash, flush} {
		newGeneration()
		for range 100 {
			p.step()
		}
	}
	h := p.open()
	tails := p.s.Cursors()
	known := 0
	for shard := range shards {
		lineage := p.s.E.Dir().Lineage(shard)
		ends := map[uint64]uint64{tails[shard].Generation: tails[shard].Offset}
		for _, l := range lineage {
			if l.Parent != 0 {
				ends[l.Parent] = l.ParentOffset
			}
		}
		ask := func(c log.Cursor, there bool) {
			t.Helper()
			at := append([]log.Cursor(nil), tails...)
			at[shard] = c
			pl, err := h.Plan(history.At(at...), nil)
			if (err == nil) != there {
				t.Errorf("shard %d: cursor %s of %v: %v", shard, c, ends, err)
			}
			if err != nil && !errors.Is(err, history.ErrNoPoint) {
				t.Errorf("shard %d: cursor %s: %v", shard, c, err)
			}
			if err == nil && pl.Shards[shard].To != c {
				t.Errorf("shard %d: cursor %s: the plan goes to %s", shard, c, pl.Shards[shard].To)
			}
		}
		for gen, end := range ends {
			known++
			for _, off := range []uint64{0, 1, end - 1, end, end + 1, end + 2, 1<<53 - 1, 1 << 63, 1<<64 - 1} {
				ask(log.Cursor{Generation: gen, Offset: off}, off <= end)
			}
			ask(log.Cursor{Generation: gen + 1, Offset: 0}, false)
			ask(log.Cursor{Generation: gen - 1, Offset: end}, false)
		}
		ask(log.Cursor{}, false)
		ask(log.Cursor{Generation: 1<<64 - 1, Offset: 1<<64 - 1}, false)
	}
	if known < 3*shards {
		t.Errorf("only %d generations", known)
	}
	if _, err := h.Plan(history.At(tails[:2]...), nil); !errors.Is(err, history.ErrNoPoint) {
		t.Errorf("two cursors for three shards: %v", err)
	}
	p.s.Close()
}

// TestForkIsOneState: the end of a generation and the start of the next one are the same state,
// also if a snapshot was taken exactly there.
func TestForkIsOneState(t *testing.T) {
	p := live(t, 41, 50)
	p.s.Do("FLUSHALL")
	if err := p.s.E.Snapshots().Save(); err != nil {
		t.Fatal(err)
	}
	starts := p.s.Cursors()
	var ends []log.Cursor
	for i := range shards {
		l := p.s.E.Dir().Lineage(i)
		ends = append(ends, log.Cursor{Generation: l[len(l)-1].Parent, Offset: l[len(l)-1].ParentOffset})
	}
	empty := &instant{starts, p.s.Clock.Now(), p.s.Digest(), true}
	p.s.Do("SET later 1")
	h := p.open()
	for _, at := range [][]log.Cursor{starts, ends, {starts[0], ends[1], starts[2]}} {
		plan := p.must(h, history.At(at...), empty)
		if plan.Frames != 0 || plan.Set == "" {
			t.Errorf("%v: %d frames from set %q, want none from the set that lies there", at, plan.Frames, plan.Set)
		}
	}
	p.s.Close()
}
