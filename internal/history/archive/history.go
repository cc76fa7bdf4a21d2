package archive

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// history is the history of a directory up to a consistent point. An archive has several histories
// if a directory was replaced by an older copy, or if another directory was archived to the same
// place. Histories may share the objects of what they have in common.
type history struct {
	ID       int         `json:"id"`
	HashSeed uint64      `json:"hash_seed"`
	LastTxn  uint64      `json:"last_transaction"`
	BeganMS  int64       `json:"began_ms,omitempty"` // unix ms when the archive first had this history
	CutMS    int64       `json:"cut_ms"`             // unix ms: the archive has all frames up to this time
	Writer   string      `json:"writer,omitempty"`   // who wrote it last
	Shards   []shardPart `json:"shards"`
	Sets     []setPart   `json:"snapshots"` // oldest first
	// Pages have the sets and segments before those above. Begins is set exactly if there are pages.
	Pages     pageRefs      `json:"pages,omitempty"`
	Begins    *beginning    `json:"begins,omitempty"`
	Choices   []log.Lineage `json:"choices,omitempty"` // see line.choices; never changed in place
	Inherited *inheritance  `json:"inherited,omitempty"`
	// OwnedUntilMS is the unix ms until which replicas leave the history to Writer.
	OwnedUntilMS int64 `json:"owned_until_ms,omitempty"`
	// LogBytes is how much of the added log has not paid for a set yet: see wantsSet.
	LogBytes int64 `json:"log_bytes,omitempty"`
	// Unproven: the history was written by a kevy version that did not compare checksums before it
	// continued an archive. So two histories may be mixed.
	Unproven bool `json:"unproven,omitempty"`
	contents
	// Forgotten, if not nil, says what PAST.FORGET has removed. It is never changed in place.
	Forgotten *forgotten      `json:"forgotten,omitempty"`
	Deferred  *deferredForget `json:"deferred_forget,omitempty"`
	Activity  *activity       `json:"activity,omitempty"`
	Sideline  *sideline       `json:"aside,omitempty"` // nil for a current history, and after an older kevy has written
	// Cutover names the Redis whose place the store has taken, or is nil. It is read-only.
	Cutover *sidefile.FollowedRedis `json:"cutover,omitempty"`
	Gaps    []Gap                   `json:"gaps,omitempty"` // never changed in place
}

// contents says what the frames and sets of a history may have. It decides the version of the
// manifest.
type contents struct {
	Databases bool `json:"databases,omitempty"` // keys in other databases than 0
	Authors   bool `json:"authors,omitempty"`   // frames that name their authors
	Markers   bool `json:"markers,omitempty"`   // the markers of a cluster
	Commands  bool `json:"commands,omitempty"`  // frames that name their commands
	// Later has the features that have no field of their own.
	Later dataformat.Features `json:"features,omitempty"`
}

// features returns the contents as one set.
func (c *contents) features() dataformat.Features {
	return c.Later | dataformat.Databases.If(c.Databases) | dataformat.Authors.If(c.Authors) |
		dataformat.Markers.If(c.Markers) | dataformat.Commands.If(c.Commands)
}

// include adds what a directory may have.
func (c *contents) include(dir *log.Dir) {
	f := c.features() | dir.Features()
	*c = contents{
		Databases: f.Has(dataformat.Databases), Authors: f.Has(dataformat.Authors),
		Markers: f.Has(dataformat.Markers), Commands: f.Has(dataformat.Commands),
	}
	c.Later = f &^ c.features()
}

// shardPart is the log of one shard. Its segments have no gap. End is part of a consistent point of
// all shards.
type shardPart struct {
	End      log.Cursor    `json:"end,omitzero"` // zero in a page
	Lineage  []log.Lineage `json:"lineage"`
	Segments []segment     `json:"segments"` // oldest first
	// Joint, if not nil, is where the frames of another history begin. They do not continue those
	// before.
	Joint *log.Cursor `json:"joint,omitempty"`
}

