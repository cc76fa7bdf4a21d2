package state

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/log/effect"
)

// TestPrefetch prefetches keys that exist, keys that do not, and hashes of no key, while the index
// grows. A prefetch must change nothing.
func TestPrefetch(t *testing.T) {
	ks := New(42)
	e, key := benchSet(64)
	for i := range uint64(5000) {
		benchKey(key, i)
		mustFold(t, ks, e)
		for _, h := range []uint64{0, 1<<64 - 1, Hash(42, key), Hash(42, fmt.Append(nil, i))} {
			ks.PrefetchIndex(h)
			ks.PrefetchRecord(h)
			ks.PrefetchElement(ks.PrefetchLeaf(h, key))
		}
	}
	mustCheck(t, ks)
}

// TestPrefetchElements prefetches elements, existing and missing ones, of values that grow from
// small to large. PrefetchLeaf must return a place exactly for elements in a tree keyed by names,
// and a search must find the element at this place.
func TestPrefetchElements(t *testing.T) {
	for _, x := range []struct {
		op   effect.Op
		args []string
		root int // of the tree in the head
	}{
		{effect.HSet, []string{"member", "v"}, hashRoot},
		{effect.SAdd, []string{"member"}, setRoot},
		{effect.ZAdd, []string{"1", "member"}, zsetNames},
		{effect.RPush, []string{"member"}, 0},
		{effect.Set, []string{"member"}, 0},
	} {
		ks := New(42)
		key := []byte("k")
		h := Hash(42, key)
		for i := range 3000 {
			name := fmt.Append(nil, "member:", i)
			args := [][]byte{key}
			for _, a := range x.args {
				if a == "member" {
					a = string(name)
				}
				args = append(args, []byte(a))
			}
			if _, err := ks.Fold(&effect.Effect{Op: x.op, Args: args}); err != nil {
				t.Fatal(err)
			}
			e, _ := ks.Lookup(key)
			for _, name := range [][]byte{name, []byte("member:0"), []byte("none"), {}} {
				p := ks.PrefetchLeaf(h, name)
				ks.PrefetchElement(p)
				if want := x.root != 0 && e.Large(); (p != Place{}) != want {
					t.Fatalf("%s of %d elements: place %v, want one: %t", x.op, i+1, p, want)
				}
				if p == (Place{}) {
					continue
				}
				v := valueAt(ks.a, e.ref)
				tr := tree{a: ks.a, keyed: true, root: arena.Ref(v.words(v.kind.ops().headWords)[x.root])}
				c := treeCursor{t: &tr}
				found := ks.seekNamed(&c, hashedKey(42, name), name, map[bool]nameAt{
					false: blockString, true: memberAt,
				}[x.op == effect.ZAdd]) != 0
				atStart := c.depth > 0 && c.pos[c.depth-1] == 0 // then a search looks for it in the leaf before
				if found && !atStart && c.node[c.depth-1] != p.path.node || p.path.key != hashedKey(42, name) {
					t.Fatalf("%s of %d elements: %s is not at its place", x.op, i+1, name)
				}
			}
		}
		mustCheck(t, ks)
		ks.Release()
	}
}

// TestFirstAtLeast compares firstAtLeast with a simple search.
func TestFirstAtLeast(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	w := make([]uint64, nodeWords)
	for n := range 64 {
		w[0] = uint64(n)
		keys := make([]uint64, n)
		for i := range keys {
			keys[i] = 1 + 2*rnd.Uint64N(uint64(n))
		}
		slices.Sort(keys)
		for i, k := range keys {
			w[leafKey+2*i] = k
		}
		for key := range uint64(2*n + 3) {
			want, _ := slices.BinarySearch(keys, key)
			if got := firstAtLeast(w, 2, leafKey, key); got != want {
				t.Fatalf("%d in %v: %d, want %d", key, keys, got, want)
			}
		}
		if got := firstAtLeast(w, 2, leafKey, 1<<64-1); got != n {
			t.Fatalf("the greatest key in %d: %d", n, got)
		}
	}
}

