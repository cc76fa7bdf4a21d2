package history

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/history/pass"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// Verified is what Verify found.
type Verified struct {
	Dir      string    `json:"dir"`
	Segments int       `json:"segments"`
	Frames   uint64    `json:"frames"` // read
	Sets     []SetSum  `json:"snapshots"`
	Damage   []Finding `json:"damage"` // empty if the directory is sound
	Notes    []string  `json:"notes,omitempty"`
	// Doubtful says that an older kevy may have mixed two histories here, and that nothing shows
	// whether it has.
	Doubtful bool `json:"doubtful,omitempty"`

	vanished bool // a file was missing: a directory in use may have removed it
	outrun   bool // see History.foundWhileReading
}

// SetSum is a snapshot set that was loaded.
type SetSum struct {
	ID     string `json:"id"`
	Keys   int    `json:"keys"`
	Digest string `json:"digest"`
	// Folded says that the log, folded from Base to the set's cursors, has the same digest.
	Folded bool   `json:"folded"`
	Base   string `json:"base,omitempty"`
	// Differs says that the log, folded from Base, gives other keys than the set has.
	Differs bool `json:"differs,omitempty"`
}

// Finding is a place that is not as it was written, or that can't be checked.
type Finding struct {
	Shard    int         `json:"shard"`            // -1: no particular one
	File     string      `json:"file,omitempty"`   //
	Position int64       `json:"position"`         // byte in File; -1: the file as a whole
	Cursor   *log.Cursor `json:"cursor,omitempty"` // frame that should be there
	Problem  string      `json:"problem"`
	// UnknownVersion says that the file has a format that this kevy can't read. It may be sound.
	UnknownVersion bool `json:"unknown_version,omitempty"`
}

// VerifyOptions says how much to check.
type VerifyOptions struct {
	Deep  bool   // fold the log up to each set and compare
	Meter *Meter // may be nil
}

// Verify reads a whole directory: every header, link, frame and snapshot. Damage is in the result.
// An error means that the directory could not be read at all. A directory in use may remove files
// that are just being read. Then Verify reads it again, and fails if that happens three times.
func Verify(src Source, o VerifyOptions) (*Verified, error) {
	for try := 0; ; try++ {
		v, err := verify(src, o)
		if err == nil && try == 2 && v.outrun && len(v.Damage) == 0 {
			return nil, fmt.Errorf("the server removes files of %s faster than they can be checked. No damage was found "+
				"in the others. Verify a backup or the archive instead, or try again when there are fewer writes", src.Dir)
		}
		if err != nil || !v.vanished || try == 2 {
			return v, err
		}
	}
}

// verify reads the directory once.
func verify(src Source, o VerifyOptions) (*Verified, error) {
	h, err := Open(src)
	if err != nil {
		return Unopened(src.Dir, err)
	}
	defer h.Close()
	v := newVerified(src.Dir)
	v.Notes, v.Doubtful = append(v.Notes, h.notes...), h.doubtful
	for i := range h.chains {
		if at, mixed := h.historyBreak(i); mixed {
			v.found(i, mixedHere(i, at))
		}
	}
	if src.Damage != nil {
		for _, err := range src.Damage() {
			v.found(-1, err)
		}
	}
	h.verifyLogs(v, o.Meter)
	err = src.Memory.Run(context.Background(), spare.Restore, func(ctx context.Context) error {
		if err := h.Within(ctx).verifySets(v, o.Meter); err != nil || !o.Deep {
			return err
		}
		return h.Within(ctx).verifyDeep(v, o.Meter)
	})
	if err := h.failures.explain(err); err != nil {
		return nil, err
	}
	v.Notes = append(v.Notes, h.failures.notes()...)
	return v, nil
}

// newVerified returns a result without findings. Its lists are [] in JSON, not null.
func newVerified(dir string) *Verified {
	return &Verified{Dir: dir, Sets: []SetSum{}, Damage: []Finding{}}
}

// Unopened returns the result for a directory or an archive that can't be opened because of err. If
// err does not report damage, Unopened returns err.
func Unopened(dir string, err error) (*Verified, error) {
	if !errors.Is(err, log.ErrCorrupt) && !errors.Is(err, log.ErrVersion) {
		return nil, err
	}
	v := newVerified(dir)
	v.found(-1, err)
	return v, nil
}

