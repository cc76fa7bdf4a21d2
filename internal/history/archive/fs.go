package archive

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
	"github.com/kevydb/kevy/log"
)

// FS shows an archive as a data directory that can only be read. It shows the state at the time
// when it was opened. It is safe for concurrent use.
type FS struct {
	// ID is that of the history.
	ID int
	// Notes are facts that the reader should know about the archive.
	Notes []string
	// Unproven: the history was written by an older kevy, which may have mixed two histories.
	Unproven bool
	// Joints has a cursor for each shard of a mixed history: the frames from there on belong to
	// another history. It is zero if the shard is not mixed.
	Joints []log.Cursor
	// FromMS is the oldest time that the history can restore.
	FromMS int64
	// CutMS is the time up to which the history has all frames, in unix ms.
	CutMS int64
	// Shared says that the archive's current history is that of another store.
	Shared bool
	// Superseded says that this is an origin, and that another history began before the restore.
	Superseded bool
	// Origin opens the history that the directory of this one was restored from. It may be nil, and
	// returns nil if the archive lacks that history.
	Origin func() (fsys *FS, dir string, err error)

	dir     string
	files   map[string]*entry
	dirs    map[string][]string
	cache   *cache
	guided  bool   // see useGuides
	release func() // ends the use of the cache

	history *history     // for Excerpt
	fill    func() error // adds the files when they are first needed
	losses  []error      // of the pages that fill could not read
}

// entry is a file. Its content is either bytes, or objects one after the other, or uncompressed.
type entry struct {
	bytes        []byte
	objects      []object
	uncompressed *log.Copy // a sealed segment that is shown as a raw one
	// unsealed marks a segment that is stored as raw parts. Each part is fetched as a whole, so that
	// damage is reported for the object that has it.
	unsealed bool
	size     int64
	ms       int64

	guide  func() *guide // fetches the guide of a sealed segment once; nil if there is none
	rounds atomic.Int32  // see mayAskAgain

	previous, next *entry       // of a segment, in its shard
	readInRow      atomic.Int64 // bytes of the segments up to this one that readers have needed whole
}

// OpenFS opens the current history of an archive for reading. It appears as the directory dir of
// fsys. Close releases what was fetched.
func OpenFS(ctx context.Context, s Store) (fsys *FS, dir string, err error) {
	return OpenHistory(ctx, s, 0)
}

// OpenHistory does the same as OpenFS, for the history with an id. 0 means the current one.
func OpenHistory(ctx context.Context, s Store, id int) (fsys *FS, dir string, err error) {
	m, err := readableManifest(ctx, s)
	if err != nil {
		return nil, "", err
	}
	h, err := m.find(s, id)
	if err != nil {
		return nil, "", err
	}
	return m.open(ctx, s, h)
}

// readableManifest reads the manifest of an archive. It fails if the archive has no history.
func readableManifest(ctx context.Context, s Store) (*manifest, error) {
	m, err := readManifest(ctx, s)
	switch {
	case err != nil:
		return nil, err
	case m == nil:
		return nil, noManifest(ctx, s)
	case len(m.Histories) == 0:
		return nil, emptyError(s.String() + ": the archive was begun, and nothing is in it yet")
	}
	return m, nil
}

// open shows one of the manifest's histories as a directory.
func (m *manifest) open(ctx context.Context, s Store, h *history) (fsys *FS, dir string, err error) {
	f := newFS(s, newCache(ctx, s))
	if _, err := h.outline(); err != nil {
		return nil, "", err
	}
	f.history, f.fill = h, sync.OnceValue(f.showAll)

	// A directory has no place for these facts, so the tools get them next to the files.
	f.Notes, f.Unproven, f.Joints = m.notes(h), h.Unproven, make([]log.Cursor, len(h.Shards))
	f.ID, f.FromMS = h.ID, h.fromMS()
	f.CutMS, f.Shared = h.CutMS, h.HashSeed != m.current().HashSeed
	if h.beginning().RestoredFrom != nil {
		f.Origin = func() (*FS, string, error) {
			p := newPager(ctx, s)
			origin := m.origin(p, h)
			if origin == nil || p.err != nil {
				return nil, "", p.err
			}
			older, dir, err := m.open(ctx, s, origin)
			if err == nil {
				older.Superseded = slices.ContainsFunc(m.Histories, func(x history) bool {
					return origin.ID < x.ID && x.ID < h.ID && x.to(h) != stranger
				})
			}
			return older, dir, err
		}
	}
	for i := range h.Shards {
		if at := h.Shards[i].Joint; at != nil {
			f.Joints[i] = *at
		}
	}
	return f, f.dir, nil
}

