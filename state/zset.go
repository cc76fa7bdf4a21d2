package state

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/log/effect"
)

// A packed sorted set is a run of elements, ordered by score and then by member. Each is a packed
// score (appendPackedScore) and a member. A large sorted set has its elements in two trees. The key
// in names is the hash of the member. The key in scores is the score as a word that keeps the order
// (scoreKey), and elements with equal scores are ordered by member.
//
//	head    = elements, root of names, root of scores, bytes of elements and nodes
//	element = score (8, IEEE 754), length of the member as uvarint, bytes of the member
const (
	zsetCount = iota
	zsetNames
	zsetScores
	zsetBytes
	zsetHeadWords
)

var zsetOps = kindOps{
	headWords: zsetHeadWords,
	trees:     []valueTree{{root: zsetNames, relink: relinkScored}, {root: zsetScores, secondary: true}},
	names:     zsetNames,
	len:       func(v value) int { z := zsetValue(v); return z.Len() },
	digest:    digestZSet,
	rebuild:   rebuildZSet,
	blocks:    zsetBlocks,
	bytes:     func(v value) int { return int(v.words(zsetHeadWords)[zsetBytes]) },
	drain:     drainZSet,
	encoding: func(_ value, hint byte) string {
		if hint&hintLarge != 0 {
			return "skiplist"
		}
		return "listpack"
	},
}

// ZSet reads a sorted set. Ranks begin at 0 and follow the order of score and member. Everything it
// returns aliases the keyspace: it is read-only and valid until the next Fold.
type ZSet struct {
	v      value
	names  tree // trees of a large sorted set
	scores tree
	seed   uint64

	lastPlace *lastPlace // where to record the places of members; nil in a view
}

// ZSet returns the elements of a sorted set. REQUIRES: e.Type() == TypeZSet.
func (ks *Keyspace) ZSet(e Entry) (z ZSet) {
	z.v.load(e.a, e.ref)
	z.openTrees()
	z.seed, z.lastPlace = ks.seed, &ks.lastPlace
	return z
}

func zsetValue(v value) ZSet {
	z := ZSet{v: v}
	z.openTrees()
	return z
}

// openTrees finds the trees of z.v, if the value is large.
func (z *ZSet) openTrees() {
	if v := &z.v; v.head != 0 {
		w := v.words(zsetHeadWords)
		z.names = tree{a: v.a, keyed: true, root: arena.Ref(w[zsetNames])}
		z.scores = tree{a: v.a, keyed: true, root: arena.Ref(w[zsetScores])}
	}
}

// Len returns the number of elements.
func (z *ZSet) Len() int {
	if z.v.head != 0 {
		return int(z.v.words(zsetHeadWords)[zsetCount])
	}
	n := 0
	for at := 0; at < len(z.v.flat); n++ {
		_, at = memberSpan(z.v.flat, at)
	}
	return n
}

// Score returns the score of a member.
func (z *ZSet) Score(m []byte) (score float64, ok bool) {
	if z.v.head != 0 {
		r, ok := z.lastPlace.seekNamed(&z.names, hashedKey(z.seed, m), m, memberAt)
		if !ok {
			return 0, false
		}
		return scoreAt(z.v.a, r), true
	}
	_, _, score, ok = findScored(z.v.flat, m)
	return score, ok
}

// Rank returns the rank and the score of a member.
func (z *ZSet) Rank(m []byte) (rank int, score float64, ok bool) {
	if z.v.head != 0 {
		if score, ok = z.Score(m); !ok {
			return 0, 0, false
		}
		c := treeCursor{t: &z.scores}
		c.seekScored(score, m)
		return int(c.rank()), score, true
	}
	for b := z.v.flat; len(b) > 0; rank++ {
		var have []byte
		if score, have, b = cutScored(b); equalNames(have, m) {
			return rank, score, true
		}
	}
	return 0, 0, false
}

// seekElement moves a cursor in a tree of scores before an element of that tree, whose member is m.
func (c *treeCursor) seekElement(element arena.Ref, m []byte) {
	key := scoreKey(scoreAt(c.t.a, element))
	c.seekItem(element, key, func(r arena.Ref) int { return bytes.Compare(memberAt(c.t.a, r), m) })
}

// seekScored moves a cursor in a tree of scores before the first element that is at or after the
// given score and member.
func (c *treeCursor) seekScored(score float64, m []byte) {
	c.seek(scoreKey(score), func(r arena.Ref) int { return bytes.Compare(memberAt(c.t.a, r), m) })
}

// RankOfScore returns how many elements have a lower score. With above, it counts equal scores too.
func (z *ZSet) RankOfScore(score float64, above bool) (rank int) {
	if z.v.head == 0 {
		for b := z.v.flat; len(b) > 0; rank++ {
			var s float64
			if s, _, b = cutScored(b); s > score || s == score && !above {
				break
			}
		}
		return rank
	}
	key := scoreKey(score)
	if above {
		key++
	}
	c := treeCursor{t: &z.scores}
	c.seek(key, func(arena.Ref) int { return 0 })
	return int(c.rank())
}

// RankOfMember returns how many elements have a lesser member. With above, it counts an equal
// member too. The result is meaningful only if all elements have the same score.
func (z *ZSet) RankOfMember(m []byte, above bool) (rank int) {
	if z.v.head == 0 {
		for b := z.v.flat; len(b) > 0; rank++ {
			var have []byte
			_, have, b = cutScored(b)
			if c := bytes.Compare(have, m); c > 0 || c == 0 && !above {
				break
			}
		}
		return rank
	}
	c := treeCursor{t: &z.scores}
	c.seek(z.scores.firstKey(), func(r arena.Ref) int {
		if c := bytes.Compare(memberAt(z.v.a, r), m); c != 0 || !above {
			return c
		}
		return -1
	})
	return int(c.rank())
}

