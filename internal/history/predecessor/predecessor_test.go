package predecessor_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/history/predecessor"
	"github.com/kevydb/kevy/internal/history/remotedir"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

const began = 1_800_000_000_000

var (
	keys   = []string{"a", "b", "c", "d", "e", "f"}
	low    = slot.SetOf(slot.Range{First: 0, Last: 8191}) // has b, c and f
	lowest = slot.SetOf(slot.Range{First: 0, Last: 4095}) // has b and f
	names  = []string{"one", "two", "three"}
)

// world is a cluster of three groups, and a single store that gets the same commands.
type world struct {
	*gate.Cluster
	t      *testing.T
	single *gate.Store
	groups *predecessor.Groups

	down, noArchive bool // no directory, or no archive, of another group can be read
}

func newWorld(t *testing.T) *world {
	w := &world{Cluster: gate.NewCluster(t, "c"), t: t, single: gate.Open(t, vfs.NewMem(), 1, &gate.Clock{MS: began})}
	t.Cleanup(func() { _ = w.single.E.Close(false) })
	for i, name := range names {
		// Stores that are created in the same millisecond can draw the same generation.
		w.Join(name, 3-i, began-int64(i)).Clock.Advance(int64(i))
	}
	w.groups = &predecessor.Groups{Directory: w.directory, Archive: w.archive}
	w.groups.Names = func(context.Context) (members, archived []string, err error) { return names, nil, nil }
	w.tick()
	return w
}

func (w *world) directory(_ context.Context, group string) (predecessor.Place, error) {
	if w.down {
		return predecessor.Place{}, errors.New("it is down")
	}
	s := w.Groups[group]
	near, far := net.Pipe()
	go remotedir.Serve(far, s.FS, gate.Dir, s.E.Marker())
	dir, err := remotedir.Open(near, group)
	if err != nil {
		return predecessor.Place{}, err
	}
	w.t.Cleanup(dir.Close)
	return predecessor.Place{Source: history.Source{FS: dir, Dir: dir.Dir}, Marker: dir.Marker, Close: dir.Close}, nil
}

func (w *world) archive(_ context.Context, group string) ([]predecessor.Place, error) {
	if !w.down || w.noArchive {
		return nil, nil
	}
	return []predecessor.Place{{Source: history.Source{FS: w.Groups[group].FS, Dir: gate.Dir}, Close: func() {}}}, nil
}

func (w *world) tick() {
	w.Advance(1)
	w.single.Clock.Advance(1)
}

func (w *world) now() int64 { return w.single.Clock.Now() }

func (w *world) move(from, to string, slots slot.Set) { w.Move(from, to, slots, false, w.tick) }

// do runs commands in the cluster and in the single store. A command without a key goes to each
// group.
func (w *world) do(lines ...string) {
	for _, line := range lines {
		w.single.Do(line)
		if words := strings.Fields(line); len(words) > 1 {
			w.Owner(words[1]).Do(line)
		} else {
			for _, s := range w.Groups {
				s.Do(line)
			}
		}
		w.tick()
	}
}

func admit(context.Context, bool, *engine.Ticket) error { return nil }
func fits(int64) error                                  { return nil }

func (w *world) past(s *gate.Store) *past.Past {
	return &past.Past{Engine: s.E, Predecessors: w.groups, Admit: admit, Fits: fits}
}

// at returns the reply of PAST.AT, or the error.
func (w *world) at(s *gate.Store, p history.Point, line string) string {
	var args [][]byte
	for word := range strings.FieldsSeq(line) {
		args = append(args, []byte(word))
	}
	cmd, _ := command.Resolve(args)
	var out resp.Writer
	if err := w.past(s).At(w.t.Context(), p, 0, cmd, args, &out); err != nil {
		return err.Error()
	}
	return string(out.Buf)
}

func (w *world) point(text string) history.Point {
	p, err := w.past(w.single).Point(text)
	w.must(err)
	return p
}

// undo runs an undo on the single store and on each group, and compares their results.
func (w *world) undo(req undo.Request) {
	w.t.Helper()
	run := func(s *gate.Store) *undo.Result {
		var ticket engine.Ticket
		host := undo.Host{Past: w.past(s)}
		r, err := new(undo.Undoer).Undo(w.t.Context(), host, req, &ticket)
		w.must(err)
		w.must(s.E.Await(&ticket))
		return r
	}
	req.DB = history.AllDatabases
	want := run(w.single)
	var changed, conflicts int64
	for _, name := range names {
		r := run(w.Groups[name])
		changed, conflicts = changed+r.Keys, conflicts+r.Conflicts
	}
	if changed != want.Keys || conflicts != want.Conflicts {
		w.t.Errorf("%d keys and %d conflicts, want %d and %d", changed, conflicts, want.Keys, want.Conflicts)
	}
	w.tick()
	w.same()
}

