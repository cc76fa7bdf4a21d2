package archive

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// Rebuilt describes a new manifest.
type Rebuilt struct {
	Archive  string       `json:"archive"`
	Segments int          `json:"segments"`
	Sets     int          `json:"snapshots"`
	Bytes    int64        `json:"bytes"` // size of the objects
	Ends     []log.Cursor `json:"ends"`  // for each shard: the archive has the frames before this cursor
	Notes    []string     `json:"notes,omitempty"`
	DryRun   bool         `json:"dry_run,omitempty"`
}

// Rebuild creates a new manifest. It writes the manifest unless dryRun is true.
//
// proven shows the objects of l together with a MANIFEST. Everything in it was read and found
// complete. ends is a consistent point in its logs.
//
// Rebuild changes only one more thing in the archive: if the newest segment has no parts that end
// at the right place, it is written again as one part.
func (l *Lost) Rebuild(proven vfs.FS, ends []log.Cursor, dryRun bool) (*Rebuilt, error) {
	dir, _, err := log.OpenReadOnly(proven, l.dir)
	if err != nil {
		return nil, err
	}
	defer dir.Close(false) //nolint:errcheck // only read

	// Describe the logs up to ends. Generations that begin later are not part of the archive. The
	// archive is complete only up to the earliest of the shards' last frames.
	m := &history{ID: l.id, HashSeed: dir.HashSeed(), LastTxn: dir.LastTxn()}
	m.include(dir)
	for i, end := range ends {
		b := rebuilding{l: l, log: dir.Log(i), shard: i, dryRun: dryRun}
		p := shardPart{
			End: end, Lineage: slices.DeleteFunc(dir.Lineage(i), func(g log.Lineage) bool {
				return g.Generation > end.Generation
			}),
		}
		if p.Segments, err = b.segments(end); err != nil {
			return nil, fmt.Errorf("archive: shard %d: %w", i, err)
		}
		m.Shards = append(m.Shards, p)
		m.LastTxn = max(m.LastTxn, b.txn)
		if m.CutMS == 0 || b.ms > 0 && b.ms < m.CutMS {
			m.CutMS = b.ms
		}
	}

	if err := l.addSets(m, proven); err != nil {
		return nil, err
	}

	r := &Rebuilt{Archive: l.store.String(), Sets: len(m.Sets), Ends: ends, Notes: l.Notes, DryRun: dryRun}
	for i := range m.Shards {
		r.Segments += len(m.Shards[i].Segments)
	}
	r.Bytes = size(m.objects())

	if !dryRun {
		if _, err := (&pageWriter{m, l.putPage}).moveOut(1); err != nil {
			return nil, err
		}
	}
	made, err := l.manifestWith(m)
	if err != nil {
		return nil, err
	}
	if dryRun {
		return r, made.validate()
	}
	_, err = swapManifest(l.ctx, l.store, made, l.version)
	if errors.Is(err, ErrChanged) {
		return nil, fmt.Errorf("archive: somebody has written %s/%s meanwhile", l.store, manifestName)
	}
	return r, err
}

// manifestWith returns the new manifest for a rebuilt history.
func (l *Lost) manifestWith(rebuilt *history) (*manifest, error) {
	// Without a head, the objects of other histories become unnamed, and a server's sweep deletes
	// them.
	if l.head == nil {
		return &manifest{Current: rebuilt.ID, Histories: []history{*rebuilt}}, nil
	}

	// A head that has only lost pages keeps the lock, the other histories and all marks.
	h := l.head.at(rebuilt.ID)
	if !rebuilt.line().passes(h.ends()) || rebuilt.fromMS() > h.fromMS() {
		return nil, fmt.Errorf("archive: the objects of %s do not lead to all states of history %d, so its manifest "+
			"stays", l.store, rebuilt.ID)
	}
	h.Pages, h.Begins = rebuilt.Pages, rebuilt.Begins
	h.Shards, h.Sets = rebuilt.Shards, rebuilt.Sets
	h.LastTxn = max(h.LastTxn, rebuilt.LastTxn)
	return l.head, nil
}

