package vault

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"

	"filippo.io/age"

	"github.com/kevydb/kevy/log"
)

// Fetch opens size bytes of a file from off on, or all the rest if size is -1.
type Fetch func(off, size int64) (io.ReadCloser, error)

// File reads one encrypted object. A range in its middle also needs the header and the last chunk,
// so a File remembers these. It is safe for concurrent use.
type File struct {
	key  *Key
	name string

	mu        sync.Mutex
	header    *header // nil until it is read
	lastChunk []byte  // as it is stored; nil until it is read
}

// File returns a reader for the object with a name.
func (k *Key) File(name string) *File { return &File{key: k, name: name} }

// Open is Fetch for the plaintext. No byte is returned before it is authenticated. An error, also
// of a later Read, is one of fetch, or matches ErrKey or log.ErrCorrupt.
func (f *File) Open(fetch Fetch, off, size int64) (_ io.ReadCloser, err error) {
	r := &reader{file: f, source: source{fetch: fetch}}
	if off < plainChunk {
		r.plain, err = r.fromStart(off, size)
	} else {
		r.plain, err = r.inMiddle(off, size)
	}
	if err != nil {
		return nil, errors.Join(r.explain(err), r.Close())
	}
	return r, nil
}

// Check returns nil if the key opens the file. It reads only the header. Its errors are those of
// Open.
func (f *File) Check(fetch Fetch) error {
	r := &reader{file: f, source: source{fetch: fetch}}
	r.source.seek(0, headerBytes)
	if _, err := f.key.readHeader(f.name, &r.source); err != nil {
		return errors.Join(r.explain(err), r.Close())
	}
	return r.Close()
}

// reader is an open range of a plaintext.
type reader struct {
	file   *File
	source source
	plain  io.Reader
}

func (r *reader) Read(p []byte) (int, error) {
	n, err := r.plain.Read(p)
	if err != nil && err != io.EOF { //nolint:errorlint // a wrapped EOF is a file that is cut
		err = r.explain(err)
	}
	return n, err
}

func (r *reader) Close() error { return r.source.close() }

// explain tells a failed download and a wrong key from damage.
func (r *reader) explain(err error) error {
	if r.source.err != nil || errors.Is(err, ErrKey) {
		return cmp.Or(r.source.err, err)
	}
	return fmt.Errorf("%w: the encrypted object %s is damaged: %s", log.ErrCorrupt, r.file.name, err.Error())
}

// fromStart reads a range that begins in the first chunk, with one request.
func (r *reader) fromStart(off, size int64) (io.Reader, error) {
	if size < 0 {
		r.source.seek(0, -1)
		size = math.MaxInt64
	} else {
		r.source.seek(0, chunkAt(chunksFor(off+size)))
	}
	f := r.file
	h, err := f.key.readHeader(f.name, &r.source)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	f.header = cmp.Or(f.header, h)
	f.mu.Unlock()

	plain, err := age.Decrypt(io.MultiReader(bytes.NewReader(h.bytes), &r.source), h.fileKey)
	if err == nil {
		_, err = io.CopyN(io.Discard, plain, min(off, h.size))
	}
	return io.LimitReader(plain, size), err
}

// inMiddle reads any other range, with one request once the file's ends are known.
func (r *reader) inMiddle(off, size int64) (io.Reader, error) {
	v, err := r.file.ends(&r.source)
	if err != nil {
		return nil, err
	}
	off = min(off, v.size)
	if size < 0 || size > v.size-off {
		size = v.size - off
	}
	v.end = min(chunkAt(chunksFor(off+size)), v.lastAt())
	plain, _, err := age.DecryptReaderAt(v, StoredSize(v.size), v.fileKey)
	return io.NewSectionReader(plain, off, size), err
}

// ends fetches the header and the last chunk, unless they are known, and returns a view with them.
func (f *File) ends(s *source) (_ *view, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.header == nil {
		s.seek(0, headerBytes)
		if f.header, err = f.key.readHeader(f.name, s); err != nil {
			return nil, err
		}
	}

	v := &view{header: f.header, lastChunk: f.lastChunk, source: s}
	if v.lastChunk == nil {
		// One byte more shows a file that is too long.
		want := StoredSize(v.size) - v.lastAt()
		s.seek(v.lastAt(), want+1)
		if v.lastChunk, err = io.ReadAll(io.LimitReader(s, want+1)); err != nil || int64(len(v.lastChunk)) != want {
			return nil, cmp.Or(err, errors.New("it does not end where its header says"))
		}
		f.lastChunk = v.lastChunk
	}
	return v, nil
}

// view shows a file to age.DecryptReaderAt, which asks for each chunk separately. The chunks
// between the file's ends all come from one request.
type view struct {
	*header
	lastChunk []byte
	source    *source
	end       int64 // of the chunks that will be read
}

func (v *view) lastAt() int64 { return chunkAt(max(chunksFor(v.size), 1) - 1) }

// ReadAt implements io.ReaderAt.
func (v *view) ReadAt(p []byte, off int64) (int, error) {
	switch {
	case off < headerBytes:
		return bytes.NewReader(v.bytes).ReadAt(p, off) // the parser reads ahead, and can do without
	case off >= v.lastAt():
		return bytes.NewReader(v.lastChunk).ReadAt(p, off-v.lastAt())
	case off != v.source.pos || v.source.body == nil:
		v.source.seek(off, v.end-off)
	}
	return io.ReadFull(v.source, p)
}

// source is the stored bytes of a file. It keeps the first error of the store.
type source struct {
	fetch Fetch
	body  io.ReadCloser // nil: no request is open
	pos   int64
	err   error
}

// seek begins a new request. The next Read reports its failure.
func (s *source) seek(off, size int64) {
	if s.err = cmp.Or(s.err, s.close()); s.err == nil {
		s.body, s.err = s.fetch(off, size)
		s.pos = off
	}
}

func (s *source) Read(p []byte) (int, error) {
	if s.err != nil {
		return 0, s.err
	}
	n, err := s.body.Read(p)
	s.pos += int64(n)
	if err != io.EOF { //nolint:errorlint // a wrapped EOF is a broken connection
		s.err = err
	}
	return n, err
}

func (s *source) close() (err error) {
	if s.body != nil {
		err, s.body = s.body.Close(), nil
	}
	return err
}