// segment is either a complete sealed segment, or a list of parts with its raw bytes from the first
// byte on. Number is the segment's number in the archive. A directory that continues another one's
// history may have the same frames in segments with other numbers and lengths.
type segment struct {
	Number  uint64     `json:"number"`
	Start   log.Cursor `json:"start"`
	FirstMS int64      `json:"first_ms,omitempty"` // unix ms of its first frame; 0 if not known
	BeganMS int64      `json:"began_ms,omitempty"` // no earlier point in time needs the segment; 0 if not known
	Sealed  *object    `json:"sealed,omitempty"`
	Guide   *object    `json:"guide,omitempty"` // see guide.go
	Parts   []part     `json:"parts,omitempty"`
	Damaged bool       `json:"damaged,omitempty"` // it was damaged on disk, and was sent as it was
	Whole   bool       `json:"whole,omitempty"`   // the segment has ended, and all of it is in the archive
}

// part contains the raw bytes of a segment from From on. They end before the frame with offset End.
type part struct {
	object
	From int64  `json:"from"`
	End  uint64 `json:"end"`
	Sum  uint32 `json:"last,omitempty"` // checksum of the frame before End; 0 if not known or if there is none
}

// object describes an object that was written and checked.
type object struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
	CRC  uint32 `json:"crc32c"`
}

// setPart is a snapshot set. Files are the objects of the shards in order, and then that of the
// description (SET).
type setPart struct {
	ID      string       `json:"id"`
	TimeMS  int64        `json:"time_ms"`
	Keys    uint64       `json:"keys"`
	Cursors []log.Cursor `json:"cursors"`
	Files   []object     `json:"files"`
	Log     *logStart    `json:"log,omitempty"` // see history.logOf; never changed in place
}

// bytes returns how many raw bytes the parts have.
func (s *segment) bytes() int64 {
	if n := len(s.Parts); n > 0 {
		return s.Parts[n-1].From + s.Parts[n-1].Size
	}
	return 0
}

// end returns the offset after the last frame of the parts.
func (s *segment) end() uint64 {
	if n := len(s.Parts); n > 0 {
		return s.Parts[n-1].End
	}
	return s.Start.Offset
}

// tail returns the cursor after the last frame of the parts.
func (s *segment) tail() log.Cursor {
	return log.Cursor{Generation: s.Start.Generation, Offset: s.end()}
}

// objects returns the objects that have the frames of the segment.
func (s *segment) objects() (all []object) {
	if s.Sealed != nil {
		all = append(all, *s.Sealed)
	}
	for _, p := range s.Parts {
		all = append(all, p.object)
	}
	return all
}

// withGuide returns all objects of the segment.
func (s *segment) withGuide() []object {
	if s.Guide == nil {
		return s.objects()
	}
	return append(s.objects(), *s.Guide)
}

// objects returns the objects of the sets and segments in the head.
func (h *history) objects() []object { return h.content().objects() }

// empty reports whether the history has never had data.
func (h *history) empty() bool {
	for i := range h.Shards {
		s := &h.Shards[i]
		if s.End.Offset > 0 || slices.ContainsFunc(s.Lineage, func(l log.Lineage) bool { return l.ParentOffset > 0 }) {
			return false
		}
	}

	// A restored or imported store has its data in a set alone. A SAVE of a new store has none.
	restored := func(s shardPart) bool {
		return slices.ContainsFunc(s.Lineage, func(l log.Lineage) bool { return l.Cause == log.CauseRestore })
	}
	return !slices.ContainsFunc(h.Sets, func(p setPart) bool {
		return p.Keys > 0 || slices.ContainsFunc(h.Shards, restored)
	})
}

// mixed reports whether two histories are mixed in this one.
func (h *history) mixed() bool {
	return slices.ContainsFunc(h.Shards, func(p shardPart) bool { return p.Joint != nil })
}

// ends returns the cursor after the last frame of each shard.
func (h *history) ends() (ends []log.Cursor) {
	for i := range h.Shards {
		ends = append(ends, h.Shards[i].End)
	}
	return ends
}

