package state

import (
	"bytes"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/arena"
	"github.com/kevydb/kevy/log/effect"
)

// foldZAdd folds ZADD key score member..., which sets the members' scores. If the new score equals
// the present one, nothing changes. So 0 does not replace -0.
func (ks *Keyspace) foldZAdd(e *effect.Effect) (c Change, err error) {
	key, pairs := e.Args[0], e.Args[1:]
	if len(pairs)%2 != 0 {
		return c, fail(e, "a score without a member")
	}
	for i := 0; i < len(pairs); i += 2 {
		if _, ok := parseScore(pairs[i]); !ok {
			return c, fail(e, "score")
		}
	}

	h, r, ok := ks.open(key, TypeZSet)
	if !ok {
		return c, fail(e, wrongType)
	}
	if r == 0 {
		c.Created = 1
	}

	// Keep the set packed if the result is small enough.
	if r == 0 || headOf(ks.a, r) == 0 {
		if flat, n, fits := ks.packScored(r, pairs); fits {
			r = ks.setFlat(h, r, key, TypeZSet, flat)
			ks.hintZSet(r, n, pairs)
			return c, nil
		}
		r = ks.enlargeZSet(h, r, key)
	}
	r = ks.addScored(h, r, pairs)
	ks.hintZSet(r, int(ks.a.Words(headOf(ks.a, r), zsetHeadWords)[zsetCount]), pairs)
	return c, nil
}

// hintZSet updates the hint for OBJECT ENCODING after pairs were added. n is the number of
// elements now.
func (ks *Keyspace) hintZSet(r arena.Ref, n int, pairs [][]byte) {
	if hintOf(ks.a.Tail(r))&hintLarge != 0 {
		return
	}
	large := n > ks.Limits.ZSetEntries
	for i := 1; i < len(pairs) && !large; i += 2 {
		large = len(pairs[i]) > ks.Limits.ZSetValue
	}
	if large {
		ks.setHint(r, hintLarge)
	}
}

// packScored returns the packed content of record r after setting the scores in pairs, and the
// number of elements. fits is false if the result would be too large to be packed. flat lies in
// ks.scratch.
func (ks *Keyspace) packScored(r arena.Ref, pairs [][]byte) (flat []byte, n int, fits bool) {
	if len(pairs) > 2*maxPacked {
		return nil, 0, false
	}
	flat = ks.scratch[:0]
	defer func() { ks.scratch = flat[:0] }()
	var names *nameFilter
	if len(pairs)/2 >= manyElements {
		names = new(nameFilter)
	}

	// No element comes after top, so a greater one is appended without a search.
	topScore, top := math.Inf(-1), []byte(nil)
	if r != 0 {
		old, last := valueOf(ks.a, r), 0
		for at := 0; at < len(old); n++ {
			from, end := memberSpan(old, at)
			names.add(old[from:end])
			last, at = at, end
		}
		flat = append(flat, old...)
		topScore, top, _ = cutScored(old[last:])
	}

	var buf [9]byte
	for i := 0; i < len(pairs); i += 2 {
		score, _ := parseScore(pairs[i])
		m := pairs[i+1]
		if !names.add(m) {
			if from, end, old, found := findScored(flat, m); found {
				if old == score {
					continue
				}
				flat = slices.Delete(flat, from, end)
				n--
			}
		}

		text := appendPackedScore(buf[:0], score)
		size := len(text) + stringSize(len(m))
		if n == maxPacked || len(flat)+size > maxInline {
			return flat, n, false
		}

		at := len(flat)
		if score > topScore || score == topScore && bytes.Compare(m, top) > 0 {
			topScore, top = score, m
		} else {
			at = placeScored(flat, score, m)
		}
		flat = slices.Grow(flat, size)[:len(flat)+size]
		copy(flat[at+size:], flat[at:len(flat)-size])
		appendString(append(flat[:at], text...), m)
		n++
	}
	return flat, n, true
}

// findScored finds a member in a packed sorted set. Its element is flat[from:end].
func findScored(flat, m []byte) (from, end int, score float64, found bool) {
	for ; from < len(flat); from = end {
		var member int
		if member, end = memberSpan(flat, from); equalNames(flat[member:end], m) {
			score, _ = cutScore(flat[from:])
			return from, end, score, true
		}
	}
	return 0, 0, 0, false
}

// placeScored returns where a new element would be inserted. REQUIRES: the member is not in flat.
func placeScored(flat []byte, score float64, m []byte) int {
	for b := flat; len(b) > 0; {
		s, have, rest := cutScored(b)
		if s > score || s == score && bytes.Compare(have, m) > 0 {
			return len(flat) - len(b)
		}
		b = rest
	}
	return len(flat)
}

// enlargeZSet converts the packed sorted set of record r to a large one, and returns its record. If
// r is 0, it creates an empty one.
func (ks *Keyspace) enlargeZSet(h uint64, r arena.Ref, key []byte) arena.Ref {
	var old []byte
	if r != 0 {
		old = bytes.Clone(valueOf(ks.a, r))
	}
	head, w := ks.newHead(TypeZSet)
	z := ks.zsetWriter(w)
	for len(old) > 0 {
		var score float64
		var m []byte
		score, m, old = cutScored(old)
		z.set(m, score)
	}
	z.close()
	return ks.setHead(h, r, key, TypeZSet, head)
}