// same compares the keys of the cluster with those of the single store.
func (w *world) same() {
	w.t.Helper()
	for _, key := range keys {
		if got, want := w.Owner(key).Do("PREFIX.DIGEST "+key), w.single.Do("PREFIX.DIGEST "+key); got != want {
			w.t.Errorf("key %s is %q, want %q", key, w.Owner(key).Do("HGETALL "+key), w.single.Do("HGETALL "+key))
		}
	}
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// wander writes between three moves and an aborted one. Key b ends where it began.
func (w *world) wander() {
	w.do("RPUSH b 1", "RPUSH c 1", "RPUSH a 1", "RPUSH f 1", "RPUSH b 2")
	w.move("one", "two", low)
	w.do("RPUSH b 3", "DEL f", "RPUSH c 2")
	w.must(w.Groups["two"].E.Snapshots().Save())
	w.Move("two", "one", low, true, w.tick)
	w.move("two", "three", lowest)
	w.do("RPUSH b 4")
	w.move("three", "one", lowest)
	w.do("RPUSH b 5")
}

func TestStatesBeforeMoves(t *testing.T) {
	w := newWorld(t)
	w.wander()
	for ms := int64(began); ms <= w.now(); ms++ {
		for _, key := range []string{"b", "c", "f"} {
			line, p := "LRANGE "+key+" 0 -1", history.AtTime(ms)
			if got, want := w.at(w.Owner(key), p, line), w.at(w.single, p, line); got != want {
				t.Fatalf("%s at %d: %q, want %q", line, ms-began, got, want)
			}
		}
	}
	for _, text := range []string{"before:DEL f", "before:RPUSH f", fmt.Sprint("since:", began+1, ",before:RPUSH f")} {
		if got, want := w.at(w.Owner("f"), w.point(text), "LLEN f"), w.at(w.single, w.point(text), "LLEN f"); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}

	// Each group counts the keys that it has now.
	var sizes []string
	for _, name := range names {
		sizes = append(sizes, w.at(w.Groups[name], history.AtTime(began+6), "DBSIZE"))
	}
	if want := []string{":3\r\n", ":1\r\n", ":0\r\n"}; !slices.Equal(sizes, want) {
		t.Errorf("DBSIZE: %q, want %q", sizes, want)
	}
}

func TestLogOfAMovedKey(t *testing.T) {
	w := newWorld(t)
	w.wander()
	owner := w.Owner("b")
	for _, count := range []int{10, 2, 1} {
		var got []string
		for before := (log.Cursor{}); ; {
			page, err := w.past(owner).Log(t.Context(), 0, []byte("b"), before, count)
			if w.must(err); len(page) == 0 {
				break
			}
			for _, v := range page {
				if v.Command.String() != "RPUSH" {
					t.Errorf("%s has the command %q", &v, v.Command)
				}
				before = v.Cursor
				got = append(got, string(v.Argv[2])+strings.TrimSpace(w.at(owner, history.At(before), "LLEN b")))
			}
		}
		if want := "[5:4 4:3 3:2 2:1 1:0]"; fmt.Sprint(got) != want {
			t.Errorf("COUNT %d: %v, want %s", count, got, want)
		}
	}
}

func TestPredecessorIsGone(t *testing.T) {
	w := newWorld(t)
	w.wander()
	w.down = true
	if got := w.at(w.Owner("b"), history.AtTime(began+6), "LLEN b"); got != ":2\r\n" {
		t.Errorf("from the archives: %q", got)
	}

	// Without archives, only the times at which this group had the key have an answer.
	w.noArchive = true
	answered := 0
	for ms := int64(began); ms <= w.now(); ms++ {
		var reply resp.Writer
		args := [][]byte{[]byte("LLEN"), []byte("b")}
		err := w.past(w.Owner("b")).At(t.Context(), history.AtTime(ms), 0, command.Lookup(args[0]), args, &reply)
		if err == nil && string(reply.Buf) == w.at(w.single, history.AtTime(ms), "LLEN b") {
			answered++
		} else if ms <= began+6 || !strings.Contains(fmt.Sprint(err), "group three had these keys until") {
			t.Errorf("at %d: %q, %v", ms-began, reply.Buf, err)
		}
	}
	if answered > int(w.now()-began)/2 {
		t.Errorf("%d times have an answer", answered)
	}

	var ticket engine.Ticket
	_, err := w.past(w.Owner("b")).Restore(t.Context(), history.AtTime(began+25), past.Selection{}, past.RestoreOptions{},
		&ticket)
	if !strings.Contains(fmt.Sprint(err), "group three had these keys until") {
		t.Errorf("a restore without archives: %v", err)
	}
	w.same()
}

// TestSourceThatLacksTheMove: a source that is back from an older copy has the same id, and markers
// before and after the move. Its log must not stand for the time that it lacks.
func TestSourceThatLacksTheMove(t *testing.T) {
	w, copied := newWorld(t), newWorld(t)
	w.do("RPUSH b 1")
	copied.do("RPUSH b 1")
	w.do("RPUSH b 2")
	w.move("one", "two", low)

	copied.Advance(100)
	_, err := copied.Groups["one"].E.Mark(func(m *slot.Marker, _ int64) (*slot.Marker, error) {
		return m.Next(slot.Ceded, 9, low, "two", 0), nil
	}, 0)
	w.must(err)
	w.groups.Directory = copied.directory

	args := [][]byte{[]byte("LLEN"), []byte("b")}
	err = w.past(w.Owner("b")).At(t.Context(), history.AtTime(began+2), 0, command.Lookup(args[0]), args, new(resp.Writer))
	if !strings.Contains(fmt.Sprint(err), "its history lacks the move") {
		t.Error(err)
	}
}

// TestTargetRestoredWithinTheMove: a target that is restored from a backup made during a move
// acquires the slots a second time. The refusal must name that restore, and not blame the source.
func TestTargetRestoredWithinTheMove(t *testing.T) {
	for _, movesAgain := range []bool{false, true} {
		w, restored := newWorld(t), newWorld(t)
		w.do("RPUSH b 1")
		restored.do("RPUSH b 1")
		w.move("one", "two", lowest)
		restored.Advance(100)
		restored.move("one", "two", lowest)
		if movesAgain {
			w.Advance(200)
			w.move("one", "three", low.Without(lowest))
		}
		restored.groups.Directory = w.directory

		const want = "group two was restored from a backup made during a move"
		if got := restored.at(restored.Owner("b"), history.AtTime(began+50), "LLEN b"); !strings.HasPrefix(got, want) {
			t.Errorf("after the first arrival: %q", got)
		}
		if got := restored.at(restored.Owner("b"), history.AtTime(began+2), "LLEN b"); got != ":1\r\n" {
			t.Errorf("before the move: %q", got)
		}

		req := undo.Request{Since: new(history.AtTime(began + 50)), DB: history.AllDatabases}
		host := undo.Host{Past: restored.past(restored.Owner("b"))}
		_, err := new(undo.Undoer).Undo(t.Context(), host, req, new(engine.Ticket))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("an undo since after the first arrival: %v", err)
		}
	}
}

