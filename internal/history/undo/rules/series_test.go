package rules

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// unpackAll returns the changes of a timeline as a plan gets them.
func unpackAll(t *Timeline, key []byte) (changes []Change) {
	for rest := t.Packed; len(rest) > 0; {
		changes = append(changes, Change{})
		rest = changes[len(changes)-1].Unpack(rest, key, nil)
	}
	return Expand(changes)
}

// withSeries returns the changes of a new plan with series, but with nothing condensed.
func withSeries(k *Plan) []Change {
	var t Timeline
	for i := range k.Changes {
		t.note(&k.Changes[i])
		t.push(&k.Changes[i], t.fits(&k.Changes[i]), true)
	}
	return unpackAll(&t, k.Key)
}

// savesHistory returns steps in which clients save a string and a hash many times. Between the
// saves are other commands, expiries, transactions and undos.
func savesHistory(seed int) (steps []string) {
	r, stored := rand.New(rand.NewPCG(uint64(seed), 4)), object{}
	oneOf := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	client, now := "bad ", 1000
	turnLength, withTTL := []int{2, 6, 20}[r.IntN(3)], r.IntN(2) == 0
	steps = []string{"SET n0 " + stored.text(""), oneOf("HSET h0 a 1 b 1 c "+stored.text("n."), "HSET h1 a 1")}
	for range 10 + r.IntN(40) {
		if r.IntN(turnLength) == 0 {
			client = oneOf("bad ", "bad ", "", "", "p ")
		}
		stored[oneOf(modelPaths...)] = oneOf(modelValues[:3]...)
		ttl := fmt.Sprint(now + 100*(1+r.IntN(6)))
		set := "SET n0 " + oneOf(stored.text(""), stored.text(""), stored.text(""), "1", "x")
		hset := fmt.Sprint("HSET h0 a v", stored["a"], " b v", stored["b"], " c ", stored.text("n."))

		step := client + oneOf(set, hset, set, hset, "HSET h0 "+oneOf("a", "d")+" 2")
		switch n := r.IntN(40); {
		case n < 10 && withTTL:
			step = client + oneOf(set+" PXAT "+ttl, set+" KEEPTTL", "PEXPIREAT n0 "+ttl, "PEXPIREAT h0 "+ttl,
				"PERSIST "+oneOf("n0", "h0"), "HSETEX h0 PXAT "+ttl+" FIELDS 1 a 1", hset+" & PEXPIREAT h0 "+ttl)
		case n == 10 || n == 11:
			step = client + randomCommand(r, "nh"[r.IntN(2)], now)
		case n == 12:
			step = client + oneOf(set+" & "+hset, "DEL h0 & "+hset+strings.Repeat(" & HSET h0 d 1", 4), "MSET n0 1 n0 2")
		case n == 13 || n == 14:
			now += 200
			step = fmt.Sprint(oneOf("at ", "at ", "late "), now)
		case n == 15:
			step = oneOf("keep", "merge", "overwrite", "fields", "only .a", "merge p", "fields p", "overwrite p")
		}
		steps = append(steps, step)
	}
	return steps
}

// everything runs a history and some undos. It returns all that these report and log.
func (w *world) everything(steps []string, undos string) string {
	w.reset()
	w.showsValues = true
	var all []any
	for _, step := range slices.Concat(steps, strings.Split(undos, ";")) {
		all = append(all, w.run(step), w.repairable)
	}

	u := w.newUndo(Keep, "bad")
	for _, key := range w.names() {
		k := u.unpack(key)
		counted, falls := k.counting()
		all = append(all, ChangesFields(k.Changes), MayCarryDamage(k.Changes), counted, falls)
		w.must(k.ChangedPaths(func(path jsonfield.Path, from, to Value) { all = append(all, path.String(), from, to) }))
	}
	for _, key := range slices.Sorted(maps.Keys(w.changes)) {
		all = append(all, string(w.changes[key]))
	}
	return fmt.Sprintf("%q", fmt.Sprintln(all...))
}

