package kevy

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/state"
)

// RangeOptions select the keys of Range. The zero value selects all keys, in ascending order. Keys
// are compared byte by byte, as Go compares strings.
type RangeOptions struct {
	// Prefix selects the keys that begin with it. It is no pattern: a * stands for itself.
	Prefix string
	// From and To select the keys with From <= key < To, also in reverse. An empty To means that
	// there is no upper bound. To continue after a key, set From to key+"\x00", or in reverse To to
	// the key.
	From, To string
	// Reverse begins with the greatest key.
	Reverse bool
	// KeysOnly leaves Item.Value out.
	KeysOnly bool
	// ReuseValue lets each Item.Value overwrite the one before. That is faster for a loop that
	// decodes each value and does not keep it.
	ReuseValue bool
}

// Item is a key with its value. The receiver may keep it. Small items share blocks of up to 4 KiB,
// so clone the few that you keep of very many.
type Item struct {
	Key string
	// Value is the value of a string, and nil for other types. Read those by their key, inside View
	// if they must be of the same moment.
	Value []byte
	// Type is the type of the value as Commands.Type names it, such as "string" or "hash".
	Type string
	// ExpiresAt is the key's deadline, or the zero time.
	ExpiresAt time.Time
}

// Range iterates over keys in order, with their values, over all shards. Keys outside the range
// cost no time. An error ends the sequence and is yielded last.
//
// Range shows the keys as they were when the loop began, or in a View when the View began. Writers
// continue meanwhile, and so may the body of the loop. What they replace stays in memory until the
// loop ends.
func (c Commands) Range(o RangeOptions) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		if err := c.walk(&o, yield); err != nil {
			yield(Item{}, err)
		}
	}
}

// frozen is a database at one instant.
type frozen struct {
	views []*state.View // of the shards
	nowMS int64         // keys whose deadline is not later have expired
	tx    *transaction  // its end closes the views; may be nil
	close func()
}

// walk yields the items of a range.
func (c Commands) walk(o *RangeOptions, yield func(Item, error) bool) error {
	if c.on == nil { // the zero value
		return ErrClosed
	}
	span := o.span()
	keys, err := c.on.freeze(c.in.db, span)
	if err != nil {
		return err
	}
	defer keys.close()

	next := inOrder(keys.views, span)
	var copies itemMemory
	for e, ok := next(); ok; e, ok = next() {
		key := e.Key()
		if keys.views[0].Hides(key) { // a cluster is moving its slot
			continue
		}
		var item Item
		if ms, expires := e.Deadline(); expires {
			if ms <= keys.nowMS {
				continue
			}
			item.ExpiresAt = time.UnixMilli(ms)
		}
		kind := e.Type()
		item.Key, item.Type = arena.String(copies.keep(key)), kind.String()
		if kind == state.TypeString && !o.KeysOnly {
			item.Value = copies.value(e.Value(), o.ReuseValue)
		}
		if !yield(item, nil) {
			return nil
		}

		// With iter.Pull, a loop can outlive its transaction.
		if keys.tx != nil && keys.tx.over {
			return ErrTxDone
		}
	}
	return nil
}

// span returns the keys that both the prefix and the bounds select.
func (o *RangeOptions) span() state.Span {
	s := state.Span{From: max(o.From, o.Prefix), To: o.To, Reverse: o.Reverse}
	if end := prefixEnd(o.Prefix); end != "" && (s.To == "" || end < s.To) {
		s.To = end
	}
	return s
}

// prefixEnd returns the least key after all keys with a prefix, or "" if there is none.
func prefixEnd(prefix string) string {
	end := []byte(prefix)
	for i, b := range slices.Backward(end) {
		if b < 0xff {
			end[i]++
			return string(end[:i+1])
		}
	}
	return ""
}

// inOrder returns a function that returns the entries of a span, one with each call.
func inOrder(views []*state.View, span state.Span) (next func() (state.Entry, bool)) {
	if len(views) == 1 { // the default, which needs no merge
		only := views[0].Iterate(span)
		return only.Next
	}
	return mergeOf(views, span).next
}

// merge puts the keys of several shards into one order.
type merge struct {
	heads []head // of the shards that have keys left
	wins  int    // the result of bytes.Compare for the key that comes first
}

// head is the next key of a shard.
type head struct {
	entry state.Entry
	rest  state.Iterator
}

func mergeOf(views []*state.View, span state.Span) *merge {
	m := &merge{heads: make([]head, len(views)), wins: -1}
	if span.Reverse {
		m.wins = 1
	}
	for i, v := range slices.Backward(views) { // advance may remove the head
		m.heads[i].rest = v.Iterate(span)
		m.advance(i)
	}
	return m
}

// next returns the next key. A store has too few shards for a heap to pay.
func (m *merge) next() (e state.Entry, ok bool) {
	if len(m.heads) == 0 {
		return e, false
	}
	first := 0
	for i := 1; i < len(m.heads); i++ {
		if bytes.Compare(m.heads[i].entry.Key(), m.heads[first].entry.Key()) == m.wins {
			first = i
		}
	}
	e = m.heads[first].entry
	m.advance(first)
	return e, true
}

func (m *merge) advance(i int) {
	h := &m.heads[i]
	var ok bool
	if h.entry, ok = h.rest.Next(); !ok {
		m.heads = slices.Delete(m.heads, i, i+1)
	}
}

// itemMemory copies keys and values into shared blocks. An allocation for each would cost more than
// finding them.
type itemMemory struct {
	block  []byte
	used   int    // bytes of block; cutting the slice instead would cost a write barrier for each copy
	reused []byte // for RangeOptions.ReuseValue
}

// The blocks of a loop grow, because many loops end after a few items.
const (
	firstBlock   = 512
	largestBlock = 4 << 10
)

// keep returns a copy of b, which is not nil.
func (m *itemMemory) keep(b []byte) []byte {
	if len(b) >= len(m.block)-m.used {
		if len(b) > firstBlock {
			return longcopy.Append(nil, b)
		}
		m.block, m.used = make([]byte, min(2*len(m.block)+firstBlock, largestBlock)), 0
	}
	start := m.used
	m.used += copy(m.block[start:], b)
	return m.block[start:m.used:m.used]
}

// value returns a copy of b, which with reuse is valid until the next call.
func (m *itemMemory) value(b []byte, reuse bool) []byte {
	if !reuse || len(b) == 0 {
		return m.keep(b)
	}
	m.reused = longcopy.Append(m.reused[:0], b)
	return m.reused
}

// freeze implements runner. The store may be closed during the loop: views outlive it.
func (s *Store) freeze(db int, span state.Span) (frozen, error) {
	if err := s.begin(); err != nil {
		return frozen{}, err
	}
	defer s.mu.RUnlock()
	if err := s.checkDB(db); err != nil {
		return frozen{}, err
	}

	c := s.takeCall()
	if err := c.reader.BeginWalk(s.e, &c.ticket, db, span); err != nil {
		c.release()
		return frozen{}, Error(err.Error())
	}
	if err := s.safe(&c.ticket); err != nil {
		c.reader.Close()
		return frozen{}, err
	}
	return frozen{views: c.reader.Views(db), nowMS: c.reader.Now(), close: func() {
		s.mu.RLock() // Close frees the keyspaces without their locks
		defer s.mu.RUnlock()
		c.reader.Close()
		c.release()
	}}, nil
}
