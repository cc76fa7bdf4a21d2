package undo

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo/rules"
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
	leg     uint64           // counts the legs of the run
	pattern *history.Pattern // nil: any command

	from     log.Cursor
	matching frameSet
	spans    []transactionSpan // in the order of their frames

	names    keySet        // the keys that matching frames name, in any database
	few      [][]byte      // the same keys, if they are at most mostNamed
	cover    history.Cover // of the same keys
	named    map[int]bool  // the databases of these keys
	flushed  map[int]bool  // the databases whose keys are all concerned; may have history.AllDatabases
	swapped  bool          // a SWAPDB moves keys between databases, so no database can be left out
	anything bool          // a frame may be needed, so from stays where it is

	cutsDatabases bool // the request covers only one database of a FLUSHALL or SWAPDB

	share     share    // of the group that is being read
	lastTxn   uint64   // the id of the last group over several shards
	divided   []*share // of groups over several shards, for joinShares
	cutGroups int64    // the groups of which only some changes match

	found wholeGroups  // with WHOLE: the groups that have matching frames
	only  *wholeGroups // if not nil, no other group matches

	inherits bool      // the replay follows keys of an earlier leg too
	planned  *searched // by the dry run before this undo; may be nil
	searched searched
	pause    func() error // lets passes.search join the divided groups; nil if that can wait
	short    error        // says that the selection has run short of memory

	uncounted bool // writers lacks some frames that were skipped
	writers   writers
	sender    history.Sender // of the frame that is being read
	conn      *connection    // of that sender
}

func newSelection(r *run, shard int, l *leg) *selection {
	s := &selection{
		run: r, req: r.req, shard: shard, leg: r.legs, from: l.from[shard],
		named: map[int]bool{}, flushed: map[int]bool{}, writers: writers{},
	}
	s.req.slots = l.slots
	if s.req.Command != nil {
		s.pattern = new(s.req.pattern())
	}

	// Inherited keys need all frames of the leg, and a rewound replay those since its start.
	s.inherits = len(l.inherited) > 0
	s.anything = s.inherits || l.start != nil
	if l.start != nil && l.start[shard].Less(s.from) {
		s.from = l.start[shard]
	}
	return s
}

// release frees the names of the keys. A replay needs them only up to the last matching frame.
func (s *selection) release() { s.names.release() }

// read selects from the frames between two cursors. REQUIRES: s.from is not after from.
func (s *selection) read(src *source, from, to log.Cursor) error {
	if !from.Less(to) {
		return nil
	}
	s.searched = searched{from: from, to: to}
	amounts := s.pattern.Amounts(s.shard, src.live, src.archived)
	defer amounts.Release()

	var e effect.Effect
	var count, origin uint64 // the frames that were read; the number of the frame at s.from
	continues := false       // the last group has ended with a FLUSHALL, and its transaction has not
	visit := func(f *log.Frame, n uint64) error {
		count++
		if count%progressStep == 0 {
			if err := s.step(); err != nil {
				return err
			}
		}

		bundle, hasBundle := rules.BundleOf(f)
		begins := (f.GroupFirst && !(continues && f.Continued)) || count == 1
		if begins || (hasBundle && bundle != s.share.bundle) {
			if err := s.endShare(); err != nil {
				return err
			}
			if begins && !s.anything { // the replay begins with the first group that may match
				s.from, origin = f.Cursor, n
				s.swapped = false
			}
			s.beginShare(f, n-origin, bundle)
		}
		continues, s.swapped = f.Continues, s.swapped || f.Op == effect.SwapDB
		if f.Cursor.Less(from) {
			return nil
		}
		otherAmount, err := amounts.Differs(f)
		if err == nil {
			err = s.frame(f, n-origin, &e, otherAmount)
		}
		if err != nil {
			return fmt.Errorf("frame %s: %w", f.Cursor, err)
		}
		return nil
	}

	// A rewound replay begins before the span. Nothing matches there, but a SWAPDB counts.
	before, err := src.scan(s.shard, s.from, from, &history.Query{Wants: history.WantsNoRow, Skipped: s.passed}, visit)
	if err == nil {
		q := &history.Query{Wants: s.wants, Skipped: s.skipped}
		_, err = src.scan(s.shard, from, to, q, func(f *log.Frame, n uint64) error { return visit(f, before+n) })
	}
	if err != nil {
		return fmt.Errorf("shard %d: %w", s.shard, err)
	}
	return s.endShare()
}

// frame notes frame number n if it may match. It uses the memory of e.
func (s *selection) frame(f *log.Frame, n uint64, e *effect.Effect, otherAmount bool) error {
	if f.Op.Keys() == effect.Keyless || !s.req.mayUndo(f) {
		return nil
	}
	if by := senderOf(f); s.conn == nil || by != s.sender {
		s.sender, s.conn = by, s.writers.of(&s.req, by)
	}
	s.conn.others++
	if s.req.Whole && !s.takesWith(f) {
		return s.countCovered(f, e)
	}
	if f.Single && !s.req.hasKey(f.Key) {
		s.share.cut = true
		return nil
	}
	if err := s.countCovered(f, e); err != nil || !s.conn.meant {
		return err
	}
	if otherAmount {
		s.share.cut = true
		return nil
	}
	if err := f.Effect(e); err != nil {
		return err
	}

	if needsNoShare(f) {
		if (s.pattern == nil || s.pattern.Match(f, e) == s.pattern.Parts()) && s.note(e) {
			s.matching.add(n)
			s.noteGroup(f.Cursor, 0)
			s.searched.add(f.Cursor)
			s.conn.addSelected(commandCount{f.Command, s.changesIn(e)}, 1)
		}
		return nil
	}
	s.addToShare(f, n, e)
	return nil
}

