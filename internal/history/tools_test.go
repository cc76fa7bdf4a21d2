package history_test

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/upkeep"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/snapshot"
	"github.com/kevydb/kevy/state"
)

func TestParsePoint(t *testing.T) {
	now := time.Date(2026, 3, 1, 10, 50, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"latest":                          "latest",
		"376815668242923:7":               "cursor 376815668242923:7",
		"376815668242923:7,37681566824:0": "cursor 376815668242923:7,37681566824:0",
		"before:DEL user:*":               "before the last DEL user:*",
		"since:10:42,before:FLUSHALL":     "before the first FLUSHALL since ",
		" Since:10:42, BEFORE:incr hits ": "before the first incr hits since ",
		"before:XGROUP":                   "before the last XGROUP",
		"Latest\n":                        "latest",
		"10:42":                           "time ",
		"-5m":                             "time ",
	} {
		p, err := history.ParsePoint(text, now)
		if err != nil || !strings.HasPrefix(p.String(), want) {
			t.Errorf("%q: %q, %v; want %q", text, p, err, want)
		}
	}
	for _, text := range []string{
		"", "x", "7", "1:", "before:", "before:'x", "since:x,before:DEL", "since:,before:DEL", "1:2,3",
		"before:GET a", "before:NOSUCH a", "before:INCR a b", "before:EXEC",
	} {
		if p, err := history.ParsePoint(text, now); err == nil {
			t.Errorf("%q: %s", text, p)
		}
	}
}

// restore restores into a new directory and opens that directory.
func (p *past) restore(o history.RestoreOptions) (*history.Restored, *gate.Store) {
	p.t.Helper()
	o.From, o.FS, o.Now = history.Source{FS: p.fs, Dir: gate.Dir}, p.fs, p.s.Clock.Now
	r, err := history.Restore(o)
	if err != nil {
		p.t.Fatal(err)
	}
	e, _, err := engine.Open(engine.Options{Now: p.s.Clock.Now, Log: log.Options{FS: p.fs, Dir: o.To}})
	if err != nil {
		p.t.Fatal(err)
	}
	return r, gate.Over(p.t, e, p.fs, p.s.Clock)
}

// TestRestorePrefix restores the keys with a prefix, whatever kind of effects they come from.
func TestRestorePrefix(t *testing.T) {
	p := live(t, 71, 300)
	p.s.Do("MSET string:1 a y:1 b string:2 c")
	p.s.Do("DEL string:2 y:1 string:nosuch")
	for i := range 60 { // the digest of a restore counts expired keys until they are deleted
		if key := fmt.Sprint("string:", i); p.s.Do("EXISTS "+key) == ":0\r\n" {
			p.s.Do("DEL " + key)
		}
	}
	want := p.s.Do("PREFIX.DIGEST string:")
	r, s := p.restore(history.RestoreOptions{To: "to", Prefix: []byte("string:")})
	if got := s.Digest(); got != want || !strings.Contains(want, r.Digest) {
		t.Errorf("digest %q (told %s), want %q", got, r.Digest, want)
	}
	s.Close()
	p.s.Close()
}

// TestKeepExpired: keys and fields whose deadline has passed by now are deleted when the new store
// starts, unless KeepExpired is set.
func TestKeepExpired(t *testing.T) {
	p := live(t, 81, 0)
	p.s.Do("SET brief v PX 100")
	p.s.Do("SET long v PX 100000000")
	p.s.Do("HSET h f 1 g 2")
	p.s.Do("HPEXPIRE h 100 FIELDS 1 f")
	at := history.At(p.s.Cursors()...)
	p.s.Clock.Advance(1000)
	for _, keep := range []bool{false, true} {
		r, s := p.restore(history.RestoreOptions{To: fmt.Sprint("to", keep), Point: at, KeepExpired: keep})
		if r.Overdue != 2 || r.Kept != keep {
			t.Errorf("%d are past their deadline, kept: %v", r.Overdue, r.Kept)
		}
		want := map[bool]string{false: ":1\r\n", true: ":2\r\n"}[keep]
		if got := s.Do("EXISTS brief long"); got != want {
			t.Errorf("keep %v: EXISTS %q", keep, got)
		}
		if got := s.Do("HLEN h"); got != want {
			t.Errorf("keep %v: HLEN %q", keep, got)
		}
		if got := s.Do("PTTL brief"); keep && got != ":-1\r\n" {
			t.Errorf("PTTL %q", got)
		}
		s.Close()
	}
	p.s.Close()
}

