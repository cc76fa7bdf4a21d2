package search

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/log"
)

// The limits of an index.
const (
	termsBytes    = 6 << 20
	pagesBytes    = 8 << 20
	mostBookmarks = 8 << 10 // in each of two generations

	termCost = 128 // besides its prefix
	// longestTerm bounds the look-ups for a key. A longer prefix gets the list of its beginning.
	longestTerm = 96
	// maxTerms is how many prefixes a query may have. With more it would push all others out.
	maxTerms = 4096
)

// Index has the posting lists of one directory. It is safe for concurrent use.
type Index struct {
	dir *log.Dir

	// One reader at a time searches a shard, so that the others can use what it finds.
	searching []sync.Mutex
	queries   atomic.Int64 // between Query.Join and Query.Leave
	decoded   atomic.Uint64
	names     names
	small     atomic.Bool // see Shrink

	mu    sync.Mutex
	clock uint64 // counts uses, for dropping what was used least recently

	terms     Table[*term]
	termBytes int
	newest    termID

	pages     map[pageID]*page
	pageBytes int

	bookmarks, oldBookmarks map[bookmark]uint64
}

// termID numbers the terms in the order of their arrival.
type termID uint64

// Two lists belong to no prefix.
const (
	keyless     termID = iota // frames that concern everybody
	severalKeys               // FEED.READ delivers these whatever their keys are
)

// term is a prefix in a database, or in AllDBs.
type term struct {
	id      termID
	db      int
	prefix  []byte
	used    uint64
	dropped bool // its matches are no longer recorded
}

// NewIndex returns an empty index.
func NewIndex(dir *log.Dir) *Index {
	return &Index{dir: dir, searching: make([]sync.Mutex, dir.Shards()), newest: severalKeys, pages: map[pageID]*page{}}
}

// Dir returns the directory of the index.
func (x *Index) Dir() *log.Dir { return x.dir }

// Shrink makes the index keep a quarter of its usual lists and names, or all of them again.
// Consumers that are behind then search more of the log by themselves.
func (x *Index) Shrink(small bool) {
	if x.small.Swap(small) || !small {
		return
	}
	x.AgeNames()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.dropPages()
}

// room returns how much of a limit applies at present.
func (x *Index) room(usual int) int {
	if x.small.Load() {
		return usual / 4
	}
	return usual
}

// Stats are the figures of an index.
type Stats struct {
	Uses    uint64
	Decoded uint64 // frames, by all readers
	Bytes   int    // of prefixes, lists and names
}

// Stats returns the present figures.
func (x *Index) Stats() Stats {
	x.mu.Lock()
	defer x.mu.Unlock()
	return Stats{x.clock, x.decoded.Load(), x.termBytes + x.pageBytes + int(x.names.bytes.Load())}
}

// term returns the term of a prefix, and adds it if it is new. REQUIRES: mu held.
func (x *Index) term(db int, prefix []byte) *term {
	prefix = prefix[:min(len(prefix), longestTerm)]
	t := x.terms.Get(db, prefix)
	if t == nil {
		if x.termBytes > termsBytes {
			x.dropTerms()
		}
		x.newest++
		t = &term{id: x.newest, db: db, prefix: bytes.Clone(prefix)}
		x.terms.Add(db, prefix, t)
		x.termBytes += t.bytes()
	}
	x.clock++
	t.used = x.clock
	return t
}

func (t *term) bytes() int { return termCost + 2*len(t.prefix) }

// dropTerms drops the least recently used quarter of the terms. Their lists go with their pages.
// REQUIRES: mu held.
func (x *Index) dropTerms() {
	var all []*term
	x.terms.Each(AllDBs, func(t *term) { all = append(all, t) })
	slices.SortFunc(all, func(a, b *term) int { return cmp.Compare(a.used, b.used) })
	for _, t := range all[:len(all)/4] {
		t.dropped = true
		x.terms.Remove(t.db, t.prefix)
		x.termBytes -= t.bytes()
	}
}

// dropPages drops the least recently used pages, until a quarter of their room is free. REQUIRES:
// mu held.
func (x *Index) dropPages() {
	byUse := func(a, b pageID) int { return cmp.Compare(x.pages[a].used, x.pages[b].used) }
	for _, id := range slices.SortedFunc(maps.Keys(x.pages), byUse) {
		if x.pageBytes <= x.room(pagesBytes)*3/4 {
			break
		}
		x.pageBytes -= x.pages[id].bytes
		delete(x.pages, id)
	}
}

// bookmark names the search of one filter from one cursor on.
type bookmark struct {
	filter [16]byte
	shard  int
	from   log.Cursor
}

// resume notes that a search has found nothing before an offset. It returns how far any such search
// has come.
func (x *Index) resume(b bookmark, offset uint64) uint64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	offset = max(offset, x.bookmarks[b], x.oldBookmarks[b])
	if x.bookmarks == nil || len(x.bookmarks) == mostBookmarks {
		x.oldBookmarks, x.bookmarks = x.bookmarks, map[bookmark]uint64{}
	}
	x.bookmarks[b] = offset
	return offset
}