// Damaged returns the number of findings that are known to be damage.
func (v *Verified) Damaged() (n int) {
	for _, f := range v.Damage {
		if !f.UnknownVersion {
			n++
		}
	}
	return n
}

// found records damage, once for each place.
func (v *Verified) found(shard int, err error) {
	v.vanished = v.vanished || errors.Is(err, fs.ErrNotExist)
	f := Finding{Shard: shard, Position: -1, Problem: err.Error()}
	f.UnknownVersion = errors.Is(err, log.ErrVersion) || errors.Is(err, snapshot.ErrVersion)
	if c, ok := errors.AsType[*log.CorruptError](err); ok {
		f.File, f.Position = c.File, c.Position
		if c.Cursor != (log.Cursor{}) {
			f.Cursor = &c.Cursor
		}
	}

	// A file of an unknown version also seems to be missing, which is the same finding.
	if !slices.ContainsFunc(v.Damage, func(x Finding) bool {
		return x.Problem == f.Problem || f.File != "" && x.File == f.File && (x.Position == f.Position || x.UnknownVersion)
	}) {
		v.Damage = append(v.Damage, f)
	}
}

// foundWhileReading is found for an error about a file that was there when the directory was
// opened. If the file is gone now, the server's retention has deleted it. That is not corruption.
func (h *History) foundWhileReading(v *Verified, shard int, err error) {
	if isArchive := h.failures.outage != nil; isArchive || !errors.Is(err, fs.ErrNotExist) {
		v.found(shard, err)
		return
	}
	v.vanished, v.outrun = true, true
	v.Notes = append(v.Notes, fmt.Sprintf("not checked, because a file was removed meanwhile: %v", err))
}

// verifyLogs reads every segment of every shard.
func (h *History) verifyLogs(v *Verified, m *Meter) {
	var total uint64
	for i := range h.chains {
		for _, s := range h.dir.Log(i).SegmentList() {
			total += s.End - s.Start.Offset
		}
	}
	m.Begin("reading the log", total)

	type result struct {
		frames uint64
		errs   []error
	}
	results := make([]result, h.Shards())
	_ = h.parallel(func(i int) error { // errors are results
		list := h.dir.Log(i).SegmentList()
		for n := range list {
			frames, err := h.verifySegment(i, &list[n], n+1 < len(list) && list[n+1].Broken != nil, m)
			results[i].frames += frames
			if err != nil {
				results[i].errs = append(results[i].errs, err)
			}
		}
		return nil
	})

	for i, r := range results {
		rec := h.rec.Shards[i]
		for _, err := range rec.Damage {
			v.found(i, err)
		}
		for _, err := range r.errs {
			h.foundWhileReading(v, i, err)
		}
		if tail := h.uncleanTail(i); tail != "" {
			v.Notes = append(v.Notes, fmt.Sprintf("shard %d: %s", i, tail))
		}
		if rec.Stray != nil {
			v.Notes = append(v.Notes, fmt.Sprintf("shard %d: the newest segment was being made when the log ended, and has "+
				"no frames (the next start removes it): %v", i, rec.Stray))
		}
		v.Frames += r.frames
		v.Segments += h.dir.Log(i).Segments()
	}
}

// verifySegment reads the frames of a segment. open says that the end of the segment is not known,
// because the next segment does not continue it.
func (h *History) verifySegment(shard int, s *log.SegmentInfo, open bool, m *Meter) (frames uint64, err error) {
	o := log.ReaderOptions{Limit: log.LimitEnd, End: log.Cursor{Generation: s.Start.Generation, Offset: s.End}}
	if open {
		o = log.ReaderOptions{Limit: log.LimitWritten}
	}
	o.Once = true // the cache and its garbage would take all of a tool's 64 MB
	r, err := h.dir.Log(shard).NewReader(s.Start, o)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	t := tick{m: m}
	defer t.end()

	for {
		_, err := r.Next()
		c, corrupt := errors.AsType[*log.CorruptError](err)
		switch {
		case err == nil:
			frames++
			t.one()
			continue
		case errors.Is(err, io.EOF):
			return frames, nil
		case open && corrupt && c.File != s.File:
			return frames, nil // the link to the next segment, whose damage is known already
		}
		return frames, err
	}
}

