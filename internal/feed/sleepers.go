package feed

import (
	"github.com/kevydb/kevy/internal/feed/search"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// sleepers are the requests that wait for frames. They are found by database and key, so a frame
// costs nothing for the requests of other keys.
type sleepers struct {
	followers search.Table[consumers]   // FEED.FOLLOW
	readers   []search.Table[consumers] // FEED.READ, by shard
	effect    effect.Effect             // memory to decode a frame
}

type consumers map[*consumer]struct{}

func (set consumers) each(fn func(*consumer)) {
	for c := range set {
		fn(c)
	}
}

func (s *sleepers) tableOf(c *consumer) *search.Table[consumers] {
	if c.follows {
		return &s.followers
	}
	return &s.readers[c.firstShard]
}

func (s *sleepers) add(c *consumer) {
	table, wanted := s.tableOf(c), c.wanted()
	for _, p := range wanted.Prefixes {
		set := table.Get(wanted.DB, p)
		if set == nil {
			set = consumers{}
			table.Add(wanted.DB, p, set)
		}
		set[c] = struct{}{}
	}
}

func (s *sleepers) remove(c *consumer) {
	table, wanted := s.tableOf(c), c.wanted()
	for _, p := range wanted.Prefixes {
		set := table.Get(wanted.DB, p)
		if delete(set, c); len(set) == 0 {
			table.Remove(wanted.DB, p)
		}
	}
}

// each calls fn with every request. fn may remove the request.
func (s *sleepers) each(fn func(*consumer)) {
	visit := func(set consumers) { set.each(fn) }
	s.followers.Each(search.AllDBs, visit)
	for i := range s.readers {
		s.readers[i].Each(search.AllDBs, visit)
	}
}

// candidates calls fn with the requests whose prefixes let a frame pass, perhaps several times. fn
// may remove the request.
func (s *sleepers) candidates(shard int, f *log.Frame, fn func(*consumer)) {
	db, visit := int(f.DB), func(set consumers) { set.each(fn) }
	switch named := search.EachKey(f, &s.effect, func(key []byte) { s.followers.Match(db, key, visit) }); {
	case f.Single:
		s.readers[shard].Match(db, f.Key, visit)
	case named: // FEED.READ delivers an MSET whatever its keys are
		s.readers[shard].Each(db, visit)
	default:
		s.readers[shard].Each(search.AllDBs, visit)
		s.followers.Each(search.AllDBs, visit)
	}
}
