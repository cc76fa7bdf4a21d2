package feed

import (
	"time"
	"weak"

	"github.com/kevydb/kevy/internal/feed/search"
	"github.com/kevydb/kevy/log"
)

// indexAge is how long an index stays at least after its last use.
const indexAge = 2 * time.Minute

// indexOf returns the index of a directory. A rewind and a full copy replace the directory, and so
// the index.
func (f *Feed) indexOf(dir *log.Dir) *search.Index {
	for {
		old := f.index.Load()
		if old != nil && old.Dir() == dir {
			return old
		}
		x := search.NewIndex(dir)
		if dir != f.dir() {
			return x
		}
		if f.index.CompareAndSwap(old, x) {
			dropWhenUnused(weak.Make(f), weak.Make(x), 0)
			return x
		}
	}
}

// dropWhenUnused frees an index that nobody has used for indexAge. The timer must not keep a closed
// store in memory.
func dropWhenUnused(feed weak.Pointer[Feed], index weak.Pointer[search.Index], uses uint64) {
	time.AfterFunc(indexAge, func() {
		switch f, x := feed.Value(), index.Value(); {
		case f == nil || x == nil: // it is gone already
		case x.Stats().Uses == uses:
			f.index.CompareAndSwap(x, nil)
		default:
			x.AgeNames()
			dropWhenUnused(feed, index, x.Stats().Uses)
		}
	})
}

// Shrink calls search.Index.Shrink of the present index. A later index begins with its full size.
func (f *Feed) Shrink(small bool) {
	if x := f.index.Load(); x != nil {
		x.Shrink(small)
	}
}

// Searches returns the figures of the index for consumers that are behind.
func (f *Feed) Searches() (s search.Stats) {
	if x := f.index.Load(); x != nil {
		s = x.Stats()
	}
	return s
}

// wanted returns the frames that may concern the request, whatever its permissions are.
func (c *consumer) wanted() search.Filter {
	f := search.Filter{DB: c.filter.DB, Prefixes: c.filter.keys, FailOpen: !c.follows, NamesOnly: c.namesOnly}
	if c.filter.AllDBs {
		f.DB = search.AllDBs
	}
	return f
}

// hasPrefixes reports whether the request is for a part of the keys.
func (c *consumer) hasPrefixes() bool { return len(c.filter.keys[0]) > 0 }

// prefersMemory reports whether a request takes its frames from v. One with prefixes would walk
// through all that v has after its position, so beyond a point the index is cheaper.
func (c *consumer) prefersMemory(cmd command, v *recent) bool {
	cost, ok := cmd.cost(v)
	return ok && (cost <= callBudget || !c.hasPrefixes())
}

// skipByIndex moves a request to the ends of v if the index knows that nothing before them concerns
// it. It reads no file, so a poll needs no goroutine however much others have written.
func (c *Call) skipByIndex(v *recent) bool {
	x := c.f.index.Load()
	if x == nil || x.Dir() != v.dir || !c.hasPrefixes() || c.at.open != 0 {
		return false
	}
	if c.follows && len(c.at.shards) != len(v.shards) {
		return false
	}

	q := x.Query(c.wanted())
	for i := range c.at.shards {
		shard, at := c.firstShard+i, c.at.shards[i].next.Cursor
		l, end := v.dir.Log(shard), v.shards[shard].end
		if at.Generation != end.Generation || at.Offset > end.Offset || at.Offset < l.Base() {
			return false
		}
		if offset, _ := q.Skip(shard, at, end.Offset); offset < end.Offset {
			return false
		}
		if c.validIn != v.dir {
			if sum, known := c.f.sums.recall(l, at); !known || !c.command.fits(v.dir, i, sum) {
				return false
			}
		}
	}

	// The next poll may come on another connection of a pool, and its position is then checked.
	c.skipTo(v)
	c.dir, c.validIn = v.dir, v.dir
	if !v.noted.Swap(true) {
		for i := range v.shards {
			r := &v.shards[i]
			c.f.sums.note(v.dir.Log(i), r.end.Cursor, r.from(r.end.Offset).sum)
		}
		c.f.tailer.Load().expectPoll()
	}
	return true
}
