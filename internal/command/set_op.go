package command

import (
	"slices"
	"strconv"

	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// operands is memory for the sources of an operation on a few sets or sorted sets.
type operands struct {
	sets     [4]state.Set
	pointers [4]*state.Set
	sources  [4]source
}

// operandMemory returns the memory that all commands of c use for their operands.
func (c *Ctx) operandMemory() *operands {
	if c.operands == nil {
		c.operands = new(operands)
	}
	return c.operands
}

// loadSets returns the sets of keys. A missing key counts as an empty set. If a key has another
// type, loadSets replies WRONGTYPE and ok is false.
func loadSets(c *Ctx, keys [][]byte) (sets []*state.Set, missing, ok bool) {
	room := c.operandMemory()
	all, sets := slices.Grow(room.sets[:0], len(keys)), slices.Grow(room.pointers[:0], len(keys))
	for i, key := range keys {
		s, found, ok := lookupSet(c, key)
		if !ok {
			return nil, false, false
		}
		missing = missing || !found
		all = append(all, s)
		sets = append(sets, &all[i])
	}
	return sets, missing, true
}

// combineSets calls f with each member of the result of op, until f returns false. missing says
// that one of the keys does not exist.
func combineSets(op setOp, sets []*state.Set, missing bool, f func(m []byte) bool) {
	switch {
	case op == opUnion:
		state.Union(sets, f)
	case op == opDiff:
		state.Diff(sets[0], sets[1:], f)
	case !missing:
		state.Inter(sets, f)
	}
}

func planSInter(c *Ctx) { replyMembers(c, opInter) }
func planSUnion(c *Ctx) { replyMembers(c, opUnion) }
func planSDiff(c *Ctx)  { replyMembers(c, opDiff) }

func planSInterStore(c *Ctx) { storeMembers(c, opInter) }
func planSUnionStore(c *Ctx) { storeMembers(c, opUnion) }
func planSDiffStore(c *Ctx)  { storeMembers(c, opDiff) }

// replyMembers replies with the result of op. The number of members is known only at the end, so
// the header is written last and then moved to the front.
func replyMembers(c *Ctx, op setOp) {
	sets, missing, ok := loadSets(c, c.Args[1:])
	if !ok {
		return
	}
	n, start := 0, len(c.W.Buf)
	combineSets(op, sets, missing, func(m []byte) bool {
		c.W.Bulk(m)
		n++
		return true
	})
	body := len(c.W.Buf)
	c.W.Set(n)
	headerFirst(c.W, start, body)
}

// storeMembers plans to replace the destination by a set of the result, whatever type it had.
func storeMembers(c *Ctx, op setOp) {
	dst := c.Args[1]
	sets, missing, ok := loadSets(c, c.Args[2:])
	if !ok {
		return
	}
	most := sets[0].Len()
	for _, s := range sets[1:] {
		most = op.most(most, s.Len())
	}
	if c.defersWrite(most) {
		return
	}
	p := storePieces{c: c, key: dst, op: effect.SAdd, drop: true}
	combineSets(op, sets, missing, func(m []byte) bool { p.add(m); return true })
	p.finish()
}

// pieceMembers is the highest number of members in one effect.
const pieceMembers = 512

// storePieces plans effects of bounded size on a collection. It copies the members, because they
// may be in a buffer that is reused, or in a record that an earlier effect changes.
type storePieces struct {
	c     *Ctx
	key   []byte
	op    effect.Op
	drop  bool // replace the key: remove its old value first
	n     int  // members of the present effect
	size  int  // size of these members in bytes
	total int  // members of all effects
	keeper
}

// add adds a member. It begins a new effect if the present one is full.
func (p *storePieces) add(m []byte) {
	if p.n == pieceMembers || p.size > 1<<20 {
		p.end()
	}
	if p.n == 0 {
		if p.drop && p.total == 0 {
			dropKey(p.c, p.key)
		}
		p.c.spill()
		p.c.beginEffect()
		p.c.addArg(p.key)
		p.size = 0
	}
	p.c.addArg(p.copy(m))
	p.n++
	p.size += len(m)
	p.total++
}

// end plans the effect with the members that were added last.
func (p *storePieces) end() {
	if p.n > 0 {
		p.c.emitOpen(p.c.ShardOf(p.key), p.op)
		p.n = 0
	}
}

// finish ends a store and replies with the number of members. If there are none, it removes the
// key.
func (p *storePieces) finish() {
	p.end()
	if p.total == 0 {
		if _, there := p.c.Peek(p.key); there {
			p.c.Emit(effect.Del, p.key)
		}
	}
	p.c.W.Int(int64(p.total))
}

// keeper copies strings into memory that stays valid until the command ends.
type keeper struct{ chunk []byte }

func (k *keeper) copy(m []byte) []byte {
	if cap(k.chunk)-len(k.chunk) < len(m) {
		k.chunk = make([]byte, 0, max(len(m), min(2*cap(k.chunk), 1<<20), 256))
	}
	at := len(k.chunk)
	k.chunk = append(k.chunk, m...)
	return k.chunk[at:len(k.chunk):len(k.chunk)]
}

// dropKey plans the removal of a key's record, whether or not its deadline has passed.
func dropKey(c *Ctx, key []byte) {
	if _, _, there := c.find(key); there {
		if _, live := c.Peek(key); live {
			c.Emit(effect.Del, key)
			return
		}
		c.DropExpired(key)
	}
}

// writeScan replies with the members that a scan finds. scan must call write for each member, and
// return the next cursor.
func writeScan(c *Ctx, scan func(write func([]byte)) uint64) {
	n, start := 0, len(c.W.Buf)
	next := scan(func(m []byte) {
		c.W.Bulk(m)
		n++
	})
	endScan(c, start, n, next)
}

// endScan puts the header of a scan's reply before its n strings, which begin at start.
func endScan(c *Ctx, start, n int, next uint64) {
	body := len(c.W.Buf)
	var text [20]byte
	c.W.Array(2)
	c.W.Bulk(strconv.AppendUint(text[:0], next, 10))
	c.W.Array(n)
	headerFirst(c.W, start, body)
}
