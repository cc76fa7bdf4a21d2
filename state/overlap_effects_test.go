package state

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/trait"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/log/effect"
)

// overlapOps has the effects for each letter of overlapMixes.
var overlapOps = map[byte]opPool{
	'k': opsOn(trait.String, weights{effect.Set: 90, effect.MSet: 10, effect.PFAdd: 0}),
	'b': opsOn(trait.String, weights{
		effect.Append: 4, effect.SetRange: 2, effect.SetBit: 2, effect.PFAdd: 3, effect.MSet: 0,
	}),
	'h': opsOn(trait.Hash, weights{effect.HSet: 4, effect.HDel: 2, effect.HPExpireAt: 3}),
	'l': opsOn(trait.List, weights{effect.RPush: 2, effect.LRem: 2}),
	'z': zsetPool, 's': setPool, 'i': setPool,
	'x': opsOn(trait.Stream, weights{effect.XAdd: 160, effect.XDel: 36, effect.XSetID: 2, effect.XTrim: 2}),
	'p': opsOn(trait.Stream, weights{effect.XAdd: 100, effect.XIDMPRecord: 296, effect.XCfgSet: 4}),
	'c': opsOn(trait.Stream, weights{effect.XAdd: 100, effect.XGroup: 32, effect.XAck: 48, effect.XClaim: 220}),
}

var overlapKeyOps = opsOn(trait.NoType, weights{effect.PExpireAt: 19, effect.Persist: 10})

// effect returns an effect on one key. Of each type, keys 0 and 1 grow large and the others stay
// small.
func (o *overlap) effect() *effect.Effect {
	kind, i := o.mix[o.IntN(len(o.mix))], o.IntN(4)
	key := fmt.Sprintf("%c%d", kind, i)
	names, count := 20, 1+o.IntN(4)
	if i < 2 {
		names = o.names
		if o.IntN(15) == 0 {
			count = 1 + o.IntN(400)
		}
	}
	switch kind {
	case 'k':
		key = o.plainKey()
	case 'c', 'p', 'x':
		key = fmt.Sprint("x", i%2)
	}

	op := overlapOps[kind].pick(o.Rand)
	switch n := o.IntN(600); {
	case kind == 'k' && n < 20+o.clock/1500%2*300: // the keys grow and shrink in turns
		op = effect.Del
	case n >= 570:
		op = overlapKeyOps.pick(o.Rand)
	case op == effect.PFAdd: // it fails on other strings
		key, names = "b0", o.names
	case key == "b0":
		key = "b1"
	}
	if kind == 'k' {
		o.clock++
		names = 20
	}

	name := func() string { return "m" + o.num(names) }
	if kind == 'i' {
		name = func() string { return strconv.Itoa(o.IntN(names) << (i % 2 * 10)) }
	}
	if op.Traits().Type == trait.String && op != effect.PFAdd {
		return o.stringEffect(op, key, names)
	}
	return o.change(op, key, name, names, count)
}

// change returns an effect on count elements of a key, which has about so many names.
func (o *overlap) change(op effect.Op, key string, name func() string, names, count int) *effect.Effect {
	many := func(head []string, parts ...func() string) *effect.Effect {
		args := append([]string{key}, head...)
		for range count {
			for _, part := range parts {
				args = append(args, part())
			}
		}
		return eff(op, args...)
	}
	switch op {
	case effect.Del, effect.Persist, effect.LPop:
		return eff(op, key)
	case effect.PExpireAt:
		return eff(op, key, o.ms())
	case effect.HDel, effect.ZRem, effect.SAdd, effect.SRem, effect.PFAdd:
		return many(nil, name)
	case effect.HSet:
		return many(nil, name, o.text)
	case effect.HPExpireAt:
		return many([]string{o.ms(), "FIELDS", strconv.Itoa(count)}, name)
	case effect.HPersist:
		return many([]string{"FIELDS", strconv.Itoa(count)}, name)
	case effect.ZAdd:
		return many(nil, o.ms, name)
	case effect.LPush:
		return many(nil, o.text)
	case effect.RPush:
		return forms.Pick(o.Rand, many(nil, name), eff(op, key, o.text()))
	case effect.RPop:
		return eff(op, key, o.num(2*count))
	case effect.LSet:
		return eff(op, key, o.num(names), o.text())
	case effect.LInsert:
		return eff(op, key, "BEFORE", name(), o.text())
	case effect.LRem:
		return forms.Pick(o.Rand, eff(op, key, "-2", name()), eff(op, key, "0", o.text()))
	case effect.LTrim:
		return eff(op, key, o.num(3), strconv.Itoa(names))
	default:
		return o.streamEffect(op, key)
	}
}

