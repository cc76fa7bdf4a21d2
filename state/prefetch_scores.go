package state

import "github.com/kevydb/kevy/internal/arena"

// ZADD, ZREM and ZRANK continue from an element to its place in the tree of scores, and ZADD also
// to the place of the new score. Each place waits for the two lowest levels of that tree.

// ScorePlace is a position in the tree of scores of a large sorted set. The zero value means that
// there is nothing to prefetch. A ScorePlace becomes invalid when the shard's lock is released.
type ScorePlace struct {
	node arena.Ref // above a leaf
	key  uint64
}

// leastPrefetchedLevel is the level that a tree's root must have for its scores to be prefetched. A
// smaller tree stays in the processor's cache.
const leastPrefetchedLevel = 2

// PrefetchScores takes a place that PrefetchElement has prefetched. It prefetches the nodes above
// the leaves for the element's score and for newScore, which may be nil.
func (ks *Keyspace) PrefetchScores(p Place, newScore []byte) (places [2]ScorePlace) {
	if p.scores == 0 || level(ks.a.Words(p.scores, nodeWords)) < leastPrefetchedLevel {
		return places
	}
	w := ks.a.Words(p.path.node, nodeWords)
	if at := p.path.search(w, leafStride, leafRef); at < entries(w) && w[leafRef+at]&hashedKeyBits == p.path.key {
		places[0] = ks.prefetchScore(p.scores, scoreAt(ks.a, refOf(w[leafRef+at])))
	}
	if newScore == nil {
		return places
	}
	if score, ok := parseScore(newScore); ok {
		places[1] = ks.prefetchScore(p.scores, score)
	}
	return places
}

func (ks *Keyspace) prefetchScore(root arena.Ref, score float64) ScorePlace {
	p := ScorePlace{root, scoreKey(score)}
	for above := level(ks.a.Words(root, nodeWords)); above > 1; above-- {
		p.node = p.child(ks.a)
	}
	ks.a.Prefetch(p.node, 0, nodeBytes)
	return p
}

// PrefetchScoreLeaf prefetches the leaf below a place that PrefetchScores has returned.
func (ks *Keyspace) PrefetchScoreLeaf(p ScorePlace) {
	if p.node != 0 {
		ks.a.Prefetch(p.child(ks.a), 0, nodeBytes)
	}
}

// child returns the last child of the node that begins before the key.
func (p ScorePlace) child(a *arena.Arena) arena.Ref {
	w := a.Words(p.node, nodeWords)
	return arena.Ref(w[1+max(firstAtLeast(w, innerStride, innerKey, p.key)-1, 0)*innerStride])
}