// scoreAt returns the score in an element's block.
func scoreAt(a *arena.Arena, r arena.Ref) float64 {
	return math.Float64frombits(le.Uint64(a.Tail(r)))
}

// memberAt returns the member in an element's block.
func memberAt(a *arena.Arena, r arena.Ref) []byte {
	b := a.Tail(r)
	if n := int(b[8]); n < 0x80 {
		return b[9 : 9+n : 9+n]
	}
	n, w := uvarint(b[8:])
	return a.Bytes(r, 8+w+n)[8+w:]
}

// scoreKey maps scores to words with the same order. Both zeros get the same word.
func scoreKey(f float64) uint64 {
	b := math.Float64bits(f)
	switch {
	case b == 1<<63:
		return 1 << 63
	case b>>63 != 0:
		return ^b
	}
	return b | 1<<63
}

// scoreOf is the inverse of scoreKey. It returns a positive zero for both zeros: only the element's
// block knows the sign.
func scoreOf(key uint64) float64 {
	if key>>63 != 0 {
		return math.Float64frombits(key &^ (1 << 63))
	}
	return math.Float64frombits(^key)
}

// An integer score between -2^48 and 2^48 (but not -0) is packed as a uvarint of twice its zigzag
// form. Any other score is a byte 1 and 8 bytes of IEEE 754.
const packedScoreBits = 48

func appendPackedScore(dst []byte, f float64) []byte {
	if n := int64(f); float64(n) == f && n > -(1<<packedScoreBits) && n < 1<<packedScoreBits &&
		(n != 0 || !math.Signbit(f)) {
		return binary.AppendUvarint(dst, uint64(n<<1^n>>63)<<1)
	}
	return le.AppendUint64(append(dst, 1), math.Float64bits(f))
}

func cutScore(b []byte) (f float64, rest []byte) {
	if b[0]&1 != 0 {
		return math.Float64frombits(le.Uint64(b[1:])), b[9:]
	}
	u, w := uint64(b[0]), 1
	if u >= 0x80 {
		u, w = binary.Uvarint(b)
	}
	u >>= 1
	return float64(int64(u>>1) ^ -int64(u&1)), b[w:]
}

// cutScored returns the first element of a packed sorted set, and the rest.
func cutScored(b []byte) (score float64, m, rest []byte) {
	score, b = cutScore(b)
	m, rest = cutString(b)
	return score, m, rest
}

// memberSpan returns where the member of the element at flat[at:] begins and ends. The element ends
// there too. memberSpan does not decode the score.
func memberSpan(flat []byte, at int) (from, end int) {
	if flat[at]&1 != 0 {
		at += 8
	} else {
		for flat[at] >= 0x80 {
			at++
		}
	}
	n := int(flat[at+1])
	if n >= 0x80 { // no member is longer than maxInline
		at++
		n += int(flat[at+1])<<7 - 0x80
	}
	return at + 2, at + 2 + n
}

// AppendScore appends a score as effects spell it. The text is parsed to exactly the same number.
// AppendScore may overwrite up to six bytes of dst's capacity after the text.
func AppendScore(dst []byte, f float64) []byte {
	switch {
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case f == math.Trunc(f) && math.Abs(f) < 1<<62 && (f != 0 || !math.Signbit(f)):
		return decimal.AppendInt(dst, int64(f))
	}
	return strconv.AppendFloat(dst, f, 'g', -1, 64)
}

// parseScore parses a score of an effect. It refuses NaN.
func parseScore(b []byte) (float64, bool) {
	if f, ok := decimal.Short(b); ok {
		return f, true
	}
	f, err := strconv.ParseFloat(arena.String(b), 64)
	return f, err == nil && f == f
}

func digestZSet(v value) (lo, hi uint64) {
	z := zsetValue(v)
	var buf []byte
	c := z.At(0)
	for {
		score, m, ok := c.Next()
		if !ok {
			return lo, hi
		}
		buf = longcopy.Append(le.AppendUint64(buf[:0], math.Float64bits(score)), m)
		h := xxh3.Hash128Seed(buf, valueSeed)
		lo += h.Lo
		hi += h.Hi
	}
}

func rebuildZSet(v value, key []byte, emit func(*effect.Effect) bool) bool {
	const chunk, most = 4096, 32
	z := zsetValue(v)
	p := pieces{op: effect.ZAdd, key: key, total: z.Len(), emit: emit}
	var text []byte
	c := z.At(0)
	for {
		score, m, ok := c.Next()
		if !ok {
			return p.flush()
		}

		// The texts must not change until the whole sorted set is rebuilt (see pieces.add). So a
		// full buffer is replaced and not moved.
		if cap(text)-len(text) < most {
			text = make([]byte, 0, min(chunk, most*p.total))
		}
		start := len(text)
		text = AppendScore(text, score)
		if !p.add(text[start:len(text):len(text)], m) {
			return false
		}
	}
}

func zsetBlocks(v value, f func(arena.Ref)) {
	z := zsetValue(v)
	z.names.nodes(f)
	z.scores.nodes(f)
	z.names.each(func(r arena.Ref, _, _ uint64) bool { f(r); return true })
}

func drainZSet(ks *Keyspace, w []uint64) (more bool) {
	at, free := zsetScores, func(arena.Ref) {} // the tree names has the same elements and frees them
	if w[at] == 0 {
		at, free = zsetNames, ks.freeValue
	}
	t := tree{a: ks.a, keyed: true, root: arena.Ref(w[at]), bytes: &ks.bytes}
	more = t.drain(free)
	w[at] = uint64(t.root)
	return more || at == zsetScores
}

func putScore(b []byte, f float64) { le.PutUint64(b, math.Float64bits(f)) }
