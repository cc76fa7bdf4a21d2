package log

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/vfs"
)

const (
	manifestName = "MANIFEST"
	manifestTemp = "MANIFEST.tmp"
	// manifestVersion is the first version. Package dataformat has the later ones.
	manifestVersion = 1
	// markersVersion is the version that allows markers without the field Markers.
	markersVersion = 4
)

// maxManifest only keeps a stray file out of memory. A manifest grows with each generation that is
// kept, by about 190 bytes a shard, and must stay readable however many there are.
const maxManifest = 4 << 30

// MaxShards is the largest number of shards. A group over several shards names them in 64 bits.
const MaxShards = 64

// manifest is the content of DIR/MANIFEST: a JSON document, then a line "crc32c <8 hex>" with the
// checksum of all bytes before that line.
type manifest struct {
	Version  int    `json:"version"`
	HashSeed uint64 `json:"hash_seed"`
	Clean    bool   `json:"clean"`
	LastTxn  uint64 `json:"last_transaction"`
	// Follower: the log is a copy of a primary's log and continues in the primary's generations.
	// See follow.go.
	Follower bool `json:"follower,omitempty"`
	// Markers says that a directory of a later version than markersVersion may have markers.
	Markers bool `json:"markers,omitempty"`
	// Rare has the other features that the version alone does not allow.
	Rare     dataformat.Features `json:"features,omitempty"`
	Snapshot *snapshotRef        `json:"snapshot,omitempty"`
	// Pins are the retention pins by name: a cursor for each shard, from which on nothing is
	// dropped.
	Pins   map[string][]Cursor `json:"floors,omitempty"`
	Shards []shardManifest     `json:"shards"`
}

// snapshotRef names the newest snapshot set and its cursor for each shard.
type snapshotRef struct {
	ID      string   `json:"id"`
	Cursors []Cursor `json:"cursors"`
}

type shardManifest struct {
	FirstLive uint64    `json:"first_live"` // oldest segment that is part of the log
	End       *shardEnd `json:"end,omitempty"`
	// Unborn is the number of a segment that is being made for another base. It is not part of the
	// log yet. 0: there is none.
	Unborn uint64 `json:"unborn,omitempty"`
	// Rewound: the log was rewound to End. What the files hold after that is not part of the log.
	Rewound bool      `json:"cut,omitempty"`
	Lineage []Lineage `json:"lineage"` // oldest first; the last one is current
}

// shardEnd is where a shard's log ends: the place at which it was closed cleanly or to which it was
// rewound.
type shardEnd struct {
	Segment uint64 `json:"segment"`
	Size    int64  `json:"size"`
	Cursor  Cursor `json:"cursor"`
}

func (m *manifest) clone() *manifest {
	c := *m
	if m.Snapshot != nil {
		s := *m.Snapshot
		s.Cursors = append([]Cursor(nil), s.Cursors...)
		c.Snapshot = &s
	}
	c.Pins = maps.Clone(m.Pins)
	c.Shards = make([]shardManifest, len(m.Shards))
	for i, s := range m.Shards {
		s.Lineage = append([]Lineage(nil), s.Lineage...)
		if s.End != nil {
			end := *s.End
			s.End = &end
		}
		c.Shards[i] = s
	}
	return &c
}

// dirty changes the manifest to that of a directory in use.
func (m *manifest) dirty() {
	m.Clean = false
	for i := range m.Shards {
		m.Shards[i].End, m.Shards[i].Unborn, m.Shards[i].Rewound = nil, 0, false
	}
}

func (s *shardManifest) current() uint64 { return s.Lineage[len(s.Lineage)-1].Generation }

// validate checks the rules that every manifest must fulfil. Both encode and decodeManifest call
// it.
func (m *manifest) validate() error {
	if n := len(m.Shards); n < 1 || n > MaxShards {
		return corruptf("manifest: %d shards", n)
	}

	if s := m.Snapshot; s != nil && (s.ID == "" || len(s.Cursors) != len(m.Shards)) {
		return corruptf("manifest: snapshot %q with %d cursors for %d shards", s.ID, len(s.Cursors), len(m.Shards))
	}

	for name, from := range m.Pins {
		if len(from) != len(m.Shards) {
			return corruptf("manifest: pin %q with %d cursors for %d shards", name, len(from), len(m.Shards))
		}
	}

	for i := range m.Shards {
		s := &m.Shards[i]
		if len(s.Lineage) == 0 || s.FirstLive == 0 || (s.End != nil) != m.Clean || s.Rewound && !m.Clean {
			return corruptf("manifest: shard %d is incomplete", i)
		}

		// Generation ids grow, and a parent is older than its child.
		last := uint64(0)
		for _, l := range s.Lineage {
			if l.Generation <= last || l.Generation > maxGeneration || l.Parent >= l.Generation {
				return corruptf("manifest: shard %d: generation %d after %d, parent %d", i, l.Generation, last, l.Parent)
			}
			last = l.Generation
		}
	}
	return nil
}

func (m *manifest) encode() ([]byte, error) {
	if err := m.validate(); err != nil {
		return nil, err
	}
	b, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return nil, err
	}
	return vfs.AddChecksum(append(b, '\n')), nil
}