// putPage writes a page of the new manifest.
func (l *Lost) putPage(plain string, b []byte) (object, error) {
	o := object{fullName(plain, l.id, time.Now().UnixMilli()), int64(len(b)), crc32.Checksum(b, castagnoli)}
	if err := l.store.Put(l.ctx, o.Name, bytes.NewReader(b), o.Size); err != nil {
		return o, err
	}
	return o, o.readBack(l.ctx, l.store)
}

// addSets adds the snapshot sets to the history m.
func (l *Lost) addSets(m *history, proven vfs.FS) error {
	ids, err := snapshot.List(proven, l.dir)
	if err != nil {
		return err
	}
	for _, id := range ids {
		set, err := snapshot.ReadSet(proven, l.dir, id)
		if err != nil {
			return err
		}
		p := setPart{ID: id, TimeMS: set.TimeMS, Keys: set.Keys(), Cursors: set.Cursors()}
		for i := range set.Shards {
			p.Files = append(p.Files, l.sums[shardObject(id, i)])
		}
		p.Files = append(p.Files, l.sums[setObject(id, snapshot.SetFile)])
		m.Sets = append(m.Sets, p)
	}
	return nil
}

// rebuilding creates the entry of one shard.
type rebuilding struct {
	l      *Lost
	log    *log.Log
	shard  int
	dryRun bool
	ms     int64  // time of the last frame
	txn    uint64 // highest transaction id in the last segment
}

// segments describes the segments up to the one that contains end.
func (b *rebuilding) segments(end log.Cursor) (all []segment, err error) {
	// An interrupted pass may have sent whole segments after end.
	var list []log.SegmentInfo
	for _, info := range b.log.SegmentList() {
		if !end.Less(info.Start) {
			list = append(list, info)
		}
	}

	for i := range list {
		g := *b.l.shards[b.shard][list[i].Number]
		g.Start, g.Whole = list[i].Start, i < len(list)-1
		g.FirstMS = list[i].FirstMS
		if !g.Whole || g.Sealed == nil {
			if err := b.inParts(&g, end.Offset); err != nil {
				return nil, fmt.Errorf("segment %d: %w", g.Number, err)
			}
		}
		if g.Whole {
			b.ms = list[i].LastMS
		}
		all = append(all, g)
	}
	return all, nil
}

// inParts fills in where the parts of a segment end. The last segment must end before the frame
// with offset to. If its objects do not, it is written again as one part.
func (b *rebuilding) inParts(g *segment, to uint64) error {
	c, err := b.log.OpenCopy(g.Number)
	if err != nil {
		return err
	}
	defer c.Close()
	end := c.Size()
	if !g.Whole {
		if end, err = c.End(g.Start, log.HeaderBytes, to); err != nil {
			return err
		}
	}

	// A manifest's last segment must consist of parts that end exactly at the history's end.
	if g.Sealed != nil || g.bytes() != end {
		p := part{
			Name: fullName(partObject(b.shard, g.Number, 0, end), b.l.id, time.Now().UnixMilli()), Size: end,
		}
		g.Sealed, g.Guide = nil, nil
		g.Parts = []part{p}
		if err := b.put(&g.Parts[0].object, c); err != nil {
			return err
		}
	}

	// Names have only byte positions. The offset and the checksum at the end of each part, which a
	// server needs to continue the archive, come from the frames.
	st := log.NewStream(c, g.Parts[0].Name, b.shard, g.Start, log.HeaderBytes, end)
	defer st.Close()
	for i := range g.Parts {
		p := &g.Parts[i]
		for st.Position() < p.From+p.Size {
			f, err := st.Next()
			if err != nil {
				return err
			}
			b.ms, b.txn = f.TimeMS, max(b.txn, f.Txn)
		}
		if st.Position() != p.From+p.Size {
			return fmt.Errorf("%w: %s ends within a frame", ErrCorrupt, p.Name)
		}
		p.End, p.Sum = st.Cursor().Offset, log.FrameSum(st.Raw())
	}
	return nil
}

// put writes an object with the first o.Size bytes of c, unless this is a dry run.
func (b *rebuilding) put(o *object, c *log.Copy) (err error) {
	if _, o.CRC, err = sum(io.NewSectionReader(c, 0, o.Size)); err != nil {
		return err
	}
	if b.dryRun {
		return nil
	}
	if err := b.l.store.Put(b.l.ctx, o.Name, c, o.Size); err != nil {
		return err
	}
	return o.readBack(b.l.ctx, b.l.store)
}
