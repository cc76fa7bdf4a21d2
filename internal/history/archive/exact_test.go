package archive_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

const shards = 2

// place is the archive's directory in tests with file systems in memory.
const place = "/mnt/archive"

// instant is a point of a life, with the state at that time.
type instant struct {
	cursors []log.Cursor
	ms      int64
	digest  string
}

// life is a store that is archived. The directory keeps as little as possible, so restores depend
// on the archive.
type life struct {
	t            testing.TB
	rng          *rand.Rand
	fs           *crashfs.FS      // file system of the data
	onDisk       faultfs.Injector // sees the store's file operations from the next open on; may be nil
	store        archive.Store
	o            archive.Options
	s            *gate.Store
	a            *archive.Archiver
	instants     []instant
	budgeted     bool  // from the next open on, sets count as automatic
	segmentBytes int64 // from the next open on; 0: 66 KiB
}

func newLife(t testing.TB, seed uint64, store archive.Store) *life {
	t.Helper()
	l := &life{t: t, rng: rand.New(rand.NewPCG(seed, 3)), fs: crashfs.New(), store: store}
	l.s = &gate.Store{Clock: &gate.Clock{MS: 1_800_000_000_000}}
	l.open()
	t.Cleanup(func() { _ = l.s.E.Close(false) })
	return l
}

// open opens the directory as a starting server does.
func (l *life) open() {
	l.t.Helper()
	var disk vfs.FS = l.fs
	if l.onDisk != nil {
		watched := faultfs.New(l.fs)
		watched.Inject(l.onDisk)
		disk = watched
	}
	e, _, err := engine.Open(engine.Options{
		Now: l.s.Clock.Now, Snapshots: &upkeep.Policy{Keep: 1}, PinFor: archive.Pin,
		Log: log.Options{
			FS: disk, Dir: gate.Dir, Shards: shards, SegmentBytes: cmp.Or(l.segmentBytes, 66<<10), Window: 1,
			Policy: log.EverySec,
		},
		NoActiveExpiry: true,
	})
	if err != nil {
		l.t.Fatal(err)
	}
	l.s = gate.Over(l.t, e, l.fs, l.s.Clock)
	l.o.Store = l.store
	src := archive.Source{
		FS: l.fs, Dir: e.DirAfter, ConsistentPoint: e.ConsistentPoint, Now: l.s.Clock.Now,
		AwaitHorizon: e.Eraser().AwaitHorizon, SaveAtNewSegments: e.Snapshots().SaveAtNewSegments,
		Forgotten:   func() ([]log.Cursor, <-chan struct{}) { return e.Eraser().Status().Before, nil },
		SetBackFrom: e.SetBackFrom,
	}
	if l.budgeted {
		src.RequestedSets = e.Snapshots().RequestedSets
	}
	l.a = archive.New(src, l.o)
}

func (l *life) restart() {
	l.t.Helper()
	l.s.Close()
	l.open()
}

// kill ends the store as SIGKILL or a power failure does.
func (l *life) kill(power bool) {
	l.t.Helper()
	next := l.fs.KillClone()
	if power {
		next = l.fs.CrashClone(l.rng)
	}
	l.fs.Freeze()
	_ = l.s.E.Close(false)
	l.fs = next
	l.open()
	l.instants = slices.DeleteFunc(l.instants, func(x instant) bool { return !l.has(&x) })
}

// has reports whether an instant is still in the history. A power failure may have removed it.
func (l *life) has(x *instant) bool {
	for i, c := range x.cursors {
		lineage := l.s.E.Dir().Lineage(i)
		at := slices.IndexFunc(lineage, func(g log.Lineage) bool { return g.Generation == c.Generation })
		lostWhole := at < 0 && c.Generation > lineage[0].Generation // with the FLUSHALL that began it
		if lostWhole || at >= 0 && at+1 < len(lineage) && c.Offset > lineage[at+1].ParentOffset {
			return false
		}
	}
	return true
}

func (l *life) save() {
	l.t.Helper()
	if err := l.s.E.Snapshots().Save(); err != nil {
		l.t.Fatal(err)
	}
}

func (l *life) pass() {
	l.t.Helper()
	if err := l.a.Pass(l.t.Context()); err != nil {
		l.t.Fatal(err)
	}
}

// says checks the state of the archive as the server sees it.
func (l *life) says(want archive.State) {
	l.t.Helper()
	if st := l.a.Status(); st.State != want || (st.Cause == nil) != (want == archive.StateOK) {
		l.t.Fatalf("want the state %s: %+v", want, st)
	}
}