// showAll adds the files of the whole history.
func (f *FS) showAll() error {
	p := newPager(f.cache.ctx, f.cache.store)
	whole := p.unfold(f.history, everything(len(f.history.Shards)))
	if p.err != nil {
		return f.cache.fail(p.err)
	}
	f.losses = p.losses()
	return f.show(whole)
}

// Damage returns an error for each lost page. The files of such a page are not in the directory.
func (f *FS) Damage() []error {
	_ = f.fill() // opening the directory reports this error
	return f.losses
}

// show adds the files of a history without pages.
func (f *FS) show(h *history) error {
	doc, err := h.outline()
	if err != nil {
		return err
	}
	f.add("MANIFEST", &entry{bytes: doc, size: int64(len(doc)), ms: h.CutMS})
	if h.Cutover != nil {
		if doc, err = json.Marshal(h.Cutover); err != nil {
			return err
		}
		doc = vfs.AddChecksum(append(doc, '\n'))
		f.add(sidefile.Followed, &entry{bytes: doc, size: int64(len(doc)), ms: h.CutMS})
	}
	for i := range h.Shards {
		for j := range h.Shards[i].Segments {
			f.addSegment(i, &h.Shards[i].Segments[j], h.CutMS)
		}
	}
	for _, set := range h.Sets {
		for i, o := range set.Files {
			f.add(setObject(set.ID, setFile(i, len(h.Shards))), &entry{objects: []object{o}, size: o.Size, ms: set.TimeMS})
		}
	}
	return nil
}

// addSegment adds the file of a segment.
func (f *FS) addSegment(shard int, g *segment, ms int64) {
	suffix := ".seg"
	if g.Sealed != nil {
		suffix = sealedSuffix
	}
	all := g.objects()
	e := &entry{objects: all, unsealed: g.Sealed == nil, size: size(all), ms: ms}
	if g.Guide != nil && g.Sealed != nil {
		e.guide = sync.OnceValue(func() *guide { return openGuide(f.cache, g) })
	}
	f.add(segmentFile(shard, g.Number, suffix), e)

	before := path.Join(f.dir, segmentFile(shard, g.Number-1, ""))
	if e.previous = cmp.Or(f.files[before+sealedSuffix], f.files[before+".seg"]); e.previous != nil {
		e.previous.next = e
	}
}

// describe lists the histories, except the one with the id but.
func (m *manifest) describe(but int) string {
	var all []string
	for i := range m.Histories {
		if h := &m.Histories[i]; h.ID != but {
			text := fmt.Sprintf("history %d, up to %s", h.ID, time.UnixMilli(h.CutMS).Format(time.RFC3339))
			if h.Writer != "" {
				text += ", of " + h.Writer
			}
			all = append(all, text)
		}
	}
	return strings.Join(all, "; ")
}

// notes returns what a reader of h should know.
func (m *manifest) notes(h *history) (notes []string) {
	if others := m.describe(h.ID); others != "" {
		notes = append(notes, fmt.Sprintf("the archive has other histories too: this is history %d; there is %s (add "+
			"?history=N to the URL)", h.ID, others))
	}
	if h.Unproven {
		notes = append(notes, "the archive was last written by an old kevy, which did not notice if its directory was "+
			"replaced by a copy. So changes after the newest snapshot may be of two histories; kevy verify --deep checks "+
			"those before it")
	}
	return notes
}

func newFS(s Store, c *cache) *FS {
	return &FS{
		dir: path.Clean(s.String()), files: make(map[string]*entry), dirs: make(map[string][]string), cache: c,
		fill: func() error { return nil }, release: c.close,
	}
}

// noManifest returns the error for a place without a manifest.
func noManifest(ctx context.Context, s Store) error {
	n := 0
	err := s.List(ctx, "", func(e Entry) {
		if ours.MatchString(e.Name) {
			n++
		}
	})
	switch {
	case err != nil:
		return err
	case n > 0:
		return lostManifest(s, n)
	}
	groups, err := Groups(ctx, s)
	if err != nil {
		return err
	}
	if len(groups) > 0 {
		return fmt.Errorf("%s has the archives of a cluster, with the groups %s: use kevy restore --cluster, or name one "+
			"of them by adding /%s%s", s, strings.Join(groups, ", "), groupFolder, groups[0])
	}
	return emptyError(s.String() + " is not an archive: it has no object " + manifestName)
}

// lostManifest returns the error for an archive that has n objects but no manifest.
func lostManifest(s Store, n int) error {
	return fmt.Errorf("%w: %s has %d objects of an archive but no %s: it is lost, or another server is about to write "+
		"it (%s)", ErrCorrupt, s, n, manifestName, remedy)
}

// remedy says what to do about a manifest that cannot be read.
const remedy = "kevy restore --from URL --rebuild-manifest makes it again if everything else is undamaged"

