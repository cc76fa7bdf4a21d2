package state

import (
	"math/rand/v2"
	"slices"

	"github.com/kevydb/kevy/internal/base/trait"
	"github.com/kevydb/kevy/log/effect"
)

// weights say how often a generator picks each effect. An effect that they don't name has the
// weight 1, so a new one is picked too.
type weights map[effect.Op]int

// opPool has effects, each as many times as its weight.
type opPool []effect.Op

// opsOn returns the effects of the table that change keys of a type. With trait.NoType these are
// the effects for keys of any type.
func opsOn(typ trait.Type, w weights) (pool opPool) {
	for _, op := range effect.Ops() {
		if op.Traits().Type != typ || op.Keys() == effect.NoKeys || op.Keys() == effect.Keyless {
			continue
		}
		weight, named := w[op]
		if !named {
			weight = 1
		}
		pool = append(pool, slices.Repeat(opPool{op}, weight)...)
	}
	return pool
}

func (p opPool) pick(r *rand.Rand) effect.Op { return p[r.IntN(len(p))] }

// noArguments is the panic of a generator that has picked an effect which it does not know.
func noArguments(op effect.Op) string {
	return "this generator has no arguments for the effect " + op.String()
}
