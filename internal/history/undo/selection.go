package undo

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// selection has the matching frames of one shard, and the keys that they concern. Frames are
// numbered from the cursor from on.
type selection struct {
	*run
	req     Request // that of the run, for the slots of a leg
	shard   int
	command *history.Pattern // nil: any command

	from     log.Cursor
	matching frameSet

	names    keySet       // the keys that matching frames name, in any database
	few      [][]byte     // the same keys, if they are at most history.ManyKeys
	named    map[int]bool // the databases of these keys
	flushed  map[int]bool // the databases whose keys are all concerned; may have history.AllDatabases
	swapped  bool         // a SWAPDB moves keys between databases, so no database can be left out
	group    group        // the group that is being read
	divided  []group      // groups over several shards whose parts joinGroups has to add up
	anything bool         // a frame may match, so from stays where it is
}

// group has the frames of one group, as far as they can be part of the request's command.
type group struct {
	txn    uint64
	parts  uint     // as in history.Pattern.Match
	frames []uint64 // those that match
	others []keyedFrame
	keys   map[dbKey]bool // of the frames that match
}

type dbKey struct {
	db  uint16
	key string
}

type keyedFrame struct {
	dbKey
	n uint64
}

func newSelection(r *run, shard int, l *leg) *selection {
	s := &selection{run: r, req: r.req, shard: shard, named: map[int]bool{}, flushed: map[int]bool{}}
	if s.req.slots = l.slots; s.req.Command != nil {
		s.command = new(s.req.pattern())
	}

	// Inherited claims need all frames of the leg.
	s.from, s.anything = l.from[shard], len(l.inherited) > 0
	return s
}

// release frees the names of the keys. A replay needs them only up to the last matching frame.
func (s *selection) release() { s.names.release() }

// read selects from the frames between two cursors.
func (s *selection) read(src *source, from, to log.Cursor) error {
	if !from.Less(to) {
		return nil
	}
	r, err := src.newReader(s.shard, from, log.ReaderOptions{Limit: log.LimitEnd, End: to, Follow: true})
	if err != nil {
		return fmt.Errorf("shard %d: %w", s.shard, err)
	}
	defer r.Close()

	var e effect.Effect
	for n, count := uint64(0), 1; ; n, count = n+1, count+1 {
		f, err := r.Next()
		if errors.Is(err, io.EOF) {
			s.endGroup()
			return nil
		}
		if err == nil && count%progressStep == 0 {
			err = s.step()
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", s.shard, err)
		}

		// The replay begins with the first group that may match.
		if f.GroupFirst || count == 1 {
			if s.endGroup(); !s.anything {
				s.from, n, s.swapped = f.Cursor, 0, false
			}
			s.group.txn = f.Txn
		}
		s.swapped = s.swapped || f.Op == effect.SwapDB
		if err := s.frame(f, n, &e); err != nil {
			return fmt.Errorf("shard %d: frame %s: %w", s.shard, f.Cursor, err)
		}
	}
}

// frame notes frame number n if it matches. It uses the memory of e.
func (s *selection) frame(f *log.Frame, n uint64, e *effect.Effect) error {
	if f.Op.Keys() == effect.Keyless || f.Single && !s.req.hasKey(f.Key) || !s.req.wrote(f) {
		return nil
	}
	if err := f.Effect(e); err != nil {
		return err
	}
	if s.command != nil {
		s.commandFrame(f, n, e)
	} else if s.note(e) {
		s.matching.add(n)
	}
	return nil
}

// commandFrame notes a frame that can be part of the request's command.
func (s *selection) commandFrame(f *log.Frame, n uint64, e *effect.Effect) {
	g, alone := &s.group, f.GroupFirst && f.GroupLast
	parts := s.command.Match(f, e)
	if parts == 0 {
		if f.Single && !alone {
			g.others = append(g.others, keyedFrame{dbKey{f.DB, string(f.Key)}, n})
		}
		return
	}

	g.parts |= parts
	if !s.note(e) {
		return
	}
	g.frames = append(g.frames, n)
	if !alone {
		if g.keys == nil {
			g.keys = map[dbKey]bool{}
		}
		e.EachKey(func(key []byte) { g.keys[dbKey{e.DB, string(key)}] = true })
	}
}