// TestRepeatedArrivalBeforeTheSourcesLog: the source's log no longer shows the first arrival. Its
// state without the keys must not pass for their past.
func TestRepeatedArrivalBeforeTheSourcesLog(t *testing.T) {
	w, restored := newWorld(t), newWorld(t)
	w.do("RPUSH b 1")
	restored.do("RPUSH b 1")
	w.move("one", "two", lowest)
	_, err := w.past(w.Groups["one"]).Forget(t.Context(), history.Latest(), false)
	w.must(err)
	w.Advance(200)
	w.move("one", "three", low.Without(lowest))

	restored.Advance(100)
	restored.move("one", "two", lowest)
	restored.groups.Directory = w.directory
	const want = "its history lacks the keys at that time"
	if got := restored.at(restored.Owner("b"), history.AtTime(began+50), "LLEN b"); !strings.Contains(got, want) {
		t.Errorf("between the arrivals: %q", got)
	}
}

// TestRestoreOfAllKeys restores to times before, within and after a move.
func TestRestoreOfAllKeys(t *testing.T) {
	w := newWorld(t)
	w.wander()
	for _, ms := range []int64{began + 3, began + 8, began + 17, w.now()} {
		for _, s := range []*gate.Store{w.single, w.Groups["one"], w.Groups["two"], w.Groups["three"]} {
			var ticket engine.Ticket
			_, err := w.past(s).Restore(t.Context(), history.AtTime(ms), past.Selection{}, past.RestoreOptions{}, &ticket)
			w.must(errors.Join(err, s.E.Await(&ticket)))
		}
		w.tick()
		w.same()
	}
	if got := w.Groups["three"].E.Stats().Keys; got != 0 {
		t.Errorf("a group without slots has %d keys", got)
	}
}