// TestRestoreRefuses: a bad request creates nothing and changes nothing.
func TestRestoreRefuses(t *testing.T) {
	p := live(t, 91, 20)
	src := history.Source{FS: p.fs, Dir: gate.Dir}
	for name, o := range map[string]history.RestoreOptions{
		"into itself":     {From: src, To: gate.Dir + "/sub"},
		"not empty":       {From: src, To: gate.Dir},
		"no such source":  {From: history.Source{FS: p.fs, Dir: "nowhere"}, To: "to"},
		"unknown cursor":  {From: src, To: "to", Point: history.At(log.Cursor{Generation: 1}, log.Cursor{}, log.Cursor{})},
		"before all time": {From: src, To: "to", Point: history.AtTime(1)},
	} {
		o.FS, o.Now = p.fs, p.s.Clock.Now
		if r, err := history.Restore(o); err == nil {
			t.Errorf("%s: %+v", name, r)
		}
		if _, err := p.fs.Stat("to"); err == nil {
			t.Errorf("%s: a directory was made", name)
		}
	}
	r, err := history.Restore(history.RestoreOptions{From: src, FS: p.fs, To: "to", DryRun: true, Now: p.s.Clock.Now})
	if err != nil || r.Frames == 0 || len(r.New) != 0 {
		t.Errorf("dry run: %+v, %v", r, err)
	}
	if _, err := p.fs.Stat("to"); err == nil {
		t.Error("a dry run made a directory")
	}
	p.s.Close()
}

// TestRestoreFails: if the disk fails, nothing is left except the directory, if that was there
// before.
func TestRestoreFails(t *testing.T) {
	p := live(t, 95, 60)
	for _, there := range []bool{false, true} {
		for at := 1; ; at++ {
			base := vfs.NewMem()
			if there {
				must(t, base.MkdirAll("disk/to"))
			} else {
				must(t, base.MkdirAll("disk"))
			}
			ffs := faultfs.New(base)
			n, met := 0, false
			ffs.Inject(func(op faultfs.Op) error {
				if (op.Kind == faultfs.OpWriteAt || op.Kind == faultfs.OpSync || op.Kind == faultfs.OpCreate) &&
					strings.Contains(op.Path, "snapshots") {
					if n++; n >= at {
						met = true
						return syscall.ENOSPC
					}
				}
				return nil
			})
			_, err := history.Restore(history.RestoreOptions{
				From: history.Source{FS: p.fs, Dir: gate.Dir}, FS: ffs, To: "disk/to", Now: p.s.Clock.Now,
			})
			if !met {
				must(t, err)
				break
			}
			left, stat := base.ReadDir("disk/to")
			if err == nil || len(left) > 0 || (stat == nil) != there {
				t.Fatalf("operation %d: %v; there before: %v, left are %v, %v", at, err, there, left, stat)
			}
		}
	}
	p.s.Close()
}

// TestGaps: if the log after a set is removed, the set itself can be restored, but nothing between
// that set and the next one.
func TestGaps(t *testing.T) {
	p := live(t, 101, 30)
	p.s.E.Snapshots().SetPolicy(upkeep.Policy{Keep: 3})
	var sets []instant
	for i := range 3 {
		for n := range 5 {
			p.s.Do(fmt.Sprintf("MSET g%d 1 h%d 2 i%d 3 j%d %d", n, n, n, n, i))
		}
		p.s.Clock.Advance(1000)
		if err := p.s.E.Snapshots().Save(); err != nil {
			t.Fatal(err)
		}
		sets = append(sets, instant{p.s.Cursors(), p.s.Clock.Now(), p.s.Digest(), true})
		p.s.Clock.Advance(1000)
		p.s.Do("FLUSHALL") // ends the segments
		p.s.Do("MSET g1 1 h1 2 i1 3 k1 1 l1 1 m1 1")
	}
	if err := p.s.E.Snapshots().Save(); err != nil { // drops the first set
		t.Fatal(err)
	}
	end := instant{p.s.Cursors(), p.s.Clock.Now(), p.s.Digest(), true}
	h := p.open()
	l := h.List()
	if len(l.Gaps) == 0 || len(l.Windows) == 0 || !l.Windows[len(l.Windows)-1].Latest {
		t.Errorf("windows %+v, gaps %+v", l.Windows, l.Gaps)
	}
	p.must(h, history.At(sets[2].cursors...), &sets[2])
	p.must(h, history.Latest(), &end)
	for _, g := range l.Gaps {
		for _, ms := range []int64{g.FromMS + 1, (g.FromMS + g.ToMS) / 2} {
			if ms >= g.ToMS {
				continue
			}
			if pl, err := h.Plan(history.AtTime(ms), nil); err == nil {
				t.Errorf("time %d in the gap %+v: %+v", ms, g, pl)
			}
		}
	}
	for i, s := range l.Shards {
		for _, w := range s.Windows {
			at := p.s.Cursors()
			at[i] = w.From
			if _, err := h.Plan(history.At(at...), nil); err != nil && len(l.Windows) == 1 {
				t.Errorf("shard %d: %s in the window %+v: %v", i, w.From, w, err)
			}
		}
	}
	p.s.Close()
}

