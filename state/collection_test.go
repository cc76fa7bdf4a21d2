package state

import (
	"fmt"
	"math/rand/v2"
	"sort"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/trait"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/log/effect"
)

// collection has what the shared tests of all collection types need to know of one type.
type collection struct {
	kind Type
	// effect returns a random effect on key.
	effect func(rng *rand.Rand, key string) *effect.Effect
	// model applies the effect to the model of the key. A model has sorted or ordered lines; nil
	// means that the key does not exist.
	model func(have []string, e *effect.Effect) []string
	// lines returns the same lines for a value.
	lines func(v value) []string
}

var collections = []collection{listCollection, setCollection, streamCollection}

var (
	keyPool = opsOn(trait.NoType, nil)
	setPool = opsOn(trait.Set, weights{effect.SAdd: 3, effect.SRem: 2})
)

func randomSetEffect(rng *rand.Rand, keyAndMembers []string) *effect.Effect {
	op := setPool.pick(rng)
	if op != effect.SAdd && op != effect.SRem {
		panic(noArguments(op))
	}
	return eff(op, keyAndMembers...)
}

var setCollection = collection{
	kind: TypeSet,
	effect: func(rng *rand.Rand, key string) *effect.Effect {
		args := []string{key}
		for range 1 + rng.IntN(20) {
			args = append(args, member(rng))
		}
		return randomSetEffect(rng, args)
	},
	model: func(have []string, e *effect.Effect) []string {
		m := map[string]bool{}
		for _, x := range have {
			m[x] = true
		}
		for _, x := range e.Args[1:] {
			if e.Op == effect.SAdd {
				m[string(x)] = true
			} else {
				delete(m, string(x))
			}
		}
		var out []string
		for x := range m {
			out = append(out, x)
		}
		sort.Strings(out)
		return out
	},
	lines: func(v value) (out []string) {
		s := setValue(v)
		s.Each(func(m []byte) bool { out = append(out, string(m)); return true })
		sort.Strings(out)
		return out
	},
}

// member returns a short string, and sometimes a long or an empty one.
func member(rng *rand.Rand) string {
	switch rng.IntN(200) {
	case 0:
		return strings.Repeat("x", 100+rng.IntN(5000))
	case 1:
		return ""
	}
	return fmt.Sprint("m", rng.IntN(1000))
}

// snapshotOf reads all collections of an order, which may be frozen or live.
func snapshotOf(c *collection, a *arena.Arena, ord *order) map[string]string {
	out := map[string]string{}
	ord.ascend(nil, func(r arena.Ref) bool {
		out[string(keyOf(a, r))] = strings.Join(c.lines(valueAt(a, r)), "\x00")
		return true
	})
	return out
}

func sameMaps(t *testing.T, what string, got, want map[string]string) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("%s: %d keys, want %d", what, len(got), len(want))
	}
	for k, v := range want {
		if got[k] != v {
			t.Fatalf("%s: key %s:\n got %.200q\nwant %.200q", what, k, got[k], v)
		}
	}
}

// TestCollections folds random effects of each type and compares the result with a model. It
// compares the live keyspace, the views, and a keyspace rebuilt from the effects that Rebuild
// emits.
func TestCollections(t *testing.T) {
	tier.Long(t)
	for _, c := range collections {
		for seed := range uint64(3) {
			t.Run(fmt.Sprintf("%v/%d", c.kind, seed), func(t *testing.T) {
				if seed > 0 {
					tier.Full(t)
				}
				testCollection(t, &c, seed)
			})
		}
	}
}

// collectionRun is a keyspace with values of one type, its model, and open views with their
// expected content.
type collectionRun struct {
	t     *testing.T
	c     *collection
	rng   *rand.Rand
	ks    *Keyspace
	model map[string][]string
	views []openView
}

type openView struct {
	v    *View
	want map[string]string
}

func testCollection(t *testing.T, c *collection, seed uint64) {
	r := &collectionRun{t: t, c: c, rng: rand.New(rand.NewPCG(seed, 3)), ks: New(seed), model: map[string][]string{}}
	r.ks.CountSlots()
	defer r.ks.Release()
	for step := range 4000 {
		mustFold(t, r.ks, r.effect())
		if step%80 == 0 {
			r.compare(step)
		}
		if len(r.views) > 3 {
			i := r.rng.IntN(len(r.views))
			r.close(r.views[i])
			r.views = append(r.views[:i], r.views[i+1:]...)
		}
	}
	for _, o := range r.views {
		r.close(o)
	}
	for r.ks.Housekeep(1) {
	}
	if err := r.ks.Check(); err != nil {
		t.Fatal(err)
	}
}

// effect returns a random effect and applies it to the model.
func (r *collectionRun) effect() *effect.Effect {
	key := fmt.Sprint("k", r.rng.IntN(4))
	if r.rng.IntN(20) == 0 {
		switch op := keyPool.pick(r.rng); op {
		case effect.Del:
			delete(r.model, key)
			return eff(op, key)
		case effect.PExpireAt:
			return eff(op, key, "5000")
		case effect.Persist:
			return eff(op, key)
		default:
			panic(noArguments(op))
		}
	}
	e := r.c.effect(r.rng, key)
	if m := r.c.model(r.model[key], e); len(m) > 0 {
		r.model[key] = m
	} else {
		delete(r.model, key)
	}
	return e
}

// compare compares the keyspace with the model, opens a view, and checks the rebuilt keyspace.
func (r *collectionRun) compare(step int) {
	r.t.Helper()
	got := snapshotOf(r.c, r.ks.a, &r.ks.ord)
	want := map[string]string{}
	for k, m := range r.model {
		want[k] = strings.Join(m, "\x00")
	}
	sameMaps(r.t, fmt.Sprint("step ", step), got, want)
	r.views = append(r.views, openView{r.ks.View(), got})
	if err := r.ks.Check(); err != nil {
		r.t.Fatal(err)
	}
	rebuilt(r.t, r.ks)
}

// close compares a view with its content at the time when it was opened, and closes it.
func (r *collectionRun) close(o openView) {
	r.t.Helper()
	sameMaps(r.t, "view", snapshotOf(r.c, r.ks.a, &o.v.ord), o.want)
	o.v.Close()
}

// rebuilt folds the effects that Rebuild emits into another keyspace. The digest must be the same,
// and no effect may be large.
func rebuilt(t *testing.T, ks *Keyspace) {
	t.Helper()
	other := New(99)
	defer other.Release()
	v := ks.View()
	defer v.Close()
	v.Rebuild(func(e *effect.Effect, _ bool) bool {
		if len(e.Args) > 3*rebuildElements {
			t.Errorf("%s with %d arguments", e.Op, len(e.Args))
		}
		mustFold(t, other, e)
		return true
	})
	n, d := ks.Digest(nil, 0)
	if on, od := other.Digest(nil, 0); on != n || od != d {
		t.Fatalf("rebuilt: %d keys, digest %x, want %d, %x", on, od, n, d)
	}
}