func TestRequestsDuringAMove(t *testing.T) {
	w := newWorld(t)
	w.do("SET a 1", "SET b 1")
	var got []string
	w.Move("one", "two", low, false, func() {
		w.tick()
		one, two := w.Groups["one"], w.Groups["two"]
		_, err := w.past(two).Forget(t.Context(), history.Latest(), true)
		got = append(got, fmt.Sprintf("%.2s%.2s %.3v", w.at(one, history.Latest(), "DBSIZE"),
			w.at(two, history.Latest(), "DBSIZE"), fmt.Sprint(err)))
	})
	if want := "[:2:0 TRY TR:0 TRY TR:1 <ni :1:1 <ni]"; fmt.Sprint(slices.Compact(got)) != want {
		t.Errorf("%v, want %s", got, want)
	}
}

func TestUndoOfTheNewestCommand(t *testing.T) {
	for _, command := range []string{"FLUSHALL", "DEL b"} {
		w := newWorld(t)
		w.do("HSET a x 1", "HSET b x 1", "HSET c x 1", "DEL b", "HSET b x 2")
		w.move("one", "two", low)
		w.do(command, "FLUSHDB", "HSET c y 2")
		w.move("two", "three", lowest)
		pattern, err := history.ParsePattern(command)
		w.must(err)
		id := undo.NewID(w.now())
		w.undo(undo.Request{Command: &pattern, NewID: id})
		if got := w.Owner("b").Do("HGET b x"); got != "$1\r\n2\r\n" {
			t.Errorf("%s: %q", command, got)
		}
		w.move("three", "one", lowest)
		w.undo(undo.Request{ID: id})
	}
}

// TestUndoIsTheSameWithMoves undoes random changes between random moves.
func TestUndoIsTheSameWithMoves(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4)) // shards are then replayed in parallel
	onHashes := writes.New(writes.Options{
		Key:     func(r *rand.Rand, _ string) string { return forms.Pick(r, keys...) },
		Only:    func(c *command.Command) bool { return c.Group == "hash" },
		Vars:    forms.Vars{"v": forms.Number("", 1, 999), "ms": forms.OneOf("9000000"), "ttl": forms.Phrases("EX 9000")},
		Favored: []string{"DEL h", "HDEL h m", "HINCRBY h m v", "HINCRBY h m v", "HSET h m v", "HSET h m v"},
	})
	for seed := range uint64(4) {
		w, rng := newWorld(t), rand.New(rand.NewPCG(seed, 1))
		var times []int64
		for range 60 {
			key := keys[rng.IntN(len(keys))]
			switch x := rng.IntN(40); {
			case x < 6:
				var slots slot.Set
				slots.Add(slot.Of([]byte(key)))
				if from, to := w.Owner(key).E.Marker(), names[rng.IntN(3)]; from.Group != to {
					w.move(from.Group, to, slots.Union(low.Intersect(from.Owned)))
				}
			case x < 7:
				w.do("FLUSHALL")
			default:
				w.do(onHashes.Line(rng))
			}
			times = append(times, w.now()-1)
		}
		req := undo.Request{Since: new(history.AtTime(times[15])), Until: history.AtTime(times[45])}
		w.undo(req)
		req.OnConflict = undo.Merge
		w.undo(req)
	}
}

// TestArchiveOfAnotherStore: a group of a cluster refuses a point that only an unrelated store's
// archive has, and says why.
func TestArchiveOfAnotherStore(t *testing.T) {
	stranger := gate.Open(t, vfs.NewMem(), 1, &gate.Clock{MS: began - 1000})
	defer stranger.Close()
	stranger.Do("SET a of-stranger")

	w := newWorld(t)
	w.do("SET a own")
	owner := w.Owner("a")
	p := w.past(owner)
	p.Archive = func(context.Context, uint64) (history.Source, func(), error) {
		return history.Source{FS: stranger.FS, Dir: gate.Dir}, func() {}, nil
	}
	which := past.Selection{Keys: [][]byte{[]byte("a")}}
	_, err := p.Restore(t.Context(), history.AtTime(began-500), which, past.RestoreOptions{}, new(engine.Ticket))
	if !errors.Is(err, history.ErrOtherStore) || !strings.Contains(owner.Do("GET a"), "own") {
		t.Errorf("the restore ends with %v, and the key is %q", err, owner.Do("GET a"))
	}
}