// dropping is a file system that calls then when a file is opened for the second time. At that
// moment the header of a snapshot has been read, but not the rest.
type dropping struct {
	*crashfs.FS
	mu    sync.Mutex // guards name and opens, because the shards are loaded in parallel
	name  string
	opens int
	then  func()
}

func (d *dropping) Open(name string) (vfs.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if name == d.name {
		if d.opens++; d.opens == 2 {
			d.then()
		}
	}
	return d.FS.Open(name)
}

// TestSetDroppedMeanwhile restores from a directory in use. While the restore reads a snapshot set,
// the store takes another one and removes that set and the log after it.
func TestSetDroppedMeanwhile(t *testing.T) {
	p := live(t, 111, 100)
	p.s.E.Snapshots().SetPolicy(upkeep.Policy{Keep: 1})
	for i := range 3 {
		p.s.Do(fmt.Sprintf("MSET a %d b %d c %d d %d", i, i, i, i))
		p.s.Do("FLUSHALL") // ends the segments
		if err := p.s.E.Snapshots().Save(); err != nil {
			t.Fatal(err)
		}
	}
	p.s.Do("MSET a 1 b 2 c 3 d 4 e 5")
	d := &dropping{FS: p.fs, name: snapshot.ShardPath(snapshot.Dir(gate.Dir, p.s.E.Snapshots().Status().LastID), 0)}
	d.then = func() {
		p.s.Do("FLUSHALL")
		p.s.Do("MSET a 5 b 6 c 7")
		if err := p.s.E.Snapshots().Save(); err != nil {
			t.Error(err)
		}
	}
	r, err := history.Restore(history.RestoreOptions{
		From: history.Source{FS: d, Dir: gate.Dir}, FS: p.fs, To: "to", Now: p.s.Clock.Now,
	})
	if err != nil || !strings.Contains(p.s.Digest(), r.Digest) {
		t.Errorf("%v, %+v; want %q", err, r, p.s.Digest())
	}
	p.s.Close()
}

// TestVerifyOutrunByTheStore lets the store remove each set that is about to be loaded. That is no
// damage, and proves nothing either.
func TestVerifyOutrunByTheStore(t *testing.T) {
	p := live(t, 111, 100)
	defer p.s.Close()
	p.s.E.Snapshots().SetPolicy(upkeep.Policy{Keep: 1})
	d, removals := &dropping{FS: p.fs}, 0
	d.then = func() {
		if removals--; removals < 0 {
			return
		}
		p.s.Do("FLUSHALL")
		if err := p.s.E.Snapshots().Save(); err != nil {
			t.Error(err)
		}
		d.name, d.opens = snapshot.ShardPath(snapshot.Dir(gate.Dir, p.s.E.Snapshots().Status().LastID), 0), 0
	}
	for _, times := range []int{2, 3} {
		removals = 1 + times
		d.then() // takes the set that Verify finds first
		v, err := history.Verify(history.Source{FS: d, Dir: gate.Dir}, history.VerifyOptions{})
		if times == 2 && (err != nil || len(v.Damage) > 0 || len(v.Sets) == 0) {
			t.Errorf("the third try: %v, %+v", err, v)
		}
		if times == 3 && (err == nil || !strings.Contains(err.Error(), "faster than they can be checked")) {
			t.Errorf("after three tries: %v, %+v", err, v)
		}
	}
}

