package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"sync"

	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/vfs"
)

type keyInContext struct{}

// WithKey returns a context in which Open uses a key. nil stands for archives without one.
func WithKey(ctx context.Context, key *vault.Key) context.Context {
	return context.WithValue(ctx, keyInContext{}, key)
}

// KeyOf returns the key of a context, or nil.
func KeyOf(ctx context.Context) *vault.Key {
	key, _ := ctx.Value(keyInContext{}).(*vault.Key)
	return key
}

// Open is OpenStore for an archive that is encrypted with the key of ctx, if that has one.
func Open(ctx context.Context, url string) (Store, error) {
	s, err := OpenStore(url)
	key := KeyOf(ctx)
	if err != nil || key == nil {
		return s, err
	}
	encrypted := &encryptedStore{Store: s, key: key}
	if key.Optional {
		return &undecidedStore{Store: s, encrypted: encrypted}, nil
	}
	if err := key.Check(); err != nil {
		return nil, err
	}
	return encrypted, nil
}

// encryptionOf returns the store that encrypts the objects of s, or nil.
func encryptionOf(s Store) *encryptedStore {
	switch s := s.(type) {
	case *watchedStore:
		return encryptionOf(s.Store)
	case *undecidedStore:
		return encryptionOf(s.chosen())
	case *encryptedStore:
		return s
	}
	return nil
}

// encryptedStore keeps each object in another store as an age file. Its callers see only
// plaintexts and their sizes.
type encryptedStore struct {
	Store
	key *vault.Key

	mu    sync.Mutex
	files map[string]*vault.File // see forReader; nil: nothing is remembered
}

// mostFiles limits the objects whose ends a reader remembers, at up to 64 KiB each.
const mostFiles = 128

// forReader returns a store in which further ranges of an object cost one request each. The
// archiver does without, because it reads to learn what the store has now.
func forReader(s Store) Store {
	if u, ok := s.(*undecidedStore); ok {
		s = u.chosen()
	}
	if e, ok := s.(*encryptedStore); ok {
		return &encryptedStore{Store: e.Store, key: e.key, files: make(map[string]*vault.File)}
	}
	return s
}

