package command

import (
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/state"
)

// algebra is an operation on several sorted sets and sets.
type algebra struct {
	op      setOp
	sources []source
	merge   aggregate
	count   bool   // AGGREGATE COUNT: every element has the score 1, and the scores are added
	scores  bool   // WITHSCORES
	limit   int64  // LIMIT of ZINTERCARD; 0: no limit
	chunk   []byte // memory of copied members
}

type setOp uint8

const (
	opUnion setOp = iota
	opInter
	opDiff
	opInterCard
)

// aggregate says how the scores of a member are combined.
type aggregate uint8

const (
	aggregateSum aggregate = iota
	aggregateMin
	aggregateMax
)

// apply combines two scores. If y is NaN, it is ignored, except that a sum with it is 0.
func (a aggregate) apply(x, y float64) float64 {
	switch {
	case a == aggregateSum:
		return noNaN(x + y)
	case a == aggregateMin && y < x, a == aggregateMax && y > x:
		return y
	}
	return x
}

// weighted returns a score times the source's weight. The conversion rounds the product, which
// arm64 would otherwise fuse with the sum that follows.
func (s *source) weighted(score float64) float64 { return float64(score * s.weight) }

// noNaN returns 0 for NaN, which inf-inf and 0*inf give.
func noNaN(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return f
}

// source is one input: a sorted set, a set whose members all have the score 1, or a missing key.
type source struct {
	kind   state.Type
	zset   state.ZSet
	set    state.Set
	n      int
	weight float64
	count  bool // AGGREGATE COUNT: every element has the score 1

	scores  state.ZSetFinder
	members state.SetFinder
}

// open makes an empty source read an entry. It returns false for another type than a set or a
// sorted set.
func (s *source) open(ks *state.Keyspace, e state.Entry) bool {
	s.kind = e.Type()
	switch s.kind {
	case state.TypeZSet:
		s.zset = ks.ZSet(e)
		s.n = s.zset.Len()
	case state.TypeSet:
		s.set = ks.Set(e)
		s.n = s.set.Len()
	default:
		return false
	}
	return true
}

func (s *source) score(m []byte) (float64, bool) {
	if s.kind == state.TypeZSet {
		score, ok := s.scores.Score(m)
		if s.count {
			score = 1
		}
		return score, ok
	}
	return 1, s.kind == state.TypeSet && s.members.Has(m)
}

// each calls f with every element until f returns false, in the order in which other sources find
// them fastest. A member of a set is valid only until f returns.
func (s *source) each(f func(m []byte, score float64) bool) {
	switch {
	case s.kind == state.TypeSet:
		s.set.Each(func(m []byte) bool { return f(m, 1) })
	case s.kind != state.TypeZSet:
	case s.count:
		s.zset.EachByHash(func(m []byte, _ float64) bool { return f(m, 1) })
	default:
		s.zset.EachByHash(f)
	}
}

// eachMaybeIn does what each does, but may leave out members that other lacks.
func (s *source) eachMaybeIn(other *source, f func(m []byte, score float64) bool) {
	if s != other && s.kind == state.TypeZSet && other.kind == state.TypeZSet && !s.count {
		s.zset.EachMaybeIn(&other.zset, f)
	} else {
		s.each(f)
	}
}

// openFinders prepares the sources for score. They must stay in their places afterwards.
func (a *algebra) openFinders() {
	for i := range a.sources {
		s := &a.sources[i]
		s.scores, s.members = s.zset.Finder(), s.set.Finder()
	}
}

// parse parses numkeys key... [options]. Like Redis, it looks up the keys before it parses the
// options.
func (a *algebra) parse(c *Ctx, args [][]byte, store bool) (bad errorText) {
	n, bad := intArg(args[0])
	switch {
	case bad != "":
		return bad
	case n < 1:
		return "ERR at least 1 input key is needed for '" + c.Cmd.Name + "' command"
	case n > int64(len(args)-1):
		return msgSyntax
	}

	a.sources = slices.Grow(c.operandMemory().sources[:0], int(n))[:n]
	for i, key := range args[1 : 1+n] {
		s := &a.sources[i]
		*s = source{weight: 1}
		if e, ok := c.Lookup(key); ok && !s.open(c.shard(key), e) {
			return msgWrongType
		}
	}
	return a.parseOptions(args[1+n:], store)
}

