package state

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/arena"
)

// TestDeadlineIndex tests the index alone with many leaves: random changes, changes in order, and
// removal from the front.
func TestDeadlineIndex(t *testing.T) {
	d := newDeadlines(arena.New())
	defer d.a.Retire()
	var want []due
	check := func() {
		t.Helper()
		var got []due
		d.ascend(func(p due) bool { got = append(got, p); return true })
		if !slices.Equal(got, want) || d.n != len(want) {
			t.Fatalf("%d pairs, counted %d, want %d", len(got), d.n, len(want))
		}
		if len(want) > 0 && d.next != want[0].ms || len(want) == 0 && d.next != NoDeadline {
			t.Fatalf("next %d", d.next)
		}
	}
	insert := func(p due) {
		if i, found := slices.BinarySearchFunc(want, p, compareDue); !found {
			want = slices.Insert(want, i, p)
			d.insert(p)
		}
	}
	r := rand.New(rand.NewPCG(1, 2))
	for range 5 {
		for range 3000 {
			insert(due{1 + r.Int64N(500), arena.Ref(1 + r.Uint64N(1000))})
		}
		check()
		for i := range 2000 {
			insert(due{1000 + int64(i), 1})
		}
		check()
		for range 2500 {
			d.remove(want[0])
			want = want[1:]
		}
		check()
		for len(want) > 200 {
			i := r.IntN(len(want))
			d.remove(want[i])
			want = slices.Delete(want, i, i+1)
		}
		check()
	}
	d.build(slices.Clone(want))
	check()
	for len(want) > 0 {
		d.remove(want[len(want)-1])
		want = want[:len(want)-1]
	}
	check()
	if s := d.a.Stats(); s.Blocks != 1 {
		t.Errorf("%d blocks left", s.Blocks)
	}
}

// TestPendingDeadlines changes pairs while other changes wait: a few pairs that come and go, and
// runs of neighbours that empty or fill several leaves in one batch. The earliest deadline must be
// right after each change.
func TestPendingDeadlines(t *testing.T) {
	d := newDeadlines(arena.New())
	defer d.a.Retire()
	var want []due
	toggle := func(p due) {
		if i, found := slices.BinarySearchFunc(want, p, compareDue); found {
			want = slices.Delete(want, i, i+1)
			d.remove(p)
		} else {
			want = slices.Insert(want, i, p)
			d.insert(p)
		}
		if d.n != len(want) || d.n > 0 && d.next != want[0].ms || d.n == 0 && d.next != NoDeadline {
			t.Fatalf("after %v: %d pairs, want %d; next is %d", p, d.n, len(want), d.next)
		}
	}

	r := rand.New(rand.NewPCG(3, 4))
	for round := range 300 {
		from, span := r.Int64N(20_000)-5000, []int64{3, 200, 5000}[r.IntN(3)]
		for range r.IntN(1500) {
			if ms := from + r.Int64N(span); ms != NoDeadline {
				toggle(due{ms, arena.Ref(1+r.Uint64N(3)) << (19 * r.UintN(3))})
			}
		}

		// Remove a range in random order, so that its leaves become empty at about the same time.
		at := r.IntN(len(want) + 1)
		run := slices.Clone(want[at:min(len(want), at+r.IntN(1200))])
		r.Shuffle(len(run), func(i, j int) { run[i], run[j] = run[j], run[i] })
		for _, p := range run {
			toggle(p)
		}

		d.apply()
		var got []due
		for f := range d.t.from("") {
			w := d.words(f.leaf)
			if w[0] == 0 && len(want) > 0 {
				t.Fatalf("round %d: an empty leaf", round)
			}
			for i := range int(w[0]) {
				got = append(got, dueAt(w, i))
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("round %d: the leaves have %d pairs, want %d", round, len(got), len(want))
		}
	}
}