// BenchmarkElements folds HSET on 16 of 100,000 fields, with and without prefetching all of them
// first.
func BenchmarkElements(b *testing.B) {
	const n, batch = 100_000, 16
	ks := New(42)
	field := func(buf []byte, i uint64) []byte { return strconv.AppendUint(append(buf[:0], "field:"...), i, 10) }
	set := func(name []byte) {
		e := effect.Effect{Op: effect.HSet, Args: [][]byte{[]byte("h"), name, []byte("0123456789abcdef")}}
		if _, err := ks.Fold(&e); err != nil {
			b.Fatal(err)
		}
	}
	for i := range uint64(n) {
		set(field(nil, i))
	}
	for _, ahead := range []bool{false, true} {
		b.Run(fmt.Sprintf("ahead=%t", ahead), func(b *testing.B) {
			rnd := rand.New(rand.NewPCG(1, 2))
			var names [batch][]byte
			var places [batch]Place
			h := Hash(42, []byte("h"))
			for b.Loop() {
				for i := range names {
					names[i] = field(names[i], rnd.Uint64N(n))
				}
				if ahead {
					for i := range names {
						places[i] = ks.PrefetchLeaf(h, names[i])
					}
					for _, p := range places {
						ks.PrefetchElement(p)
					}
				}
				for _, name := range names {
					set(name)
				}
			}
		})
	}
}

// BenchmarkLookups looks up 16 of 1M keys, with and without prefetching all of them first.
func BenchmarkLookups(b *testing.B) {
	const n, batch = 1_000_000, 16
	ks := loaded(b, n)
	for _, ahead := range []bool{false, true} {
		b.Run(fmt.Sprintf("ahead=%t", ahead), func(b *testing.B) {
			rnd := rand.New(rand.NewPCG(1, 2))
			var keys [batch][16]byte
			var hashes [batch]uint64
			for b.Loop() {
				for i := range keys {
					hashes[i] = Hash(42, benchKey(keys[i][:], rnd.Uint64N(n)))
				}
				if ahead {
					for _, h := range hashes {
						ks.PrefetchIndex(h)
					}
					for _, h := range hashes {
						ks.PrefetchRecord(h)
					}
				}
				for i, h := range hashes {
					e, ok := ks.LookupHash(h, keys[i][:])
					if !ok || len(e.Value()) != 64 {
						b.Fatal("lost")
					}
				}
			}
		})
	}
}

// TestPrefetchManyElements: elements that are prefetched together get the places that each gets
// alone, also if they are more than one batch and some belong to no large collection.
func TestPrefetchManyElements(t *testing.T) {
	ks := New(42)
	defer ks.Release()
	mustFold(t, ks, eff(effect.SAdd, "small", "member:0"))
	for i := range 20_000 {
		mustFold(t, ks, eff(effect.SAdd, "large", fmt.Sprint("member:", i)))
	}
	wanted := make([]Wanted, 3*arena.MaxPlaces+1)
	for _, keys := range [][]string{{"large"}, {"large", "small", "none"}} {
		for i := range wanted {
			wanted[i].Hash, wanted[i].Name = ks.Hash([]byte(keys[i%len(keys)])), fmt.Append(nil, "member:", 300*i)
		}
		ks.PrefetchElements(wanted)
		for i, w := range wanted {
			want := ks.PrefetchLeaf(w.Hash, w.Name)
			if ks.askElement(&want); w.Place != want || (want != Place{}) != (i%len(keys) == 0) {
				t.Fatalf("element %d of %q: place %v, alone %v", i, keys, w.Place, want)
			}
		}
	}
}

// TestPrefetchScores: the places of an element's score and of a new score lead to the leaves that a
// search finds.
func TestPrefetchScores(t *testing.T) {
	ks, key := New(42), []byte("k")
	defer ks.Release()
	const n = 20_000
	for i := range n {
		mustFold(t, ks, &effect.Effect{Op: effect.ZAdd, Args: [][]byte{key, fmt.Append(nil, i), fmt.Append(nil, "m", i)}})
	}
	e, _ := ks.Lookup(key)
	z := ks.ZSet(e)
	places := func(member, score string) [2]ScorePlace {
		return ks.PrefetchScores(ks.PrefetchLeaf(Hash(42, key), []byte(member)), []byte(score))
	}

	right := 0
	for i := range n {
		for k, p := range places(fmt.Sprint("m", i), fmt.Sprint(n-i, ".5")) {
			ks.PrefetchScoreLeaf(p)
			c := treeCursor{t: &z.scores}
			c.seekScored([]float64{float64(i), float64(n-i) + 0.5}[k], nil)
			if p.node != 0 && p.child(ks.a) == c.node[c.depth-1] {
				right++
			}
		}
	}
	if right < 2*n*95/100 { // a guess may miss the first element of a leaf, and one whose hash is not unique
		t.Errorf("%d of %d places are right", right, 2*n)
	}
	if p := places("none", "nan"); p != [2]ScorePlace{} {
		t.Errorf("places of a missing element and a wrong score: %v", p)
	}
}