// TestKnownDigest: a set that a tool has written has its digest on record. A dry run shows the
// digest, and verify compares it.
func TestKnownDigest(t *testing.T) {
	p := live(t, 121, 100)
	r, err := history.Restore(history.RestoreOptions{
		From: history.Source{FS: p.fs, Dir: gate.Dir}, FS: p.fs, To: "to", Now: p.s.Clock.Now,
	})
	if err != nil {
		t.Fatal(err)
	}
	dry := func(o history.RestoreOptions) *history.Restored {
		o.From, o.FS, o.DryRun, o.Now = history.Source{FS: p.fs, Dir: "to"}, p.fs, true, p.s.Clock.Now
		o.To = "nowhere"
		d, err := history.Restore(o)
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	if d := dry(history.RestoreOptions{}); d.Digest != r.Digest || d.Keys != r.Keys {
		t.Errorf("a dry run says %d keys with digest %q, restored were %d with %s", d.Keys, d.Digest, r.Keys, r.Digest)
	}
	if d := dry(history.RestoreOptions{Prefix: []byte("string:")}); d.Digest != "" {
		t.Errorf("of a part of the keys it says %q", d.Digest)
	}
	sets, err := snapshot.List(p.fs, "to")
	if err != nil || len(sets) != 1 {
		t.Fatal(sets, err)
	}
	name := snapshot.Dir("to", sets[0]) + "/" + snapshot.SetFile
	doc := strings.Replace(string(read(t, p.fs, name)), r.Digest, strings.Repeat("0", 16), 1)
	doc = doc[:strings.LastIndex(doc, "crc32c ")]
	write(t, p.fs, name, vfs.AddChecksum([]byte(doc)))
	v, err := history.Verify(history.Source{FS: p.fs, Dir: "to"}, history.VerifyOptions{})
	if err != nil || len(v.Damage) != 1 || !strings.Contains(v.Damage[0].Problem, "when it was taken it was 0000") {
		t.Errorf("%v, %+v", err, v)
	}
	p.s.Close()
}

// foldInto folds a command into a built point.
func foldInto(b *history.Built, seed uint64, c []byte) error {
	argv, err := effect.DecodeArgv(c, nil)
	if err != nil {
		return err
	}
	e, err := effect.FromArgv(argv)
	if err == nil {
		shard := 0
		if key, ok := e.SingleKey(); ok && e.Op != effect.Function {
			shard = command.ShardOfHash(state.Hash(seed, key), shards)
		}
		err = b.Shards[shard].Fold(&e)
	}
	return err
}

// TestDiffLibraries: Diff also finds function libraries that differ, and Patch makes them equal.
func TestDiffLibraries(t *testing.T) {
	p := live(t, 131, 0)
	load := func(name, result string) {
		p.s.Do(fmt.Sprintf("FUNCTION LOAD REPLACE '#!lua name=%s\nredis.register_function(\"%s\", function() return %s end)'",
			name, name, result))
	}
	load("gone", "1")
	load("kept", "1")
	load("other", "1")
	p.s.Do("SET k v")
	before := p.s.Cursors()
	load("other", "2")
	load("new", "1")
	p.s.Do("FUNCTION DELETE gone")
	p.s.Do("SET k w")
	h := p.open()
	build := func(at history.Point) *history.Built {
		b, err := h.Build(at, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Release)
		return b
	}
	now, then := build(history.Latest()), build(history.At(before...))
	changes := history.Diff(now, then, nil)
	var got []string
	for i := range changes {
		got = append(got, fmt.Sprintf("%s %s %v", changes[i].Kind(), changes[i].Key, changes[i].Library()))
	}
	if s := strings.Join(got, ", "); s != "changed k false, added gone true, removed new true, changed other true" {
		t.Errorf("%s", s)
	}
	if n := len(history.Diff(now, then, []byte("k"))); n != 1 {
		t.Errorf("%d changes below a prefix", n)
	}
	if n := len(history.Diff(then, then, nil)); n != 0 {
		t.Errorf("%d changes between a point and itself", n)
	}
	// The commands of the patch, folded into the first point, make it the second.
	if err := history.Patch(then, changes, func(e *effect.Effect) error {
		c, _ := effect.AppendPayload(nil, e)
		return foldInto(now, p.s.E.Seed(), c)
	}); err != nil {
		t.Fatal(err)
	}
	if left := history.Diff(now, then, nil); len(left) != 0 {
		t.Errorf("after the patch %d changes are left", len(left))
	}
	p.s.Close()
}