// needsNoShare reports whether a frame is selected by itself. Most groups are one frame with one
// key. And the keys in a group of a full copy have nothing to do with each other.
func needsNoShare(f *log.Frame) bool {
	return (f.Single && f.GroupFirst && f.GroupLast && f.Txn == 0 && !f.Continued) || f.Cause == log.ByCopy
}

// changesIn returns the number of an effect's keys. A flush or a swap counts once for all shards.
func (s *selection) changesIn(e *effect.Effect) (n int64) {
	if e.Op.Keys() == effect.NoKeys && s.shard == 0 {
		return 1
	}
	e.EachKey(func([]byte) { n++ })
	return n
}

// countCovered counts a frame for its sender, if the frame concerns the keys of the request.
func (s *selection) countCovered(f *log.Frame, e *effect.Effect) error {
	covered := s.req.hasDB(int(f.DB)) || f.Op == effect.FlushAll || f.Op == effect.SwapDB
	if covered && !f.Single {
		if err := f.Effect(e); err != nil {
			return err
		}
		covered = e.Restrict(s.req.hasKey)
	}
	if covered {
		s.conn.covered++
		s.conn.wrote = true
	}
	return nil
}

// addToShare adds frame number n, which has the effect e, to the share of its group.
func (s *selection) addToShare(f *log.Frame, n uint64, e *effect.Effect) {
	c, args := s.share.command(f), len(e.Args)
	if s.pattern != nil {
		clauses := s.pattern.Match(f, e)
		if clauses == 0 && f.Single {
			c.others = append(c.others, otherFrame{dbKey{f.DB, string(f.Key)}, n, f.Op})
			return
		}
		if clauses == 0 {
			s.share.cut = true
			return
		}
		c.clauses |= clauses
	}

	s.searched.add(f.Cursor)

	// note removes the keys from e that the request does not cover.
	covered := s.note(e)
	s.share.cut = s.share.cut || !covered || len(e.Args) < args
	if !covered {
		return
	}
	c.frames = append(c.frames, n)
	if s.req.DB != history.AllDatabases && e.Op.Keys() == effect.NoKeys && f.Command.String() != "FLUSHDB" {
		s.cutsDatabases = true
	}
	c.addEffect(e)
	s.passes.noteKeys(c, e)
	c.count = commandCount{f.Command, c.count.changes + s.changesIn(e)}
	c.conn = s.conn
	if s.pattern != nil {
		if c.keys == nil {
			c.keys = map[dbKey]bool{}
		}
		e.EachKey(func(key []byte) { c.keys[dbKey{e.DB, string(key)}] = true })
	}
}

// note records the keys of an effect that the request covers, and reports whether there are any.
func (s *selection) note(e *effect.Effect) (covered bool) {
	switch db := int(e.DB); {
	case e.Op == effect.FlushAll:
		s.flushed[s.req.DB], covered = true, true
	case e.Op == effect.SwapDB:
		a, b := swappedBy(e)
		if s.req.hasDB(a) || s.req.hasDB(b) {
			s.flushed[history.AllDatabases], covered = true, true
		}
	case !s.req.hasDB(db):
		// The other effects concern only their own database.
	case e.Op == effect.FlushDB:
		s.flushed[db], covered = true, true
	case e.Restrict(s.req.hasKey):
		covered = true
		e.EachKey(func(key []byte) {
			if s.passes.has(key) {
				s.named[db] = true
				s.name(key)
			}
		})
	}
	s.anything = s.anything || covered
	return covered
}

// nameBytes is about the memory of a key in a selection, beside its name.
const nameBytes = 48

// name records a key of a matching frame.
func (s *selection) name(key []byte) {
	s.cover.Add(key)
	if !s.names.add(key) {
		return
	}
	if len(s.few) <= mostNamed {
		s.few = append(s.few, bytes.Clone(key))
	}
	s.take(key, int64(len(key))+nameBytes)
}

// take reports the growth of the selection. An error ends the search at the next group.
func (s *selection) take(key []byte, bytes int64) {
	s.short = cmp.Or(s.short, s.claim.Take(key, bytes))
}

// hasKeys reports whether matching frames may concern keys of the present pass.
func (s *selection) hasKeys(src *source) bool {
	return len(s.matching) > 0 && len(s.named)+len(s.flushed) > 0 && s.passes.touches(s.shard, src.live)
}

// concerns reports whether a matching frame may concern a key.
func (s *selection) concerns(db int, key []byte) bool {
	switch {
	case !s.req.hasKey(key) || !s.passes.has(key):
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