// clone returns a copy with lists that can be changed.
func (h *history) clone() *history {
	c := *h
	c.Shards = slices.Clone(h.Shards)
	for i := range c.Shards {
		c.Shards[i].Lineage = slices.Clone(h.Shards[i].Lineage)
		c.Shards[i].Segments = slices.Clone(h.Shards[i].Segments)
		for j := range c.Shards[i].Segments {
			s := &c.Shards[i].Segments[j]
			s.Parts = slices.Clone(s.Parts)
		}
	}
	c.Sets = slices.Clone(h.Sets)
	return &c
}

// validate returns an error if the history contradicts itself.
func (h *history) validate() error {
	if n := len(h.Shards); n > log.MaxShards || n == 0 {
		return fmt.Errorf("%d shards", n)
	}
	for i := range h.Shards {
		if err := h.Shards[i].validate(); err != nil {
			return fmt.Errorf("shard %d: %w", i, err)
		}
	}
	if (h.Begins == nil) != (len(h.Pages) == 0) || (h.Begins != nil && !h.Begins.fits(len(h.Shards))) {
		return errors.New("its beginning does not fit its pages")
	}
	return errors.Join(h.Pages.validate(len(h.Shards), math.MaxInt), validateSets(h.Sets, len(h.Shards)))
}

func (s *logStart) fits(shards int) bool { return len(s.Numbers) == shards && len(s.Starts) == shards }

func validateSets(sets []setPart, shards int) error {
	for _, s := range sets {
		if s.ID == "" || len(s.Cursors) != shards || len(s.Files) != shards+1 || (s.Log != nil && !s.Log.fits(shards)) {
			return fmt.Errorf("snapshot set %q has %d cursors and %d files", s.ID, len(s.Cursors), len(s.Files))
		}
	}
	return nil
}

func (s *shardPart) validate() error {
	if len(s.Segments) == 0 || len(s.Lineage) == 0 || s.Lineage[len(s.Lineage)-1].Generation != s.End.Generation {
		return errors.New("it has no segments, or no lineage to its end")
	}
	for i := range s.Segments {
		g := &s.Segments[i]

		// FS shows the parts one after the other as one file.
		pos := int64(0)
		for _, p := range g.Parts {
			if p.From != pos {
				return fmt.Errorf("segment %d: a part at byte %d, not %d", g.Number, p.From, pos)
			}
			pos += p.Size
		}

		// These are the rules of a directory's log: no gap, and only the newest segment is open and raw.
		last := i == len(s.Segments)-1
		switch {
		case i > 0 && g.Number != s.Segments[i-1].Number+1:
			return fmt.Errorf("segment %d after %d", g.Number, s.Segments[i-1].Number)
		case (g.Sealed == nil) == (len(g.Parts) == 0):
			return fmt.Errorf("segment %d: sealed and in parts, or neither", g.Number)
		case last && (g.Sealed != nil || g.Start.Generation != s.End.Generation || g.end() != s.End.Offset):
			return fmt.Errorf("the last segment, %d, does not end at %s", g.Number, s.End)
		case !last && !g.Whole:
			return fmt.Errorf("segment %d is not whole", g.Number)
		}
	}
	return nil
}

// holds reports whether the archive has the frame at c, or ends there.
func (s *shardPart) holds(c log.Cursor) bool {
	// A cursor after a fork is of frames that a failover has removed.
	if end, known := endOfGeneration(s.Lineage, s.End, c.Generation); known && c.Offset > end {
		return false
	}
	return slices.ContainsFunc(s.Segments, func(g segment) bool {
		return g.Start.Generation == c.Generation && g.Start.Offset <= c.Offset
	})
}

// startable reports whether the newest state can be restored from the head: it has a snapshot set,
// or the log from the very first frame on.
func (h *history) startable() bool {
	return (len(h.Sets) > 0 && h.hasLogAfter(&h.Sets[len(h.Sets)-1])) || h.fromFirstFrame()
}

// fromFirstFrame reports whether the head has all logs from the very first frame on.
func (h *history) fromFirstFrame() bool {
	return !slices.ContainsFunc(h.Shards, func(p shardPart) bool {
		first := p.Segments[0].Start
		return first.Offset > 0 ||
			slices.ContainsFunc(p.Lineage, func(l log.Lineage) bool { return l.Generation == first.Generation && l.Parent != 0 })
	})
}
