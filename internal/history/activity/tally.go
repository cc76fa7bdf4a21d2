package activity

import (
	"math"

	"github.com/kevydb/kevy/internal/base/keyshape"
	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// span is a time with its first and its last millisecond.
type span struct{ first, last int64 }

func (s span) length() int64        { return s.last - s.first + 1 }
func (s span) has(ms int64) bool    { return s.first <= ms && ms <= s.last }
func (s span) covers(o span) bool   { return s.first <= o.first && o.last <= s.last }
func (s span) overlaps(o span) bool { return s.first <= o.last && o.first <= s.last }
func (s span) widen(ms int64) span  { return span{s.first - ms, s.last + ms} }
func (s span) within(o span) span   { return span{max(s.first, o.first), min(s.last, o.last)} }

// union returns the shortest span that has both. The zero span counts as empty.
func (s span) union(o span) span {
	if s == (span{}) {
		return o
	}
	return span{min(s.first, o.first), max(s.last, o.last)}
}

// tally sums up some changes.
type tally struct {
	span
	changes, byScript int64

	weight   int64
	written  int64 // the part of weight that adds or replaces
	replaced int64 // the part of written that may replace
	harm     int64 // the part of weight that does more than add
	removed  int64 // the part of harm that removes or gives a TTL, without jobs that workers take

	command  log.Command // with variants, the family of one of the changes
	variants bool
	grouped  bool // a change is not all of its command or transaction
	lone     bool // a change is all of its command or transaction; a sum hides it among grouped ones
	indirect bool // a change has an effect of another name than its command, as those of RENAME have

	common  string // all keys begin with it
	several bool   // a key is longer than common
}

func (t *tally) add(o *tally) {
	if t.span == (span{}) {
		*t = *o
		return
	}
	t.span = t.union(o.span)
	t.changes += o.changes
	t.byScript += o.byScript
	t.weight += o.weight
	t.written += o.written
	t.replaced += o.replaced
	t.harm += o.harm
	t.removed += o.removed
	t.grouped = t.grouped || o.grouped
	t.lone = t.lone || o.lone
	t.indirect = t.indirect || o.indirect
	if t.command != o.command || o.variants {
		t.command, t.variants = o.command.Family(), true
	}
	t.several = t.several || o.several || t.common != o.common
	t.common = keyshape.Common(t.common, o.common)
}

func (t *tally) count(c *change) {
	family := c.command.Family()
	one := tally{
		span: c.during(), changes: c.changes, weight: c.weight,
		command: c.command, grouped: c.grouped, lone: !c.grouped, indirect: familyOfEffect[c.op] != family,
		common: keyshape.Common(t.common, c.key),
	}
	if t.span == (span{}) {
		one.common = string(c.key[:min(len(c.key), keyshape.Longest)])
	}
	one.several = c.row != nil || len(one.common) < len(c.key)
	if c.cause == log.ByScript {
		one.byScript = c.changes
	}

	switch {
	case c.renews:
		// A TTL that moves later does no harm.
	case harm.Replaces(c.op):
		one.harm, one.written = c.weight, c.weight
		one.replaced = c.weight
	case !harm.Removes(c.op):
		one.written = c.weight
	case c.command.Class().Consumes():
		one.harm, one.removed = c.weight, c.weight-c.changes
	default:
		one.harm, one.removed = c.weight, c.weight
	}
	t.add(&one)
}

// removes reports whether removals are a good part of the changes. RENAME writes as much.
func (t *tally) removes() bool { return t.removed > 0 && 3*t.removed >= t.weight }

// familyOfEffect has the family of the command that has an effect's name.
var familyOfEffect = func() (table [math.MaxUint8 + 1]log.Command) {
	for _, op := range effect.Ops() {
		table[op] = log.CommandNamed(op.String()).Family()
	}
	return table
}()

// entry returns the value of a key in a table. It adds a zero value if there is none.
func entry[K comparable, V any](table map[K]*V, key K) *V {
	v := table[key]
	if v == nil {
		v = new(V)
		table[key] = v
	}
	return v
}

// where returns the elements of a list that meet a condition.
func where[T any](list []T, meets func(T) bool) (some []T) {
	for _, x := range list {
		if meets(x) {
			some = append(some, x)
		}
	}
	return some
}