// verifySets loads every snapshot set and compares its digest with the one on record, if there is
// one. It returns only a lack of memory, which is no finding.
func (h *History) verifySets(v *Verified, m *Meter) error {
	for _, b := range h.bad {
		v.found(-1, fmt.Errorf("snapshot set %s: %w", b.ID, b.Err))
	}

	// A set whose folder is gone is in neither list, but the server would refuse to start.
	if id, _ := h.dir.Snapshot(); id != "" && h.baseOf(id) < 0 &&
		!slices.ContainsFunc(h.bad, func(b BadSet) bool { return b.ID == id }) {
		v.found(-1, fmt.Errorf("snapshot set %s, which the manifest names, is missing", id))
	}

	// One set is in memory at a time.
	for i := range h.bases {
		set := h.bases[i].set
		if set == nil {
			continue
		}
		if err := set.VerifyAnchor(h.fs, h.dir); err != nil {
			v.found(-1, err)
		}
		s, err := h.sumOf(set, m)
		if pass.Shortage(err) != nil {
			return err
		}
		if err != nil {
			h.foundWhileReading(v, -1, err)
			continue
		}
		v.Sets = append(v.Sets, s)
		if set.Digest != "" && set.Digest != s.Digest {
			v.found(-1, fmt.Errorf("snapshot set %s has %d keys with digest %s, when it was taken it was %s", set.ID, s.Keys,
				s.Digest, set.Digest))
		}
	}
	return nil
}

// sumOf loads a set, and returns its number of keys and its digest. Both add up over ranges.
func (h *History) sumOf(set *snapshot.Set, m *Meter) (SetSum, error) {
	s := SetSum{ID: set.ID}
	var sum uint64
	err := h.inPasses(func(h *History) error {
		m.Begin("loading snapshot set "+set.ID, set.Keys())
		shards, err := h.loadSet(set, m)
		defer release(shards)
		if err != nil {
			return err
		}
		for _, ks := range shards {
			keys, part := ks.Digest(nil, 0)
			s.Keys, sum = s.Keys+keys, sum+part
		}
		return nil
	})
	s.Digest = command.FormatDigest(sum)
	return s, err
}

func release(shards []*keyspaces.Shard) {
	for _, ks := range shards {
		if ks != nil {
			ks.Release()
		}
	}
}

// loadSet loads a set. The caller must release the keyspaces, even after an error.
func (h *History) loadSet(set *snapshot.Set, m *Meter) ([]*keyspaces.Shard, error) {
	shards := make([]*keyspaces.Shard, h.Shards())
	return shards, h.parallel(func(i int) error {
		shards[i] = keyspaces.New(h.dir.HashSeed())
		shards[i].BeginBulk()
		f := folder{h: h, ks: shards[i], only: h.keeps, t: tick{m: m}}
		defer f.t.end()
		if err := h.foldSet(set, i, &f); err != nil {
			return err
		}
		return h.endBulk(shards[i])
	})
}

// verifyDeep folds the log to each set from the base before it, and compares the keys. It returns
// only a lack of memory.
func (h *History) verifyDeep(v *Verified, m *Meter) error {
	for i := 0; i < len(v.Sets); i++ {
		s := &v.Sets[i]
		before := h.baseOf(s.ID) - 1
		if before < 0 {
			v.Notes = append(v.Notes,
				fmt.Sprintf("snapshot set %s: there is nothing older to replay the log from: not compared", s.ID))
			continue
		}

		// Retention removes the log between old sets, which is no damage.
		from := &h.bases[before]
		c, err := h.comparison(from, &h.bases[before+1])
		if errors.Is(err, log.ErrGone) {
			v.Notes = append(v.Notes, fmt.Sprintf("snapshot set %s: the frames from %s to it are not on disk any more: not "+
				"compared", s.ID, from.name()))
			continue
		}
		var r tally
		if err == nil {
			err = h.inPasses(func(h *History) error { return c.in(h).addAll(&r, m) })
		}
		if pass.Shortage(err) != nil {
			return err
		}
		if err != nil {
			h.foundWhileReading(v, -1, fmt.Errorf("snapshot set %s, from %s: %w", s.ID, from.name(), err))
			continue
		}

		s.Base = from.name()
		s.Folded, s.Differs = !r.Differs(), r.Differs()
		if s.Differs {
			v.found(-1, fmt.Errorf("snapshot set %s differs from the log folded from %s: %s", s.ID, s.Base, r.describe()))
		}
	}
	return nil
}

// Differing returns the number of sets that differ from the log. Each is also in Damage.
func (v *Verified) Differing() (n int) {
	for _, s := range v.Sets {
		if s.Differs {
			n++
		}
	}
	return n
}