// decodeManifest reads what encode wrote. The error matches ErrVersion for a version that this
// program does not know, and ErrCorrupt for anything else that is wrong.
func decodeManifest(b []byte) (*manifest, error) {
	doc, ok := vfs.CutChecksum(b)
	if !ok {
		return nil, corruptf("manifest of %d bytes: wrong checksum", len(b))
	}
	var v struct{ Version int }
	if err := json.Unmarshal(doc, &v); err != nil {
		return nil, corruptf("manifest: %v", err)
	}
	if v.Version < manifestVersion || v.Version > dataformat.Newest() {
		return nil, fmt.Errorf("%w: manifest version %d, newest known is %d", ErrVersion, v.Version, dataformat.Newest())
	}
	m := &manifest{}
	if err := json.Unmarshal(doc, m); err != nil {
		return nil, corruptf("manifest: %v", err)
	}
	return m, m.validate()
}

// readManifest returns the manifest of a directory, or nil without an error if there is none.
func readManifest(fsys vfs.FS, dir string) (*manifest, error) {
	name := path.Join(dir, manifestName)
	b, err := readFile(fsys, name, maxManifest)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	m, err := decodeManifest(b)
	if err != nil {
		err = &CorruptError{File: name, Position: -1, Err: err}
	}
	if errors.Is(err, ErrCorrupt) {
		err = fmt.Errorf("%w: %s", err, rebuildAdvice(dir))
	}
	if err != nil {
		return nil, err
	}
	return m, nil
}

// noManifest returns the error for a directory without a manifest. It says whether kevy has made
// the directory, and what the user can do.
func noManifest(fsys vfs.FS, dir string) error {
	if _, err := fsys.Stat(dir); err != nil {
		return err
	}
	fresh, err := isNew(fsys, dir)
	switch {
	case err != nil:
		return err
	case fresh:
		return fmt.Errorf("%w: %s is not a data directory of kevy", ErrNoManifest, dir)
	}
	return fmt.Errorf("%w: %s is lost; %s", ErrNoManifest, path.Join(dir, manifestName), rebuildAdvice(dir))
}

// rebuildAdvice says what the user can do if the manifest is lost or damaged.
func rebuildAdvice(dir string) string {
	return fmt.Sprintf("kevy restore --from %s --to NEWDIR --rebuild-manifest makes a new directory if all other files "+
		"are undamaged", dir)
}

// replaced says which manifest is on disk after replaceManifest.
type replaced int

const (
	untouched replaced = iota // certainly the old one
	unknown                   // after an error: the old or the new one, now or after a crash
)

// writeManifest replaces the manifest atomically and durably.
func writeManifest(fsys vfs.FS, dir string, m *manifest) error {
	f, err := createTemp(fsys, dir)
	if err == nil {
		_, err = replaceManifest(fsys, dir, f, m)
	}
	return err
}

// createTemp makes the file to which the next manifest is written.
func createTemp(fsys vfs.FS, dir string) (vfs.File, error) {
	temp := path.Join(dir, manifestTemp)
	err := vfs.RemoveIfThere(fsys, temp)
	if err == nil {
		var f vfs.File
		if f, err = fsys.Create(temp); err == nil {
			return f, nil
		}
	}
	return nil, fmt.Errorf("log: writing %s: %w", temp, err)
}

// replaceManifest is writeManifest with a file that createTemp has made. It closes that file and
// opens no other. After an error it says whether the old manifest is certainly still in place.
func replaceManifest(fsys vfs.FS, dir string, f vfs.File, m *manifest) (replaced, error) {
	temp := path.Join(dir, manifestTemp)
	b, err := m.encode()
	if err == nil {
		_, err = f.WriteAt(b, 0)
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = fsys.Remove(temp) // if this fails, the next publication removes the file
		return untouched, fmt.Errorf("log: writing %s: %w", temp, err)
	}
	if err := fsys.Rename(temp, path.Join(dir, manifestName)); err != nil {
		return unknown, fmt.Errorf("log: publishing the manifest: %w", err)
	}
	if err := fsys.SyncDir(dir); err != nil {
		return unknown, fmt.Errorf("log: publishing the manifest: %w", err)
	}
	return unknown, nil
}

// reserveManifest is createTemp, and reserves disk space for a manifest somewhat longer than m.
// With that file open, a manifest can be published even if space or file descriptors run out.
func reserveManifest(fsys vfs.FS, dir string, m *manifest) (vfs.File, error) {
	b, err := m.encode()
	if err != nil {
		return nil, err
	}
	f, err := createTemp(fsys, dir)
	if err != nil {
		return nil, err
	}
	if err := f.Preallocate(0, int64(2*len(b))); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// readFile reads a file of at most limit bytes. A larger one is a *CorruptError.
func readFile(fsys vfs.FS, name string, limit int64) ([]byte, error) {
	b, err := vfs.ReadFile(fsys, name, limit)
	switch {
	case errors.Is(err, vfs.ErrTooLarge):
		return nil, &CorruptError{File: name, Position: -1, Err: corruptf("%v", err)}
	case err != nil:
		return nil, fmt.Errorf("log: reading %s: %w", name, err)
	}
	return b, nil
}
