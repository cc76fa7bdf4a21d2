package history

import (
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/history/named"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// Amounts compares the increments of one shard with the amount of a pattern, such as the 1000 of
// "INCRBY hits 1000". A frame has only the sum, so Amounts keeps a copy of the pattern's keys. nil
// stands for a pattern without an amount.
type Amounts struct {
	pattern   *Pattern
	key       []byte // may have wildcards
	amount    string
	shard     int
	histories []*History

	keys   *keyspaces.Shard // nil before the first increment
	effect effect.Effect
}

// Amounts begins a comparison. The keys come from the first of the histories that goes back far
// enough; nil ones are skipped. The caller releases the result.
func (p *Pattern) Amounts(shard int, histories ...*History) *Amounts {
	if p == nil || p.typed == nil {
		return nil
	}
	key, amount, ok := p.typed.Amount()
	if !ok {
		return nil
	}
	return &Amounts{pattern: p, key: []byte(key), amount: amount, shard: shard, histories: histories}
}

// Release frees the copy of the keys.
func (a *Amounts) Release() {
	if a != nil && a.keys != nil {
		a.keys.Release()
	}
}

// Differs reports whether a frame is an increment by another amount. It must get all frames.
func (a *Amounts) Differs(f *log.Frame) (bool, error) {
	if a == nil || (f.Single && !a.hasKey(f.Key)) {
		return false, nil
	}
	setsNumber := f.Op == effect.Set || f.Op == effect.HSet || f.Op == effect.ZAdd
	if !setsNumber || !a.pattern.mayMatch(f) {
		return false, a.fold(f)
	}

	if a.keys == nil {
		if err := a.build(f); err != nil || a.keys == nil {
			return true, err
		}
	}
	if err := f.Effect(&a.effect); err != nil {
		return true, err
	}
	before, after := a.numbers(&a.effect)
	return !addsUp(before, a.amount, after), a.fold(f)
}

func (a *Amounts) hasKey(key []byte) bool {
	return string(key) == string(a.key) || command.Match(a.key, key)
}

func (a *Amounts) restrict(e *effect.Effect) bool {
	return e.Op.Keys() != effect.Keyless && e.Restrict(a.hasKey) && a.pattern.viewer.restrict(e, false)
}

func (a *Amounts) fold(f *log.Frame) error {
	if a.keys == nil {
		return nil
	}
	if err := f.Effect(&a.effect); err != nil || !a.restrict(&a.effect) {
		return err
	}
	return a.keys.Fold(&a.effect)
}

// build builds the keys as they were before a frame, unless the frame is older than all states.
func (a *Amounts) build(f *log.Frame) (err error) {
	group := log.Cursor{Generation: f.Cursor.Generation, Offset: f.Group}
	i := slices.IndexFunc(a.histories, func(h *History) bool {
		return h != nil && slices.ContainsFunc(h.bases, func(b base) bool {
			at := b.cursors[a.shard]
			return !group.Less(at) && !at.Less(h.dir.Log(a.shard).Oldest()) // a moment leads nowhere
		})
	})
	if i < 0 {
		return nil
	}
	h := a.histories[i]
	if h.ctx == nil {
		h = h.Within(context.Background())
	}

	prefix := a.key[:strings.IndexAny(string(a.key)+"*", `*?[\`)]
	wanted := Wanted{Prefixes: [][]byte{prefix}}
	a.keys, err = h.BuildShard(a.shard, group, wanted, a.restrict, func(int64) {})
	if err != nil || group == f.Cursor {
		return err
	}
	return h.eachIn(a.shard, part{from: group, to: f.Cursor}, a.fold)
}

// numbers returns the number that an effect replaces, and the one that it writes.
func (a *Amounts) numbers(e *effect.Effect) (before, after string) {
	typ, written := state.TypeString, e.Args[1]
	var name, old []byte
	switch e.Op {
	case effect.HSet:
		typ, name = state.TypeHash, e.Args[1]
		written = e.Args[2]
	case effect.ZAdd:
		typ, name = state.TypeZSet, e.Args[2]
	}

	ks := a.keys.In(int(e.DB))
	switch entry, ok := ks.Lookup(e.Args[0]); {
	case !ok || entry.Type() != typ:
		// The increment has begun at 0.
	case typ == state.TypeString:
		old = entry.Value()
	default:
		old, _ = named.PartsOf(ks, entry).Get(name)
	}
	if old == nil {
		return "0", string(written)
	}
	return string(old), string(written)
}

// addsUp reports whether a + b = sum. Floats may have been rounded.
func addsUp(a, b, sum string) bool {
	var ints [3]int64
	var floats [3]float64
	whole := true
	for i, text := range [3]string{a, b, sum} {
		var err error
		if floats[i], err = strconv.ParseFloat(text, 64); err != nil {
			return false
		}
		ints[i], err = strconv.ParseInt(text, 10, 64)
		whole = whole && err == nil
	}
	if whole {
		return ints[0]+ints[1] == ints[2]
	}
	return math.Abs(floats[0]+floats[1]-floats[2]) <= 1e-15*(math.Abs(floats[0])+math.Abs(floats[1]))
}
