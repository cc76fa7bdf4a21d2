package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

var (
	// ErrNoPoint is matched by errors about points that are not in a history, or can't be restored
	// from what is left of it.
	ErrNoPoint = errors.New("no such point")
	// ErrDamaged is matched by errors about points that can't be restored because of damage.
	ErrDamaged = errors.New("the directory is damaged")
)

// pointError says why there is no such point. It matches ErrNoPoint.
type pointError string

func (e pointError) Error() string { return string(e) }

// Is makes every pointError match ErrNoPoint.
func (e pointError) Is(target error) bool { return target == ErrNoPoint } //nolint:errorlint // identity is meant

func noPointf(format string, args ...any) error { return pointError(fmt.Sprintf(format, args...)) }

// Source is a data directory to read. If FS is nil, the directory is in the operating system's file
// system.
type Source struct {
	FS    vfs.FS
	Dir   string   // slash-separated
	Notes []string // remarks on the directory, for every plan
	// Doubtful says that two histories may be mixed in the directory. Then what is restored is
	// compared with the next snapshot set.
	Doubtful bool
	// Joints has, by shard, the cursor of the first frame that does not continue those before. The
	// zero cursor means that there is none.
	Joints []log.Cursor
	// HistoryID is the number of the history in its archive. It is 0 for a data directory.
	HistoryID int
	// FromMS is the oldest time that an archive can restore.
	FromMS int64
	// CutMS is the time up to which an archive has all changes. It is 0 for a data directory.
	CutMS int64
	// Shared says that the directory is a history of an archive whose current history is that of
	// another store.
	Shared bool
	// Superseded says that another history has taken this one's place after CutMS. So the last state
	// of this one is not the state of later times.
	Superseded bool
	// Spare says that nobody has named the history: it was found beside those of a cluster's groups.
	Spare bool
	// Origin opens the history in the same archive that the directory was restored from. done closes
	// it. Origin may be nil, and returns a nil func if there is no such history.
	Origin func() (src Source, done func(), err error)
	// Outage returns why files that may be sound could not be read, or nil. Outage may be nil.
	Outage func() error
	// Closed returns why a whole file that was asked for could not be opened, such as a wrong key, or
	// nil. The other files can still be read. Closed may be nil.
	Closed func() error
	// Damage returns the damage that has taken files out of the directory. Damage may be nil.
	Damage func() []error
	// Memory has the memory for Verify, which takes passes if that is short. nil means no limit.
	Memory *spare.Account
	// Excerpt returns what to read in place of FS: see Read. It is nil for a data directory.
	Excerpt func(Need) (fsys vfs.FS, partial bool, err error)
}

// History is an open data directory. It shows what was there when it was opened. It is safe for
// concurrent use.
type History struct {
	fs      vfs.FS
	dir     *log.Dir
	rec     *log.Recovery
	chains  []chain
	bases   []base // oldest first; the empty store, if the log goes back to it, and sets with valid headers
	bad     []BadSet
	notes   []string        // Source.Notes
	live    bool            // the directory belongs to a running store
	byRange bool            // see BuildRange
	ctx     context.Context // ends what the history is doing; nil unless it is from Live, Reach or Within

	archived  bool        // the directory is a history of an archive, whose sets have no anchors
	partial   bool        // see IsPartial
	bounded   bool        // it is an excerpt that may end before the archive does
	quick     bool        // points are found from a few frames, so damage shows only where frames are needed
	unpinned  bool        // see Unpinned
	shortened bool        // see Until
	slots     *slot.Set   // see OnlySlots; nil: all keys
	keys      *pass.Range // see OnlyRange; nil: all keys

	doubtful   bool         // Source.Doubtful
	joints     []log.Cursor // Source.Joints
	fromMS     int64        // Source.FromMS
	cutMS      int64        // Source.CutMS
	superseded bool         // Source.Superseded
	failures   readFailures
}

// base is a state from which frames can be folded.
type base struct {
	set     *snapshot.Set // nil for the empty store
	cursors []log.Cursor
	timeMS  int64
}

