package command

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"sync"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

const msgSortScores = "ERR One or more scores can't be converted into double"

// sortOptions are the options of SORT and SORT_RO.
type sortOptions struct {
	desc, alpha  bool
	asIs         bool // BY a pattern without a star: do not sort
	by           *sortPattern
	gets         []sortPattern
	offset, most int64  // LIMIT; most < 0: no limit
	store        []byte // destination key; nil: reply with the result
}

var (
	sortROGrammar = option.New("BY pattern", "LIMIT offset count", "GET pattern", "ASC", "DESC", "ALPHA")
	sortGrammar   = sortROGrammar.With("STORE destination")
)

func parseSort(args [][]byte, readOnly bool) (o sortOptions, bad errorText) {
	r := sortGrammar.Read(args)
	if readOnly {
		r = sortROGrammar.Read(args)
	}
	o.most = -1
	for bad == "" && r.Next() {
		switch r.Word {
		case "BY":
			o.by = new(parsePattern(r.Values[0]))
			o.asIs = o.asIs || !o.by.star
		case "LIMIT":
			o.offset, o.most, bad = limitArgs(r.Values)
		case "GET":
			o.gets = append(o.gets, parsePattern(r.Values[0]))
		case "ASC", "DESC":
			o.desc = r.Word == "DESC"
		case "STORE":
			o.store = r.Values[0]
		}
	}
	o.alpha = r.Has("ALPHA")
	return o, endOfOptions(&r, bad)
}

// sortKeys finds the keys of SORT: the first argument, and the key after the last STORE.
func sortKeys(args [][]byte, pos []int) ([]int, bool) {
	pos = append(pos, 1)
	n := len(pos)
	for r := sortGrammar.Read(args[min(2, len(args)):]); seekOption(&r, "STORE"); {
		pos = append(pos[:n], len(args)-len(r.Rest)-1)
	}
	return pos, true
}

// SortPatterns returns the patterns with which a request of SORT or SORT_RO forms further keys,
// each with its option: "BY" or "GET". It stops at a syntax error.
func SortPatterns(cmd *Command, args [][]byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for i := 2; i < len(args); {
			// The shortest list of words that parses is one option.
			n := 1
			for ; n <= 3 && i+n <= len(args); n++ {
				if _, bad := parseSort(args[i:i+n], cmd.Flags&ReadOnly != 0); bad == "" {
					break
				}
			}
			if n > 3 || i+n > len(args) {
				return
			}

			switch word, value := args[i], args[i+n-1]; {
			case isWord(word, "by") && bytes.IndexByte(value, '*') >= 0 && !yield("BY", value),
				isWord(word, "get") && string(value) != "#" && !yield("GET", value):
				return
			}
			i += n
		}
	}
}

// window returns the first element and the end of what LIMIT selects of n elements.
func (o *sortOptions) window(n int) (from, to int) {
	from = int(min(max(o.offset, 0), int64(n)))
	if o.most < 0 {
		return from, n
	}
	return from, int(min(int64(from)+min(o.most, int64(n)), int64(n)))
}

// sortItem is one element and the value that it is sorted by.
type sortItem struct {
	element []byte
	score   float64
	by      []byte // the text to compare, for ALPHA
	has     bool   // by exists
}

func planSort(c *Ctx)   { runSort(c, false) }
func planSortRO(c *Ctx) { runSort(c, true) }

// runSort plans SORT and SORT_RO.
func runSort(c *Ctx, readOnly bool) {
	o, bad := parseSort(c.Args[2:], readOnly)
	if bad != "" {
		c.W.Error(bad)
		return
	}
	e, there := c.Lookup(c.Args[1])
	kind := state.TypeNone
	if there {
		kind = e.Type()
	}
	switch kind {
	case state.TypeNone, state.TypeList, state.TypeSet, state.TypeZSet:
	default:
		c.W.Error(msgWrongType)
		return
	}
	// A set has no order of its own. Sort the elements, so that every server stores the same list.
	if o.asIs && kind == state.TypeSet && (o.store != nil || c.InScript) {
		o.asIs, o.alpha, o.by = false, true, nil
	}
	v := openSortValue(c.shard(c.Args[1]), e, kind)
	if o.store == nil && o.by == nil && o.gets == nil && c.defers(v.len) {
		frozen, options := v, o
		c.deferReply(v.len, func(w *resp.Writer) { replySorted(nil, w, &frozen, &options) })
		return
	}

	if o.store != nil && !o.readsKeys() && c.defersWrite(o.walks(v.len)) {
		return
	}

	if o.store == nil {
		replySorted(c, c.W, &v, &o)
	} else if items, ok := v.sorted(c, &o, new(sortMemory)); ok {
		storeSorted(c, items, &o)
	} else {
		c.W.Error(msgSortScores)
	}
}