// endGroup decides about the group that has been read. A command such as RENAME logs several frames
// for a key, and its pattern knows only some of them. So all frames of the group on that key match.
func (s *selection) endGroup() {
	g := &s.group
	for _, other := range g.others {
		if g.keys[other.dbKey] {
			g.frames = append(g.frames, other.n)
		}
	}
	switch {
	case g.parts == 0:
	case g.txn != 0 && s.command.HasSeveralParts():
		s.divided = append(s.divided, group{txn: g.txn, parts: g.parts, frames: g.frames})
		g.frames = nil
	case g.parts == s.command.Parts():
		s.matching.add(g.frames...)
	}
	*g = group{frames: g.frames[:0], others: g.others[:0]}
}

// joinGroups selects the groups over several shards whose parts together are the command.
func joinGroups(selections []*selection) {
	parts := map[uint64]uint{}
	for _, s := range selections {
		for _, g := range s.divided {
			parts[g.txn] |= g.parts
		}
	}
	for _, s := range selections {
		for _, g := range s.divided {
			if parts[g.txn] == s.command.Parts() {
				s.matching.add(g.frames...)
			}
		}
		s.divided = nil
	}
}

// note records the keys of an effect that the request covers, and reports whether there are any.
func (s *selection) note(e *effect.Effect) (covered bool) {
	switch db := int(e.DB); {
	case e.Op == effect.FlushAll:
		s.flushed[s.req.DB], covered = true, true
	case e.Op == effect.SwapDB:
		a, b := swappedBy(e)
		if covered = s.req.hasDB(a) || s.req.hasDB(b); covered {
			s.flushed[history.AllDatabases] = true
		}
	case !s.req.hasDB(db):
	case e.Op == effect.FlushDB:
		s.flushed[db], covered = true, true
	case e.Restrict(s.req.hasKey):
		s.named[db], covered = true, true
		e.EachKey(func(key []byte) {
			if s.names.add(key) && len(s.few) <= history.ManyKeys {
				s.few = append(s.few, bytes.Clone(key))
			}
		})
	}
	s.anything = s.anything || covered
	return covered
}

// concerns reports whether a matching frame may concern a key.
func (s *selection) concerns(db int, key []byte) bool {
	switch {
	case !s.req.hasKey(key):
		return false
	case s.swapped:
		return len(s.flushed) > 0 || s.names.has(key)
	}
	return s.flushed[history.AllDatabases] || s.flushed[db] || s.named[db] && s.names.has(key)
}

// frameSet is a set of frame numbers, with one bit for each. Its last word is not 0.
type frameSet []uint64

func (s *frameSet) add(frames ...uint64) {
	for _, n := range frames {
		for uint64(len(*s)) <= n/64 {
			*s = append(*s, 0)
		}
		(*s)[n/64] |= 1 << (n % 64)
	}
}

// from reports whether the set has frame n, and whether it has n or a later frame.
func (s frameSet) from(n uint64) (has, more bool) {
	if n/64 >= uint64(len(s)) {
		return false, false
	}
	rest := s[n/64] >> (n % 64)
	return rest&1 != 0, rest != 0 || n/64+1 < uint64(len(s))
}

// keySet is a set of key names outside the Go heap. The zero value is empty.
type keySet struct{ ks *state.Keyspace }

// add adds a key and reports whether it is new.
func (s *keySet) add(key []byte) bool {
	if s.ks == nil {
		s.ks = state.New(rand.Uint64())
		s.ks.BeginBulk() // the names need no order
	}
	change, _ := s.ks.Fold(&effect.Effect{Op: effect.Set, Args: [][]byte{key, nil}}) // a SET always folds
	return change.Created > 0
}

func (s *keySet) has(key []byte) (found bool) {
	if s.ks != nil {
		_, found = s.ks.Lookup(key)
	}
	return found
}

func (s *keySet) release() {
	if s.ks != nil {
		s.ks.Release()
		s.ks = nil
	}
}