// zsetWriter changes a large sorted set. The caller must call close to update the head's words w.
type zsetWriter struct {
	ks            *Keyspace
	w             []uint64
	names, scores tree
	last          treeEnd // of scores
	before        int64   // bytes of the keyspace before the first change
}

func (ks *Keyspace) zsetWriter(w []uint64) zsetWriter {
	t := tree{a: ks.a, keyed: true, bytes: &ks.bytes}
	z := zsetWriter{ks: ks, w: w, names: t, scores: t, before: ks.bytes}
	z.names.hashed = true
	z.names.root, z.scores.root = arena.Ref(w[zsetNames]), arena.Ref(w[zsetScores])
	return z
}

func (z *zsetWriter) close() {
	z.w[zsetNames], z.w[zsetScores] = uint64(z.names.root), uint64(z.scores.root)
	z.w[zsetBytes] += uint64(z.ks.bytes - z.before)
}

// newElement returns a new block with an element.
func (z *zsetWriter) newElement(score float64, m []byte) arena.Ref {
	n := 8 + stringSize(len(m))
	r := z.ks.newValue(n)
	b := z.ks.a.Bytes(r, n)
	putScore(b, score)
	appendString(b[8:8], m)
	return r
}

// set sets the score of a member, which may be new.
func (z *zsetWriter) set(m []byte, score float64) {
	h := hashedKey(z.ks.seed, m)
	c := treeCursor{t: &z.names}
	r := z.ks.lastPlace.met.find(&z.names, h, m, memberAt)
	if r == 0 || z.ks.a.Shared(r) { // only a change of the tree of names needs the cursor
		r = z.ks.seekNamed(&c, h, m, memberAt)
	}
	if r == 0 {
		r = z.newElement(score, m)
		c.insert(r, 1, h)
		z.place(r, score, m)
		z.w[zsetCount]++
		return
	}

	if scoreAt(z.ks.a, r) == score {
		return
	}

	// The score is part of the key in scores, so the element moves there.
	oc := treeCursor{t: &z.scores}
	oc.seekElement(r, m)
	if z.ks.a.Shared(r) {
		fresh := z.newElement(score, m)
		c.replace(fresh, 1, h)
		z.ks.freeValue(r) // deferred, because the block is shared
		r = fresh
	} else {
		putScore(z.ks.a.Bytes(r, 8), score)
	}
	oc.move(r, scoreKey(score), func(have arena.Ref) int { return bytes.Compare(memberAt(z.ks.a, have), m) })
}

// place adds an element to the tree of scores.
func (z *zsetWriter) place(r arena.Ref, score float64, m []byte) {
	key := scoreKey(score)
	c := treeCursor{t: &z.scores}
	if !z.last.seek(&c, key) {
		c.seekScored(score, m)
	}
	c.insert(r, 1, key)
}

// remove removes a member. It is no error if the member does not exist.
func (z *zsetWriter) remove(m []byte) {
	c := treeCursor{t: &z.names}
	r := z.ks.seekNamed(&c, hashedKey(z.ks.seed, m), m, memberAt)
	if r == 0 {
		return
	}
	oc := treeCursor{t: &z.scores}
	oc.seekElement(r, m)
	oc.remove()
	c.remove()
	z.ks.freeValue(r)
	z.w[zsetCount]--
}

// addScored sets the scores of members of a large sorted set, and returns its record.
func (ks *Keyspace) addScored(h uint64, r arena.Ref, pairs [][]byte) arena.Ref {
	r, w := ks.headForWrite(h, r, TypeZSet)
	z := ks.zsetWriter(w)
	z.last = ks.treeEnd(len(pairs) / 2)
	for i := 0; i < len(pairs); i += 2 {
		score, _ := parseScore(pairs[i])
		z.set(pairs[i+1], score)
	}
	z.close()
	return r
}

func (ks *Keyspace) foldZRem(e *effect.Effect) (c Change, err error) {
	key, members := e.Args[0], e.Args[1:]
	h, r, ok := ks.open(key, TypeZSet)
	if !ok {
		return c, fail(e, wrongType)
	}
	if r == 0 {
		return c, nil
	}
	if v := valueAt(ks.a, r); v.head == 0 {
		flat := append(ks.scratch[:0], v.flat...)
		for _, m := range members {
			if from, end, _, found := findScored(flat, m); found {
				flat = slices.Delete(flat, from, end)
			}
		}
		ks.scratch = flat[:0]
		if len(flat) != len(v.flat) && ks.setFlat(h, r, key, TypeZSet, flat) == 0 {
			c.Removed = 1
		}
		return c, nil
	}

	r, w := ks.headForWrite(h, r, TypeZSet)
	z := ks.zsetWriter(w)
	for _, m := range members {
		z.remove(m)
	}
	z.close()
	if w[zsetCount] == 0 {
		ks.drop(h, r)
		c.Removed = 1
	}
	return c, nil
}