var (
	zmergeStoreGrammar = option.New("WEIGHTS", "AGGREGATE function")
	zmergeGrammar      = zmergeStoreGrammar.With("WITHSCORES")
	zdiffGrammar       = option.New("WITHSCORES")
)

// grammar returns the options that the operation takes.
func (a *algebra) grammar(store bool) option.Grammar {
	switch {
	case a.op == opInterCard:
		return cardGrammar
	case a.op == opDiff && store:
		return nil
	case a.op == opDiff:
		return zdiffGrammar
	case store:
		return zmergeStoreGrammar
	}
	return zmergeGrammar
}

func (a *algebra) parseOptions(args [][]byte, store bool) (bad errorText) {
	r := a.grammar(store).Read(args)
	for bad == "" && r.Next() {
		switch r.Word {
		case "WEIGHTS":
			bad = a.parseWeights(&r)
		case "AGGREGATE":
			bad = a.parseAggregate(r.Values[0])
		case "WITHSCORES":
			a.scores = true
		case "LIMIT":
			var ok bool
			if a.limit, ok = ParseInt(r.Values[0]); !ok || a.limit < 0 {
				bad = msgLimitNegative
			}
		}
	}
	return endOfOptions(&r, bad)
}

// parseWeights reads one weight for each source.
func (a *algebra) parseWeights(r *option.Reader) errorText {
	if len(r.Rest) < len(a.sources) {
		return msgSyntax
	}
	r.Extend(len(a.sources))
	for i, value := range r.Values {
		weight, ok := parseDouble(value)
		if !ok {
			return msgWeight
		}
		a.sources[i].weight = weight
	}
	return ""
}

func (a *algebra) parseAggregate(name []byte) errorText {
	a.count = isWord(name, "count")
	switch {
	case a.count || isWord(name, "sum"):
		a.merge = aggregateSum
	case isWord(name, "min"):
		a.merge = aggregateMin
	case isWord(name, "max"):
		a.merge = aggregateMax
	default:
		return msgSyntax
	}
	return ""
}

// most returns how many elements the result has at most.
func (a *algebra) most() int {
	n := a.sources[0].n
	for i := 1; i < len(a.sources); i++ {
		n = a.op.most(n, a.sources[i].n)
	}
	return n
}

// most returns how many elements the result of two operands has at most, if they have x and y.
func (op setOp) most(x, y int) int {
	switch op {
	case opUnion:
		return x + y
	case opDiff:
		return x
	default:
		return min(x, y)
	}
}

// run returns the result, in the order of a sorted set.
func (a *algebra) run() []scored {
	for i := range a.sources {
		a.sources[i].count = a.count
	}
	var out []scored
	keep := func(m []byte, score float64) bool {
		if out == nil {
			out = make([]scored, 0, min(a.most(), 128))
		}
		out = append(out, scored{a.own(&a.sources[0], m), score})
		return true
	}
	switch a.op {
	case opUnion:
		out = a.union()
	case opDiff:
		a.diff(keep)
	default:
		a.inter(keep)
	}
	return byScore(out)
}

// own returns a copy of a set's member, which is valid only until the callback returns. It returns
// a sorted set's member as it is.
func (a *algebra) own(s *source, m []byte) []byte {
	if s.kind != state.TypeSet {
		return m
	}
	if cap(a.chunk)-len(a.chunk) < len(m) {
		a.chunk = make([]byte, 0, max(1024, len(m)))
	}
	start := len(a.chunk)
	a.chunk = append(a.chunk, m...)
	return a.chunk[start:len(a.chunk):len(a.chunk)]
}

// bySize sorts the sources by size, smallest first. The order affects the rounding of sums, and
// Redis uses this one.
func (a *algebra) bySize() {
	slices.SortStableFunc(a.sources, func(x, y source) int { return x.n - y.n })
}