func (b *base) name() string {
	if b.set == nil {
		return "the first frame"
	}
	return "snapshot set " + b.set.ID
}

// BadSet is a snapshot set that can't be used.
type BadSet struct {
	ID  string
	Err error
}

// Open opens the directory of src for reading. It records damage and fails only if nothing is left
// to open.
func Open(src Source) (*History, error) {
	if src.FS == nil {
		src.FS = vfs.OS()
	}
	dir, rec, err := log.Examine(src.FS, src.Dir)
	if err != nil {
		return nil, src.failures().explain(fmt.Errorf("reading %s: %w", src.Dir, err))
	}
	h := &History{
		fs: src.FS, dir: dir, rec: rec, notes: src.Notes, doubtful: src.Doubtful, joints: src.Joints,
		fromMS: src.FromMS, cutMS: src.CutMS, superseded: src.Superseded, failures: src.failures(),
		archived: src.HistoryID != 0,
	}
	for i := range dir.Shards() {
		h.chains = append(h.chains, newChain(dir.Lineage(i), dir.Log(i).Written()))
	}
	if err := h.failures.explain(h.findBases()); err != nil {
		return nil, errors.Join(err, dir.Close(false))
	}
	h.removeForeignSets()
	return h, nil
}

// readFailures has Source.Outage and Source.Closed.
type readFailures struct{ outage, closed func() error }

func (s *Source) failures() readFailures { return readFailures{s.Outage, s.Closed} }

// ask calls one of the functions, which may be nil.
func ask(failure func() error) error {
	if failure == nil {
		return nil
	}
	return failure()
}

// explain returns the error of an outage if there is one, and otherwise err. After an outage,
// whatever looks like damage or like the end of the log may be neither. A closed file looks like a
// missing one, so its cause goes before an error about damage.
func (f readFailures) explain(err error) error {
	if outage := ask(f.outage); outage != nil {
		return outage
	}
	isLoss := errors.Is(err, log.ErrCorrupt) || errors.Is(err, ErrDamaged) || errors.Is(err, ErrNoPoint)
	if closed := ask(f.closed); isLoss && closed != nil && !errors.Is(err, closed) {
		return fmt.Errorf("%w. Without that object: %w", closed, err)
	}
	return err
}

// notes names a closed file, which the other notes call damaged or missing.
func (f readFailures) notes() []string {
	if closed := ask(f.closed); closed != nil {
		return []string{"an object was left out: " + closed.Error()}
	}
	return nil
}

// Close closes the directory, unless a store uses it.
func (h *History) Close() {
	if !h.live {
		_ = h.dir.Close(false) // it was open for reading only
	}
}

// Seed returns the hash seed of the directory.
func (h *History) Seed() uint64 { return h.dir.HashSeed() }

// Shards returns the number of shards.
func (h *History) Shards() int { return len(h.chains) }

// FromFirst reports whether the log on disk goes back to the very first frame. Then every state can
// be rebuilt from frames alone.
func (h *History) FromFirst() bool {
	return slices.ContainsFunc(h.bases, func(b base) bool { return b.set == nil })
}

// findBases lists the bases. These are the empty store, if no frames are missing after it, and the
// snapshot sets whose headers match their SET file. Each shard's cursor in a set must be part of
// the history.
//
// If no shard has a segment, the empty store is not listed. A restore then fails and does not
// produce an empty directory.
func (h *History) findBases() error {
	first, segments := base{timeMS: h.chains[0][0].TimeMS}, 0
	for i, c := range h.chains {
		segments += h.dir.Log(i).Segments()
		if !c.complete() || h.dir.Log(i).Oldest() != (log.Cursor{Generation: c[0].Generation}) {
			first.cursors = nil
			break
		}
		first.cursors = append(first.cursors, log.Cursor{Generation: c[0].Generation})
	}
	if first.cursors != nil && segments > 0 {
		h.bases = append(h.bases, first)
	}

	ids, err := snapshot.List(h.fs, h.dir.Path())
	if err != nil {
		return err
	}
	var sets []base
	// Begin with the newest: older ones may be older than the generations on record.
	for _, id := range slices.Backward(ids) {
		h.giveWay()
		set, err := h.readSet(id)
		if err != nil {
			h.bad = append(h.bad, BadSet{id, err})
			continue
		}
		sets = append(sets, base{set, set.Cursors(), set.TimeMS})
	}

	slices.Reverse(sets)
	slices.Reverse(h.bad)
	h.bases = append(h.bases, sets...)

	slices.SortStableFunc(h.bases, func(a, b base) int {
		pa, _ := h.chains[0].pos(a.cursors[0])
		pb, _ := h.chains[0].pos(b.cursors[0])
		return cmp.Compare(pa, pb)
	})
	return nil
}

