package command

// SINTERCARD 2 a b LIMIT 5 mostly ends after a few members, however large the sets are. But if the
// sets share no member, it reads all of one. Only a try can tell.

// cardWork is the Work of SINTERCARD, SUNIONCARD, SDIFFCARD and ZINTERCARD.
func (op setOp) cardWork(c *Ctx) int64 {
	if keys := len(c.KeyPositions()); keys > 0 && len(c.Args) == 2+keys+2 && isWord(c.Args[2+keys], "limit") {
		limit, _ := ParseInt(c.Args[3+keys]) // the planner reports an invalid LIMIT
		if reached, work := op.tryLimit(c, c.Args[2:2+keys], limit); reached {
			c.limitReached = true
			return work
		}
	}
	return op.work(c)
}

// reachesLimit is tryLimit for a planner. It does not repeat the try of cardWork.
func (op setOp) reachesLimit(c *Ctx, keys [][]byte, limit int64) bool {
	if c.limitReached {
		return true
	}
	reached, _ := op.tryLimit(c, keys, limit)
	return reached
}

// tryLimit reports whether a short search finds that the result has at least limit members, and the
// work of that search. It counts as no access to the keys. It loads them into the memory of
// operands, as algebra.parse does.
func (op setOp) tryLimit(c *Ctx, keys [][]byte, limit int64) (reached bool, work int64) {
	const mostWork = 2000
	room := c.operandMemory().sources[:]
	if limit <= 0 || limit > mostWork || len(keys) > len(room) {
		return false, 0
	}

	// The result's members are among those of the first source of a difference, and among those of
	// the smallest source of an intersection.
	a := algebra{sources: room[:len(keys)]}
	from := &a.sources[0]
	for i, key := range keys {
		s := &a.sources[i]
		*s = source{weight: 1}
		if e, ok := c.Peek(key); ok && !s.open(c.shard(key), e) {
			return false, 0
		}
		if op == opUnion && int64(s.n) >= limit {
			return true, 0
		}
		if op == opInter && s.n < from.n {
			from = s
		}
	}
	if op == opUnion {
		return false, 0
	}

	a.openFinders()
	from.each(func(m []byte, _ float64) bool {
		work += int64(len(keys))
		if a.othersAgree(from, m, op == opInter) {
			limit--
		}
		return limit > 0 && work < mostWork
	})
	return limit == 0, work
}

// othersAgree reports whether all sources except one have a member, or with !have all lack it.
func (a *algebra) othersAgree(except *source, m []byte, have bool) bool {
	for i := range a.sources {
		if s := &a.sources[i]; s != except {
			if _, has := s.score(m); has != have {
				return false
			}
		}
	}
	return true
}