// readsKeys reports whether BY or GET read keys that the request does not name.
func (o *sortOptions) readsKeys() bool {
	return o.by != nil && o.by.star || slices.ContainsFunc(o.gets, func(p sortPattern) bool { return p.star })
}

// walks returns how many of n elements the command looks at.
func (o *sortOptions) walks(n int) int {
	if !o.asIs {
		return n
	}
	from, to := o.window(n)
	return to - from
}

// sortValue is the value that SORT reads. Only the field for its kind is set.
type sortValue struct {
	kind state.Type
	len  int
	list state.List
	set  state.Set
	zset state.ZSet
}

func openSortValue(ks *state.Keyspace, e state.Entry, kind state.Type) (v sortValue) {
	switch v.kind = kind; kind {
	case state.TypeList:
		v.list = ks.List(e)
		v.len = v.list.Len()
	case state.TypeSet:
		v.set = ks.Set(e)
		v.len = v.set.Len()
	case state.TypeZSet:
		v.zset = ks.ZSet(e)
		v.len = v.zset.Len()
	}
	return v
}

// sortMemory is the memory of one SORT. The zero value is ready for use.
type sortMemory struct {
	items []sortItem
	text  keeper // copies of a set's elements
	sorter[sortItem]
}

// sortMemories has the memory of earlier commands that have replied.
var sortMemories = sync.Pool{New: func() any { return new(sortMemory) }}

// release gives the memory to later commands, unless it is large. Its items become invalid.
func (m *sortMemory) release() {
	if cap(m.items) <= mostPooledItems && cap(m.text.chunk) <= 64*mostPooledItems {
		m.text.chunk = m.text.chunk[:0]
		sortMemories.Put(m)
	}
}

// emptyItems returns a slice with room for n items.
func (m *sortMemory) emptyItems(n int) []sortItem {
	m.items = slices.Grow(m.items[:0], n)
	return m.items
}

// sorted returns the elements that LIMIT selects, in order. ok is false if an element must be
// sorted by a number and has none. c may be nil without BY.
func (v *sortValue) sorted(c *Ctx, o *sortOptions, mem *sortMemory) (items []sortItem, ok bool) {
	if items = v.elements(o, mem); o.asIs {
		return items, true
	}
	if !weigh(c, items, o) {
		return nil, false
	}
	return o.sorted(items, &mem.sorter), true
}

// elements returns the elements. If they are not to be sorted, it returns only those that LIMIT
// selects.
func (v *sortValue) elements(o *sortOptions, mem *sortMemory) (items []sortItem) {
	add := func(m []byte) bool { items = append(items, sortItem{element: m}); return true }
	switch v.kind {
	case state.TypeList:
		l := &v.list
		from, to := 0, l.Len()
		if o.asIs {
			from, to = o.window(l.Len())
		}
		if from == to {
			return nil
		}
		items = mem.emptyItems(to - from)
		if o.asIs && o.desc {
			l.Range(l.Len()-1-from, to-from, true, add)
		} else {
			l.Range(from, to-from, false, add)
		}
	case state.TypeZSet:
		z := &v.zset
		from, to := 0, z.Len()
		if o.asIs {
			from, to = o.window(z.Len())
		}
		items = mem.emptyItems(to - from)
		backward := o.asIs && o.desc
		if backward {
			from, to = z.Len()-to, z.Len()-from
		}
		for cur := z.At(from); len(items) < to-from; {
			_, m, _ := cur.Next()
			add(m)
		}
		if backward {
			slices.Reverse(items)
		}
	case state.TypeSet:
		s := &v.set
		from, to := 0, s.Len()
		if o.asIs {
			from, to = o.window(s.Len())
		}
		items = mem.emptyItems(to)
		s.Each(func(m []byte) bool { return len(items) < to && add(mem.text.copy(m)) })
		items = items[from:]
	}
	return items
}