// readSet reads the description of a snapshot set and checks the headers of its files.
func (h *History) readSet(id string) (*snapshot.Set, error) {
	set, err := snapshot.ReadSet(h.fs, h.dir.Path(), id)
	if err != nil {
		return nil, err
	}
	if len(set.Shards) != h.Shards() {
		return nil, fmt.Errorf("%w: set %s has %d shards, the directory %d", snapshot.ErrCorrupt, id,
			len(set.Shards), h.Shards())
	}
	for i, c := range set.Cursors() {
		p := h.shardFile(&set, i)
		hd, err := snapshot.ReadHeader(h.fs, p)
		if err != nil {
			return nil, err
		}
		if err := set.Check(&hd, i, h.dir.HashSeed()); err != nil {
			return nil, fmt.Errorf("%s: %w", p, err)
		}
		h.chains[i] = h.chainWith(i, c).reaching(c, set.TimeMS)
		if _, err := h.chains[i].pos(c); err != nil {
			return nil, fmt.Errorf("%s: shard %d: %w", p, i, err)
		}
	}

	// A running store has moved the sets of other logs away at its start.
	if !h.live && !h.archived {
		if err := set.CheckAnchor(h.fs, h.dir); err != nil {
			return nil, err
		}
	}
	return &set, nil
}

func (h *History) shardFile(set *snapshot.Set, shard int) string {
	return snapshot.ShardPath(snapshot.Dir(h.dir.Path(), set.ID), shard)
}

// lost returns why the end of a shard's log is known to be missing, or nil.
func (h *History) lost(shard int) error { return h.rec.Shards[shard].Lost }

// afterLostEnd reports whether a cursor is in the part of a shard's history that damage has taken
// from the end of the log.
func (h *History) afterLostEnd(shard int, c log.Cursor) bool {
	return h.lost(shard) != nil && h.rec.Shards[shard].Tail.Less(c)
}

// chainWith returns the chain of a shard. If the cursor of a snapshot set is after the lost end of
// the log, the chain goes on to that cursor: the set has the state that the lost frames led to.
func (h *History) chainWith(shard int, at log.Cursor) chain {
	if h.lost(shard) == nil || !h.chains[shard].tail().Less(at) {
		return h.chains[shard]
	}
	lineage := slices.Concat(h.dir.Lineage(shard), h.rec.Shards[shard].LostLineage)
	whole := newChain(lineage, at.Offset)
	if _, err := whole.pos(at); err != nil {
		return h.chains[shard]
	}
	whole = whole[:whole.index(at.Generation)+1]
	whole[len(whole)-1].End = at.Offset
	return whole
}

// uncleanTail describes the bytes after the end of a shard's log that form no complete group. It
// returns "" if there are no such bytes. It also returns "" if damage has ended the log early.
func (h *History) uncleanTail(shard int) string {
	rec := h.rec.Shards[shard]
	if rec.CutBytes <= 0 || rec.Reason == "" || rec.Lost != nil {
		return ""
	}
	return fmt.Sprintf("%d bytes after %s are an incomplete end of the log: a server is using it, or it was not closed "+
		"cleanly (the next start moves them to the folder cut): %s", rec.CutBytes, rec.Tail, rec.Reason)
}
