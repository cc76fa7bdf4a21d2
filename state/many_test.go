package state

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log/effect"
)

// manyOps has the effects that add elements, and how each spells the element i with the value v.
var manyOps = map[effect.Op]func(i, v int) [][]byte{
	effect.HSet: func(i, v int) [][]byte { return [][]byte{manyName(i), fmt.Appendf(nil, "%*d", v%20, v)} },
	effect.SAdd: func(i, _ int) [][]byte { return [][]byte{manyName(i)} },
	effect.ZAdd: func(i, v int) [][]byte { return [][]byte{strconv.AppendInt(nil, int64(v-5), 10), manyName(i)} },
}

// manyName returns an integer for the first numbers, and text for the others.
func manyName(i int) []byte {
	if i < 10 {
		return fmt.Append(nil, i)
	}
	return fmt.Append(nil, "name:", i)
}

// shown returns how a key is stored, and the effects that rebuild the key.
func shown(ks *Keyspace, key []byte) string {
	e, _ := ks.Lookup(key)
	text := fmt.Append(nil, e.Large(), e.Elements())
	ks.Rebuild(e, func(x effect.Effect) { text, _ = effect.AppendPayload(text, &x) })
	return string(text)
}

// TestManyElements folds elements with one effect, and with one effect for each. Both must give the
// same value in the same form and order. Some rounds have an open view.
func TestManyElements(t *testing.T) {
	tier.Long(t)
	r, key := rand.New(rand.NewPCG(6, 6)), []byte("k")
	many, single := New(1), New(1)
	defer many.Release()
	defer single.Release()
	fold := func(ks *Keyspace, op effect.Op, elements ...[][]byte) {
		if _, err := ks.Fold(&effect.Effect{Op: op, Args: append([][]byte{key}, slices.Concat(elements...)...)}); err != nil {
			t.Fatal(err)
		}
	}

	for round := range 120 {
		op := []effect.Op{effect.HSet, effect.SAdd, effect.ZAdd}[round%3]
		names := []int{10, 120, 135, 2000}[r.IntN(4)]
		for step := range 4 {
			// A ZADD of more than maxPacked elements never leaves a packed set.
			most := maxPacked
			if op != effect.ZAdd && names > 2*maxPacked {
				most = 3 * orderedNames
			}
			ids := make([]int, 1+r.IntN(most))
			for k := range ids {
				ids[k] = r.IntN(names)
			}
			sorted := r.IntN(2) == 0
			if sorted {
				slices.SortFunc(ids, func(x, y int) int {
					return int(hashedKey(1, manyName(x))>>1) - int(hashedKey(1, manyName(y))>>1)
				})
			}

			var elements [][][]byte
			for k, id := range ids {
				v := r.IntN(50)
				if sorted {
					v = 40*step + k/2
				}
				elements = append(elements, manyOps[op](id, v))
				fold(single, op, elements[k])
			}
			view := many.View()
			if round%2 == 0 {
				view.Close()
			}
			fold(many, op, elements...)
			if round%2 != 0 {
				view.Close()
			}
			if shown(many, key) != shown(single, key) {
				t.Fatalf("round %d, step %d: the values of %v differ", round, step, op)
			}
		}
		if err := many.Check(); err != nil {
			t.Fatal(err)
		}
		fold(many, effect.Del)
		fold(single, effect.Del)
	}
}

// BenchmarkRebuildAndFold does what COPY does to a collection.
func BenchmarkRebuildAndFold(b *testing.B) {
	for op, element := range manyOps {
		for _, n := range []int{100, 1000} {
			b.Run(fmt.Sprint(op, n), func(b *testing.B) {
				from, to := New(1), New(1)
				key := [][]byte{[]byte("k")}
				for i := range n {
					_, _ = from.Fold(&effect.Effect{Op: op, Args: append(key[:1:1], element(10+i, i*i%997)...)})
				}
				e, _ := from.Lookup(key[0])
				for b.Loop() {
					from.Rebuild(e, func(x effect.Effect) { _, _ = to.Fold(&x) })
					_, _ = to.Fold(&effect.Effect{Op: effect.Del, Args: key})
					to.Housekeep(100)
				}
			})
		}
	}
}

// BenchmarkFill fills a collection with 500 elements for each effect, as a client or COPY does.
func BenchmarkFill(b *testing.B) {
	for op, element := range manyOps {
		for _, n := range []int{1000, 100_000} {
			for _, order := range []string{"random", "hashed"} {
				b.Run(fmt.Sprint(op, "/", n, "/", order), func(b *testing.B) {
					ks, key, ids := New(1), [][]byte{[]byte("k")}, rand.New(rand.NewPCG(1, 1)).Perm(n)
					defer ks.Release()
					if order == "hashed" {
						slices.SortFunc(ids, func(x, y int) int { return cmp.Compare(Hash(1, manyName(x)), Hash(1, manyName(y))) })
					}
					var effects []effect.Effect
					for some := range slices.Chunk(ids, 500) {
						e := effect.Effect{Op: op, Args: key[:1:1]}
						for _, id := range some {
							e.Args = append(e.Args, element(id, id)...)
						}
						effects = append(effects, e)
					}
					effects = append(effects, effect.Effect{Op: effect.Del, Args: key})

					for b.Loop() {
						for i := range effects {
							_, _ = ks.Fold(&effects[i])
						}
						for ks.Housekeep(100) {
						}
					}
				})
			}
		}
	}
}
