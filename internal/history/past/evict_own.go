package past

import (
	"bytes"
	"cmp"
	"context"
	"hash/maphash"
	"maps"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// This file finds out which of a job's own keys were evicted. The log has the job's writes and all
// evictions in their order, whichever client or pass has caused them.

// KeyName is a key with its database.
type KeyName struct {
	DB  int    `resp:"db" json:"db"`
	Key string `resp:"key" json:"key"`
}

// Compare orders names by database and key.
func (a KeyName) Compare(b KeyName) int { return cmp.Or(a.DB-b.DB, cmp.Compare(a.Key, b.Key)) }

// Own says which keys belong to a job.
type Own struct {
	// Wrote reports whether a frame with the cause "restore" is the job's.
	Wrote func(*log.Frame) bool
	// Covers reports whether a key is the job's even if the job does not write it. It may be nil.
	Covers func(db int, key []byte) bool
}

// NoteEvicted counts one of the job's keys that was evicted at a time before the job could write
// it. It ignores an eviction from before the job.
func (r *Room) NoteEvicted(db int, key []byte, ms int64) {
	if r.from != nil && ms >= r.fromMS {
		r.OwnEvicted++
		r.name(db, key)
	}
}

// name adds a key to FirstOwnEvicted, which stays short but is in order only after sortNames.
func (r *Room) name(db int, key []byte) {
	r.FirstOwnEvicted = append(r.FirstOwnEvicted, KeyName{db, string(key)})
	if r.mostNames >= 0 && len(r.FirstOwnEvicted)/2 > r.mostNames {
		r.sortNames()
	}
}

func (r *Room) sortNames() {
	slices.SortFunc(r.FirstOwnEvicted, KeyName.Compare)
	if r.mostNames >= 0 {
		r.FirstOwnEvicted = r.FirstOwnEvicted[:min(len(r.FirstOwnEvicted), r.mostNames)]
	}
}

// readEvictions counts and names the job's keys that were evicted.
func (r *Room) readEvictions(ctx context.Context, own Own) error {
	defer r.sortNames()
	e, to := r.past.Engine, r.tails()
	for shard := range to {
		if err := e.Flush(shard); err != nil {
			return err
		}
	}
	h, err := history.Live(ctx, e)
	if err != nil {
		return err
	}

	r.Evicted = 0
	for shard := range to {
		s := ownSearch{Own: own, room: r, seed: maphash.MakeSeed(), most: mostTracked}
		s.scan = func(visit func(*log.Frame)) error {
			_, err := h.Scan(shard, r.from[shard], to[shard], &history.Query{}, func(f *log.Frame, _ uint64) error {
				visit(f)
				return nil
			})
			return err
		}
		if err := s.run(); err != nil {
			return err
		}
	}
	return nil
}

// mostTracked is how many keys a search remembers at once, in about 5 MB.
const mostTracked = 200_000

// ownSearch reads the frames of one shard. If they have too many keys, it reads them several times,
// each time for a range of the keys' hashes.
type ownSearch struct {
	Own
	room *Room
	scan func(visit func(*log.Frame)) error
	seed maphash.Seed
	most int

	first, last uint64          // the range of hashes
	evicted     map[uint64]bool // false: the job has written the key, and it is still there
	evictions   int64           // of all keys
}

func (s *ownSearch) run() error {
	s.evicted = map[uint64]bool{}
	for s.last = math.MaxUint64; ; {
		clear(s.evicted)
		s.evictions = 0
		if err := s.scan(s.track); err != nil {
			return err
		}
		maps.DeleteFunc(s.evicted, func(_ uint64, evicted bool) bool { return !evicted })
		if len(s.evicted) > 0 {
			if err := s.scan(s.report); err != nil {
				return err
			}
		}
		if s.last == math.MaxUint64 || s.evictions == 0 {
			s.room.Evicted += s.evictions
			return nil
		}
		s.first, s.last = s.last+1, s.last+1+min(s.last-s.first, math.MaxUint64-s.last-1)
	}
}

func (s *ownSearch) hash(f *log.Frame) uint64 { return maphash.Bytes(s.seed, f.Key) + uint64(f.DB) }

// track follows a key of the range through one frame.
func (s *ownSearch) track(f *log.Frame) {
	if f.Cause == log.ByEviction {
		s.evictions++
	} else if f.Cause != log.ByRestore {
		return
	}
	hash := s.hash(f)
	if !f.Single || hash < s.first || hash > s.last {
		return
	}

	covered := s.Covers != nil && s.Covers(int(f.DB), f.Key)
	_, known := s.evicted[hash]
	switch {
	case f.Cause == log.ByEviction:
		if known || covered {
			s.evicted[hash] = true
		}
	case !s.Wrote(f):
		// Another restore runs at the same time.
	case covered || f.Op == effect.Del:
		delete(s.evicted, hash)
	default:
		s.evicted[hash] = false
	}

	for len(s.evicted) > s.most {
		s.last -= (s.last-s.first)/2 + 1
		maps.DeleteFunc(s.evicted, func(hash uint64, _ bool) bool { return hash > s.last })
	}
}

// report counts the key of a frame, if track has found it to be evicted.
func (s *ownSearch) report(f *log.Frame) {
	if f.Cause != log.ByEviction {
		return
	}
	if hash := s.hash(f); s.evicted[hash] {
		delete(s.evicted, hash)
		s.room.OwnEvicted++
		s.room.name(int(f.DB), f.Key)
	}
}

// own returns the keys of a restore. All selected keys count, because the restore promises their
// state at the point.
func (s *Selection) own() Own {
	named := map[string]bool{}
	for _, key := range s.Keys {
		named[string(key)] = true
	}
	covers := func(db int, key []byte) bool {
		if s.DB != history.AllDatabases && s.DB != db {
			return false
		}
		return named[string(key)] || (len(named) == 0 && bytes.HasPrefix(key, s.Prefix))
	}
	return Own{Covers: covers, Wrote: func(f *log.Frame) bool { return covers(int(f.DB), f.Key) }}
}