// outline returns the MANIFEST of the directory as which the history is shown.
func (h *history) outline() ([]byte, error) {
	o := log.Outline{HashSeed: h.HashSeed, LastTxn: h.LastTxn, Features: h.features()}
	if n := len(h.Sets); n > 0 {
		o.Set, o.SetCursor = h.Sets[n-1].ID, h.Sets[n-1].Cursors
	}
	for i := range h.Shards {
		p := &h.Shards[i]
		last := &p.Segments[len(p.Segments)-1]
		o.Shards = append(o.Shards, log.ShardOutline{
			FirstLive: p.Segments[0].Number, Newest: last.Number, Size: last.bytes(), Tail: p.End, Lineage: p.Lineage,
		})
	}
	return o.Manifest()
}

// Outage returns the first failure to download an object, such as a broken network or a full
// TMPDIR, or nil. Readers of a directory take each unreadable file for damage, so they must ask
// Outage before they trust their result.
func (f *FS) Outage() error { return f.cache.failed() }

// Closed returns the error for the first closed object that a reader has met, or nil.
func (f *FS) Closed() error {
	if err := f.cache.closed.Load(); err != nil {
		return *err
	}
	return nil
}

// Close releases what was fetched. REQUIRES: all files are closed.
func (f *FS) Close() { f.release() }

// add adds a file and its directories.
func (f *FS) add(name string, e *entry) {
	name = path.Join(f.dir, name)
	f.files[name] = e
	for name != f.dir {
		dir := path.Dir(name)
		_, known := f.dirs[dir]
		f.dirs[dir] = append(f.dirs[dir], path.Base(name))
		if known {
			return
		}
		name = dir
	}
}

// Open opens a file.
func (f *FS) Open(name string) (vfs.File, error) {
	if err := f.fill(); err != nil {
		return nil, err
	}
	if summary := f.openSummary(name); summary != nil {
		return summary, nil
	}
	e, ok := f.files[name]
	if !ok {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return &file{fs: f, entry: e}, nil
}

// ReadDir lists a directory, sorted.
func (f *FS) ReadDir(name string) ([]string, error) {
	if err := f.fill(); err != nil {
		return nil, err
	}
	names, ok := f.dirs[name]
	if !ok {
		return nil, &fs.PathError{Op: "readdir", Path: name, Err: fs.ErrNotExist}
	}
	return slices.Sorted(slices.Values(names)), nil
}

// Stat describes a file or a directory.
func (f *FS) Stat(name string) (fs.FileInfo, error) {
	if err := f.fill(); err != nil {
		return nil, err
	}
	if e, ok := f.files[name]; ok {
		return info{path.Base(name), e}, nil
	}
	if _, ok := f.dirs[name]; ok {
		return info{path.Base(name), nil}, nil
	}
	return nil, &fs.PathError{Op: "stat", Path: name, Err: fs.ErrNotExist}
}

// info describes a file, or a directory if entry is nil.
type info struct {
	name  string
	entry *entry
}

func (i info) Name() string { return i.name }
func (i info) IsDir() bool  { return i.entry == nil }
func (i info) Sys() any     { return nil }

// Size returns the size of a file in bytes.
func (i info) Size() int64 {
	if i.entry == nil {
		return 0
	}
	return i.entry.size
}

// Mode returns a mode that allows only reading.
func (i info) Mode() fs.FileMode {
	if i.entry == nil {
		return fs.ModeDir | 0o500
	}
	return 0o400
}

// ModTime returns when the archive was last brought up to date.
func (i info) ModTime() time.Time {
	if i.entry == nil {
		return time.Time{}
	}
	return time.UnixMilli(i.entry.ms)
}

func readOnly(op, name string) error {
	return &fs.PathError{Op: op, Path: name, Err: errors.New("an archive is only read")}
}

// Create fails, like every method that would change something.
func (f *FS) Create(name string) (vfs.File, error) { return nil, readOnly("create", name) }

// OpenReadWrite fails.
func (f *FS) OpenReadWrite(name string) (vfs.File, error) { return nil, readOnly("open", name) }

// Rename fails.
func (f *FS) Rename(_, name string) error { return readOnly("rename", name) }

// Remove fails.
func (f *FS) Remove(name string) error { return readOnly("remove", name) }

// RemoveAll fails.
func (f *FS) RemoveAll(name string) error { return readOnly("remove", name) }

// MkdirAll fails.
func (f *FS) MkdirAll(name string) error { return readOnly("mkdir", name) }

// SyncDir fails.
func (f *FS) SyncDir(name string) error { return readOnly("sync", name) }

// Lock fails.
func (f *FS) Lock(name string) (io.Closer, error) { return nil, readOnly("lock", name) }