// TestSeriesChangeNothing: with series, undos report and log the same, byte for byte.
func TestSeriesChangeNothing(t *testing.T) {
	plain, w := newWorld(t), newWorld(t)
	plans, plansWithSeries := 0, 0
	w.condense = func(k *Plan) []Change {
		changes := withSeries(k)
		if plans++; slices.ContainsFunc(changes, func(c Change) bool { return c.IsSeries() }) {
			plansWithSeries++
		}
		return changes
	}

	undos := []string{"", "keep; merge", "merge; fields", "overwrite; merge p", "fields; keep undo1", "only .n .a; fields"}
	count := cmp.Or(*histories, map[bool]int{false: 360, true: 3000}[tier.All(t)])
	for seed := 0; seed < count && !t.Failed(); seed++ {
		w.batchSize, w.continues = seed/6%3, seed/18%2 == 0
		plain.batchSize, plain.continues = w.batchSize, w.continues
		then := undos[seed%len(undos)]
		differs := func(steps []string) bool { return plain.everything(steps, then) != w.everything(steps, then) }
		if steps := savesHistory(seed); differs(steps) {
			steps = shrink(steps, differs)
			t.Errorf("seed %d: %s; %s\n got: %s\nwant: %s", seed, strings.Join(steps, "; "), then,
				w.everything(steps, then), plain.everything(steps, then))
		}
	}
	if 3*plansWithSeries < plans {
		t.Errorf("only %d of %d plans have a series", plansWithSeries, plans)
	}
}

// TestTimelineLosesNothing: beyond what Condense joins, a timeline has each change as it got it. So
// has one that takes the changes over, and it knows as much about them.
func TestTimelineLosesNothing(t *testing.T) {
	w := newWorld(t)
	for seed := range 300 {
		w.reset()
		w.run(strings.Join(savesHistory(seed), ";"))
		for _, key := range w.names() {
			changes, byField := w.newUndo(Keep, "bad").unpack(key).Changes, seed%2 == 0
			first, heir := Timeline{ByField: byField}, Timeline{}
			for i := range changes {
				first.Add(&changes[i], true)
			}
			for _, c := range unpackAll(&first, []byte(key)) {
				heir.Add(&c, false)
			}

			var got, want []byte
			for _, c := range condenseAll(changes, byField) {
				want = c.Pack(want)
			}
			for c := range changeList(unpackAll(&heir, []byte(key))).each {
				got = c.Pack(got)
			}
			if !bytes.Equal(got, want) || heir.ExpandedBytes() < len(want) {
				t.Fatalf("seed %d, key %s:\n got: %q\nwant: %q", seed, key, got, want)
			}
		}
	}
}

// liveHeap returns the bytes of the Go heap that are in use.
func liveHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// TestPlanOfManySaves: a plan that is ready to be written holds no more than its timeline's Load
// says, which is a few bytes for each save.
func TestPlanOfManySaves(t *testing.T) {
	const saves = 10_000
	w := newWorld(t)
	save := func(n int) string { return fmt.Sprintf(`SET k {"n":%d,"text":"%s"};`, n, strings.Repeat("x", 500)) }
	w.run(save(0))
	for n := range saves {
		w.run([]string{"bad ", "bad ", ""}[n%3] + save(n+1))
	}
	changes := w.newUndo(Merge, "bad").unpack("k").Changes

	for name, k := range map[string]*Plan{
		"plain":     {},
		"by field":  {ByField: true},
		"one field": {ByField: true, Only: []*OnlyPath{{Path: jsonfield.Path{"text"}}}},
	} {
		before, timeline := liveHeap(), Timeline{ByField: k.ByField}
		for i := range changes {
			timeline.Add(&changes[i], true)
		}
		k.Key, k.Keys = []byte("k"), &w.keys
		k.Memory = new(Memory)
		k.Changes = unpackAll(&timeline, k.Key)
		w.must(k.Update(w.now))
		k.Decide(Merge)
		_, pieces := k.Writes(true)

		held, load := liveHeap()-before, timeline.Load(saves)
		if held > load.Bytes+64<<10 || load.Bytes > 50*saves || load.Changes > 3 {
			t.Errorf("%s: the plan holds %d bytes, and its load is %+v", name, held, load)
		}
		runtime.KeepAlive(pieces)
		w.must(k.Release())
	}
}

// TestDifference: a text is read back from its difference, which is small if the edits are.
func TestDifference(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 5))
	noise := func(n, letters int) (b []byte) {
		for range n {
			b = append(b, byte(r.IntN(letters)))
		}
		return b
	}
	for range 3000 {
		letters := []int{1, 2, 256}[r.IntN(3)]
		base := noise(r.IntN(1<<r.IntN(13)), letters)
		text, most := slices.Clone(base), 8
		for range r.IntN(4) {
			at, fresh := r.IntN(len(text)+1), noise(r.IntN(40), letters)
			text = slices.Replace(text, at, min(at+r.IntN(40), len(text)), fresh...)
			most += len(fresh) + 100
		}

		packed := packDifference(nil, base, text)
		u := unpacker(packed)
		if got := u.difference(nil, base); !bytes.Equal(got, text) || len(u) > 0 {
			t.Fatalf("%q from %q is read as %q", text, base, got)
		}
		if letters == 256 && len(packed) > most {
			t.Errorf("the difference of %d bytes from %d has %d", len(text), len(base), len(packed))
		}
	}
}