func (a *algebra) union() []scored {
	a.bySize()

	// Sources often overlap, so the table begins with room for the two largest.
	n := 0
	for i := max(0, len(a.sources)-2); i < len(a.sources); i++ {
		n += a.sources[i].n
	}
	t := memberTable{items: make([]scored, 0, n)}
	for i := range a.sources {
		s := &a.sources[i]
		s.each(func(m []byte, score float64) bool {
			score = noNaN(s.weighted(score))
			if it, isNew := t.place(m); isNew {
				*it = scored{a.own(s, m), score}
			} else {
				it.score = a.merge.apply(it.score, score)
			}
			return true
		})
	}
	return t.items
}

// memberTable is a list of elements that finds them by their members.
type memberTable struct {
	items []scored
	names nameTable
}

// place returns the element with the member m. If it is new, the caller must set its member before
// the next call.
func (t *memberTable) place(m []byte) (it *scored, isNew bool) {
	member := func(i int) []byte { return t.items[i].member }
	if 2*len(t.items) >= len(t.names) {
		t.names = newNameTable(cap(t.items))
		for i := range t.items {
			t.names.slot(member(i), member).item = uint32(i + 1)
		}
	}
	slot := t.names.slot(m, member)
	if isNew = slot.item == 0; isNew {
		t.items = append(t.items, scored{})
		slot.item = uint32(len(t.items))
	}
	return &t.items[slot.item-1], isNew
}

func (a *algebra) inter(keep func(m []byte, score float64) bool) {
	a.bySize()
	a.openFinders()
	first, second := &a.sources[0], &a.sources[min(1, len(a.sources)-1)]
	first.eachMaybeIn(second, func(m []byte, score float64) bool {
		score = noNaN(first.weighted(score))
		for i := range a.sources[1:] {
			s := &a.sources[1+i]
			x, ok := s.score(m)
			if !ok {
				return true
			}
			score = a.merge.apply(score, s.weighted(x))
		}
		return keep(m, score)
	})
}

func (a *algebra) diff(keep func(m []byte, score float64) bool) {
	a.openFinders()
	a.sources[0].each(func(m []byte, score float64) bool {
		for i := range a.sources[1:] {
			if _, ok := a.sources[1+i].score(m); ok {
				return true
			}
		}
		return keep(m, score)
	})
}

func planZUnion(c *Ctx) { planAlgebra(c, opUnion) }
func planZInter(c *Ctx) { planAlgebra(c, opInter) }
func planZDiff(c *Ctx)  { planAlgebra(c, opDiff) }

func planAlgebra(c *Ctx, op setOp) {
	a := algebra{op: op}
	if bad := a.parse(c, c.Args[1:], false); bad != "" {
		c.W.Error(bad)
		return
	}
	items := a.run()
	pairsHeader(c.W, len(items), a.scores)
	for _, it := range items {
		writeScored(c.W, it.member, it.score, a.scores)
	}
}

func planZUnionStore(c *Ctx) { planAlgebraStore(c, opUnion) }
func planZInterStore(c *Ctx) { planAlgebraStore(c, opInter) }
func planZDiffStore(c *Ctx)  { planAlgebraStore(c, opDiff) }

func planAlgebraStore(c *Ctx, op setOp) {
	a := algebra{op: op}
	if bad := a.parse(c, c.Args[2:], true); bad != "" {
		c.W.Error(bad)
		return
	}
	if c.defersWrite(a.most()) {
		return
	}
	items := a.run()
	for _, key := range c.Args[3 : 3+len(a.sources)] {
		if string(key) == string(c.Args[1]) { // the old record is removed before the elements are added
			for i := range items {
				items[i].member = c.Copy(items[i].member)
			}
			break
		}
	}
	storeScored(c, c.Args[1], items)
	c.W.Int(int64(len(items)))
}

func planZInterCard(c *Ctx) {
	a := algebra{op: opInterCard}
	if bad := a.parse(c, c.Args[1:], false); bad != "" {
		c.W.Error(bad)
		return
	}
	if opInter.reachesLimit(c, c.Args[2:2+len(a.sources)], a.limit) {
		c.W.Int(a.limit)
		return
	}
	n := int64(0)
	a.inter(func([]byte, float64) bool {
		n++
		return n != a.limit
	})
	c.W.Int(n)
}