func (s *encryptedStore) file(name string) *vault.File {
	if s.files == nil {
		return s.key.File(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.files[name] == nil {
		if len(s.files) == mostFiles {
			clear(s.files)
		}
		s.files[name] = s.key.File(name)
	}
	return s.files[name]
}

func (s *encryptedStore) Put(ctx context.Context, name string, src io.ReaderAt, size int64) error {
	file, err := s.key.Encrypt(name, io.NewSectionReader(src, 0, size), size)
	if err != nil {
		return err
	}
	return s.Store.Put(ctx, name, &stream{Reader: file}, vault.StoredSize(size))
}

// stream is the content of an upload that can be read only once, in order. age gives other bytes
// each time that it encrypts an object.
type stream struct {
	io.Reader
	pos int64
}

// ReadAt implements io.ReaderAt.
func (s *stream) ReadAt(p []byte, off int64) (int, error) {
	if off != s.pos {
		return 0, fmt.Errorf("archive: an encrypted upload at byte %d can't continue at %d", s.pos, off)
	}
	n, err := io.ReadFull(s.Reader, p)
	s.pos += int64(n)
	return n, err
}

func (s *encryptedStore) Get(ctx context.Context, name string, off, size int64) (io.ReadCloser, error) {
	file := s.key.File(name)
	if size >= 0 { // further ranges may follow
		file = s.file(name)
	}
	r, err := file.Open(s.fetch(ctx, name), off, size)
	return r, closedByKey(err)
}

// opens returns nil if the key opens an object. It reads only the header.
func (s *encryptedStore) opens(ctx context.Context, name string) error {
	return closedByKey(s.key.File(name).Check(s.fetch(ctx, name)))
}

func (s *encryptedStore) fetch(ctx context.Context, name string) vault.Fetch {
	return func(off, size int64) (io.ReadCloser, error) { return s.Store.Get(ctx, name, off, size) }
}

// closedByKey marks the error for a wrong key of one object. That of the manifest stays as it is,
// because no reader can go on without the manifest.
func closedByKey(err error) error {
	if errors.Is(err, vault.ErrKey) {
		return closedError{err}
	}
	return err
}

func (s *encryptedStore) List(ctx context.Context, prefix string, each func(Entry)) error {
	return s.Store.List(ctx, prefix, withPlainSizes(each))
}

func (s *encryptedStore) ListRange(ctx context.Context, from, to string, each func(Entry)) error {
	return s.Store.ListRange(ctx, from, to, withPlainSizes(each))
}

func withPlainSizes(each func(Entry)) func(Entry) {
	return func(e Entry) {
		e.Size = vault.PlainSize(e.Size)
		each(e)
	}
}

func (s *encryptedStore) Verifies(ctx context.Context, size int64) bool {
	return s.Store.Verifies(ctx, vault.StoredSize(size))
}

// envelope is the object ARCHIVE of an encrypted archive, as JSON with a checksum. Older versions
// refuse it for its number. A bare age file would look damaged to them, and invite a rebuild.
type envelope struct {
	Version int    `json:"version"`
	Age     []byte `json:"age"` // the encrypted manifest, which has a version of its own
}

// envelopeVersion lies far beyond the versions of manifests.
const envelopeVersion = 1000

var (
	errEncrypted = fmt.Errorf("the archive is encrypted: name the file with its key in --%w or KEVY_ARCHIVE_KEY_FILE",
		vault.ErrKey)
	errPlain = fmt.Errorf("the archive is not encrypted: use it without %w, or begin an encrypted one at a new URL",
		vault.ErrKey)
)

// Swap is for the manifest.
func (s *encryptedStore) Swap(ctx context.Context, name string, b []byte, was string) (string, error) {
	file, err := s.key.Encrypt(name, bytes.NewReader(b), int64(len(b)))
	if err == nil {
		b, err = io.ReadAll(file)
	}
	if err == nil {
		b, err = json.Marshal(envelope{envelopeVersion, b})
	}
	if err != nil {
		return "", err
	}
	return s.Store.Swap(ctx, name, vfs.AddChecksum(append(b, '\n')), was)
}

func (s *encryptedStore) Load(ctx context.Context, name string, limit int64) ([]byte, string, error) {
	b, version, err := s.Store.Load(ctx, name, 2*vault.StoredSize(limit)) // with room for an envelope
	if err != nil || b == nil {
		return nil, version, err
	}
	if path.Base(name) == manifestName { // perhaps that of a group, which was written in its folder
		b, err = s.openEnvelope(b)
	} else {
		b, err = s.decrypt(name, b)
		err = closedByKey(err)
	}
	if err != nil {
		return nil, "", fmt.Errorf("%s/%s: %w", s, name, err)
	}
	return b, version, nil
}

// openEnvelope returns the manifest in the object ARCHIVE.
func (s *encryptedStore) openEnvelope(b []byte) ([]byte, error) {
	var e envelope
	doc, whole := vfs.CutChecksum(b)
	switch err := json.Unmarshal(doc, &e); {
	case err != nil || !whole:
		return nil, fmt.Errorf("%w: wrong checksum (%s)", ErrCorrupt, remedy)
	case e.Version < envelopeVersion:
		return nil, errPlain
	case e.Version > envelopeVersion:
		return nil, fmt.Errorf("%w: archive version %d, newest known is %d", ErrVersion, e.Version, envelopeVersion)
	}
	return s.decrypt(manifestName, e.Age)
}

func (s *encryptedStore) decrypt(name string, file []byte) ([]byte, error) {
	whole := func(int64, int64) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(file)), nil }
	r, err := s.key.File(name).Open(whole, 0, -1)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