// stringEffect returns an effect on a string of up to three times so many bytes.
func (o *overlap) stringEffect(op effect.Op, key string, size int) *effect.Effect {
	switch op {
	case effect.Set:
		if key[0] == 'b' {
			return eff(op, key, strings.Repeat("s", o.IntN(3*size)))
		}
		if o.IntN(3) == 0 {
			return eff(op, key, o.text(), "PXAT", o.ms())
		}
		return eff(op, key, o.text())
	case effect.MSet:
		return eff(op, key, o.text(), o.plainKey(), o.text())
	case effect.Append:
		return eff(op, key, o.text())
	case effect.SetRange:
		return eff(op, key, o.num(size), o.text())
	case effect.BitField:
		return eff(op, key, "SET", "u8", o.num(24*size), o.num(256))
	case effect.SetBit:
		return eff(op, key, o.num(24*size), o.num(2))
	default:
		panic(noArguments(op))
	}
}

func (o *overlap) streamEffect(op effect.Op, key string) *effect.Effect {
	id := func(back int) string { return fmt.Sprint(max(1, o.clock-o.IntN(back))*1000, "-0") }
	ids := func(args ...string) []string {
		for range 1 + o.IntN(6) {
			args = append(args, id(o.names/10))
		}
		return args
	}
	group, consumer := "g"+o.num(2), "c"+o.num(5)
	switch op {
	case effect.XAdd:
		o.clock++
		return eff(op, key, id(1), "f", o.text())
	case effect.XSetID:
		return eff(op, key, id(1), "ENTRIESADDED", strconv.Itoa(o.clock), "MAXDELETEDID", "0-0")
	case effect.XDel:
		return eff(op, ids(key)...)
	case effect.XTrim:
		return eff(op, key, "MINID", "=", id(o.names))
	case effect.XIDMPRecord:
		return eff(op, key, strings.Repeat("p", o.pad)+o.num(o.names/10), o.num(1<<30), id(1))
	case effect.XCfgSet:
		return eff(op, key, "IDMP-DURATION", "1"+o.num(2), "IDMP-MAXSIZE", "5")
	case effect.XGroup:
		if o.IntN(8) < 5 {
			return eff(op, "CREATE", key, group, "0-0", "ENTRIESREAD", "0", "MKSTREAM")
		}
		if o.IntN(15) == 0 {
			return eff(op, "DESTROY", key, group)
		}
		if e, ok := o.ks.Lookup([]byte(key)); ok {
			// A wrong count would make this effect loop or crash.
			if err := checkCounts(valueAt(e.a, e.ref)); err != nil {
				o.t.Fatal(err)
			}
		}
		return eff(op, "DELCONSUMER", key, group, consumer)
	case effect.XAck:
		return eff(op, ids(key, group)...)
	case effect.XClaim:
		return eff(op, append(ids(key, group, consumer, "0"),
			"TIME", o.ms(), "RETRYCOUNT", o.num(3), "FORCE", "JUSTID", "LASTID", "0-0")...)
	default:
		panic(noArguments(op))
	}
}

// TestEveryEffectOverlapsViews finds an effect without arguments, and a type without a mix.
func TestEveryEffectOverlapsViews(t *testing.T) {
	ks := New(1)
	defer ks.Release()
	o := &overlap{Rand: rand.New(rand.NewPCG(1, 1)), t: t, ks: ks, model: ks, names: 300}
	o.mix = strings.Join(overlapMixes, "")
	made := map[effect.Op]bool{}
	for range 10_000 {
		e := o.effect()
		mustFold(t, ks, e)
		made[e.Op] = true
	}
	for _, op := range effect.Ops() {
		if !made[op] && op.Keys() != effect.NoKeys && op.Keys() != effect.Keyless {
			t.Errorf("overlap.effect never makes %s", op)
		}
	}
}