var randomWrites = writes.ForHistories()

// write runs some commands.
func (l *life) write(commands int) {
	l.t.Helper()
	for range commands {
		l.s.Change(l.rng, randomWrites.Line)
		l.s.Clock.Advance(int64(l.rng.IntN(3)))
	}
}

// record remembers the current state.
func (l *life) record() {
	l.instants = append(l.instants, instant{l.s.Cursors(), l.s.Clock.Now(), l.s.Digest()})
	l.s.Clock.Advance(1)
}

// read opens the archive without the directory.
func read(t testing.TB, s archive.Store) *history.History {
	t.Helper()
	fsys, dir, err := archive.OpenFS(context.Background(), s)
	if err != nil {
		t.Fatal(err)
	}
	h, err := history.Open(history.Source{FS: fsys, Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		h.Close()
		fsys.Close()
	})
	return h
}

// check restores every recorded instant that the archive should have, by cursor and by time. It
// returns the number of restores.
func (l *life) check() (restored int) {
	l.t.Helper()
	h := read(l.t, l.store)
	for i := range l.instants {
		x := &l.instants[i]
		for _, p := range []history.Point{history.At(x.cursors...), history.AtTime(x.ms)} {
			b, err := h.Build(p, nil, nil)
			if errors.Is(err, history.ErrNoPoint) {
				continue
			}
			if err != nil {
				l.t.Fatalf("instant %d, %s: %v", i, p, err)
			}
			if _, sum := b.Digest(nil, x.ms); !strings.Contains(x.digest, sum) {
				l.t.Errorf("instant %d, %s from %q: digest %s, was %q", i, p, b.Plan.Set, sum, x.digest)
			} else if len(b.Found) > 0 {
				l.t.Errorf("instant %d, %s: %v", i, p, b.Found)
			}
			l.single(h, p, b)
			restored++
			b.Release()
		}
	}
	l.sound()
	return restored
}

// single checks that some keys have the same state when they are built alone.
func (l *life) single(h *history.History, p history.Point, all *history.Built) {
	l.t.Helper()
	chosen := make(map[string]bool)
	var keys [][]byte
	for _, kind := range []string{"string:", "count:", "list:", "hash:", "big:"} {
		key := fmt.Sprint(kind, l.rng.IntN(60))
		chosen[key], keys = true, append(keys, []byte(key))
	}
	some, err := h.BuildKeys(p, 0, keys, nil)
	if err != nil {
		l.t.Fatalf("%s: %v", p, err)
	}
	defer some.Release()
	for _, c := range history.Diff(all, some, nil) {
		if chosen[string(c.Key)] {
			l.t.Errorf("%s: %q alone: %v, all keys restored: %v", p, c.Key, c.New, c.Old)
		}
	}
}

// sound verifies the archive without the directory.
func (l *life) sound() {
	l.t.Helper()
	fsys, dir, err := archive.OpenFS(context.Background(), l.store)
	if err != nil {
		l.t.Fatal(err)
	}
	defer fsys.Close()
	v, err := history.Verify(history.Source{FS: fsys, Dir: dir, Damage: fsys.Damage}, history.VerifyOptions{Deep: true})
	if err != nil || len(v.Damage) > 0 || len(v.Notes) > 0 && !strings.Contains(v.Notes[0], "not compared") {
		l.t.Fatalf("verify: %v, %+v", err, v)
	}
}

// live does random steps of all kinds.
func (l *life) live(steps int) (events map[string]int) {
	l.t.Helper()
	events = map[string]int{}
	for range steps {
		l.write(1 + l.rng.IntN(12))
		l.record()
		name := ""
		switch l.rng.IntN(15) {
		case 0:
			name = "flush"
			l.s.Do("FLUSHALL")
			l.record()
		case 1:
			name = "restart"
			l.restart()
		case 2:
			name = "kill"
			l.kill(false)
		case 14:
			name = "power"
			l.kill(true)
		case 3, 4:
			name = "snapshot"
			l.save()
		case 5, 6, 7, 8:
			name = "pass"
			l.pass()
		}
		events[name]++
	}
	l.pass()
	return events
}

func TestExact(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(4) {
		l := newLife(t, seed, archive.NewFileStore(vfs.NewMem(), place))
		events := l.live(150)
		n := l.check()
		if n != 2*len(l.instants) {
			t.Errorf("%d of %d points were restored: the archive has the whole history", n, 2*len(l.instants))
		}
		t.Logf("seed %d: %v, %+v", seed, events, l.a.Status())
	}
}
