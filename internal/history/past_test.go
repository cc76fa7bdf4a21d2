package history_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/log"
)

const shards = 3

// instant is a point of a past, with the digest of its state.
type instant struct {
	cursors []log.Cursor
	ms      int64
	digest  string // reply of PREFIX.DIGEST ""
	last    bool   // the last one of its millisecond
}

func (p *instant) String() string { return fmt.Sprint(p.cursors, " at ", p.ms) }

// past is a store with a history, and what is known about that history.
type past struct {
	t        testing.TB
	rng      *rand.Rand
	fs       *crashfs.FS
	s        *gate.Store
	instants []instant
}

// live makes a past of so many steps. It has all kinds of groups, deadlines, snapshots, FLUSHALLs,
// and clean and unclean ends.
func live(t testing.TB, seed uint64, steps int) *past {
	t.Helper()
	p := &past{t: t, rng: rand.New(rand.NewPCG(seed, 1)), fs: crashfs.New()}
	p.s = &gate.Store{Clock: &gate.Clock{MS: 1_800_000_000_000}}
	p.reopen(nil)
	for range steps {
		p.step()
	}
	return p
}

func (p *past) step() {
	p.t.Helper()
	switch r := p.rng.IntN(300); {
	case r == 0:
		p.s.Do("FLUSHALL")
	case r == 1:
		p.reopen(p.s.E.Close(true))
	case r == 2:
		p.crash()
	case r < 6:
		if err := p.s.E.Snapshots().Save(); err != nil {
			p.t.Fatal(err)
		}
	default:
		p.s.Change(p.rng, randomWrites.Line)
	}
	p.instants = append(p.instants, instant{p.s.Cursors(), p.s.Clock.Now(), p.s.Digest(), false})
	if ms := int64(p.rng.IntN(3)); ms > 0 {
		p.instants[len(p.instants)-1].last = true
		p.s.Clock.Advance(ms)
	}
}

// crash kills the store and opens it again. Everything was written, so nothing is lost.
func (p *past) crash() {
	p.t.Helper()
	p.fs = p.fs.KillClone()
	p.reopen(nil)
}

func (p *past) reopen(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
	e, _, err := engine.Open(engine.Options{
		Now: p.s.Clock.Now, Snapshots: &upkeep.Policy{Keep: 100, LogKeepBytes: 1 << 30},
		Log:            log.Options{FS: p.fs, Dir: gate.Dir, Shards: shards, SegmentBytes: 66 << 10, Policy: log.Always},
		NoActiveExpiry: true,
	})
	if err != nil {
		p.t.Fatal(err)
	}
	p.s = gate.Over(p.t, e, p.fs, p.s.Clock)
}

var randomWrites = writes.ForHistories()

// seal seals all segments that have ended. There must be some that are long enough for that.
func (p *past) seal() {
	p.t.Helper()
	n, err := p.s.E.Dir().Seal()
	for i := range shards {
		for _, s := range p.s.E.Dir().Log(i).SegmentList() {
			if s.Sealed {
				n++
			}
		}
	}
	if err != nil || n == 0 {
		p.t.Fatalf("%d sealed segments: %v", n, err)
	}
}

// open opens the directory of the past as it is now.
func (p *past) open() *history.History {
	p.t.Helper()
	return open(p.t, p.fs)
}

func open(t testing.TB, fs *crashfs.FS) *history.History {
	t.Helper()
	h, err := history.Open(history.Source{FS: fs, Dir: gate.Dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	return h
}

// is reports whether a built point has the state of the instant.
func (p *instant) is(b *history.Built) bool {
	_, sum := b.Digest(nil, p.ms)
	return strings.Contains(p.digest, sum)
}

// must builds a point and checks that it has the state of want.
func (p *past) must(h *history.History, pt history.Point, want *instant) *history.Plan {
	p.t.Helper()
	b, err := h.Build(pt, nil, nil)
	if err != nil {
		p.t.Fatalf("%s, %s: %v", pt, want, err)
	}
	defer b.Release()
	if !want.is(b) {
		_, sum := b.Digest(nil, want.ms)
		p.t.Errorf("%s, %s: digest %s, was %q (from set %q)", pt, want, sum, want.digest, b.Plan.Set)
	}
	return b.Plan
}