// weigh finds the value by which each element is sorted. It returns false if one must be a number
// and is not.
func weigh(c *Ctx, items []sortItem, o *sortOptions) bool {
	var k keyBuffer
	good := true
	for i := range items {
		it := &items[i]
		it.by, it.has = it.element, true
		if o.by != nil {
			if it.by, it.has = o.by.value(c, &k, it.element); !it.has {
				continue
			}
		}
		if !o.alpha {
			var ok bool
			it.score, ok = sortScore(it.by)
			good = good && ok
		}
	}
	return good
}

// sortScore parses a number as C's strtod does. The whole text must be the number, without spaces.
func sortScore(b []byte) (float64, bool) {
	if n, ok := ParseInt(b); ok {
		return float64(n), true
	}
	f, exact := strtod(b)
	return f, exact && !math.IsNaN(f)
}

// sorted returns the items that LIMIT selects, in order. Equal items keep their order.
func (o *sortOptions) sorted(items []sortItem, s *sorter[sortItem]) []sortItem {
	from, to := o.window(len(items))
	shared := 0
	if o.alpha {
		shared = sharedPrefix(items)
	}
	if !o.desc {
		return s.sorted(items, from, to, func(it *sortItem) uint64 { return o.rank(it, shared) }, o.breakTie)
	}
	return s.sorted(items, from, to,
		func(it *sortItem) uint64 { return ^o.rank(it, shared) }, func(x, y *sortItem) int { return o.breakTie(y, x) })
}

// sharedPrefix returns the length of the prefix that the texts of all items have.
func sharedPrefix(items []sortItem) int {
	if len(items) == 0 {
		return 0
	}
	prefix := items[0].by
	for i := 1; i < len(items) && len(prefix) > 0; i++ {
		if by := items[i].by; !bytes.HasPrefix(by, prefix) {
			n := 0
			for n < len(by) && by[n] == prefix[n] {
				n++
			}
			prefix = prefix[:n]
		}
	}
	return len(prefix)
}

// rank returns a number that is ordered as the item's score is, or as the first bytes of its text
// after the prefix that all items share.
func (o *sortOptions) rank(it *sortItem, shared int) uint64 {
	if !o.alpha {
		return floatRank(it.score)
	}
	text := it.by[shared:]
	if len(text) >= 8 {
		return binary.BigEndian.Uint64(text)
	}
	var rank uint64
	for i, b := range text {
		rank |= uint64(b) << (56 - 8*i)
	}
	return rank
}

// breakTie compares two items of equal rank.
func (o *sortOptions) breakTie(x, y *sortItem) int {
	if !o.alpha {
		return bytes.Compare(x.element, y.element)
	}
	return cmp.Or(boolInt(x.has)-boolInt(y.has), bytes.Compare(x.by, y.by))
}

// replySorted sorts a value and writes the reply. c may be nil without BY and GET.
func replySorted(c *Ctx, w *resp.Writer, v *sortValue, o *sortOptions) {
	mem := sortMemories.Get().(*sortMemory)
	defer mem.release()
	items, ok := v.sorted(c, o, mem)
	if !ok {
		w.Error(msgSortScores)
		return
	}
	w.Array(len(items) * max(1, len(o.gets)))
	var k keyBuffer
	for i := range items {
		if len(o.gets) == 0 {
			w.Bulk(items[i].element)
		}
		for j := range o.gets {
			if got, ok := o.gets[j].value(c, &k, items[i].element); ok {
				w.Bulk(got)
			} else {
				w.Null()
			}
		}
	}
}

// storeSorted plans to replace the destination by a list of the result.
func storeSorted(c *Ctx, items []sortItem, o *sortOptions) {
	p := storePieces{c: c, key: o.store, op: effect.RPush, drop: true}
	var k keyBuffer
	for i := range items {
		if len(o.gets) == 0 {
			p.add(items[i].element)
		}
		for j := range o.gets {
			v, _ := o.gets[j].value(c, &k, items[i].element)
			p.add(v)
		}
	}
	p.finish()
}
