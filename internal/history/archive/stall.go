package archive

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// stallLimit is how long a call of the store may make no progress before Status reports an error.
const stallLimit = 2 * time.Minute

// watchedStore is a Store that notices calls that hang. A pass reports its error only when it
// ends, and a call to a network file system whose server is gone neither ends nor can be cancelled.
type watchedStore struct {
	Store
	now    func() int64
	calls  atomic.Int32 // calls that are running
	lastMS atomic.Int64 // unix ms when a call last began or made progress
}

// stalled returns an error if a call has made no progress for stallLimit. Any goroutine may call
// it.
func (s *watchedStore) stalled() error {
	if s.calls.Load() == 0 {
		return nil
	}
	quiet := time.Duration(s.now()-s.lastMS.Load()) * time.Millisecond
	if quiet < stallLimit {
		return nil
	}
	return fmt.Errorf("archive: a transfer to or from %s has made no progress for %s", s, quiet.Round(time.Second))
}

func (s *watchedStore) progress() { s.lastMS.Store(s.now()) }

// watch notes that a call begins. The caller must call end when it returns.
func (s *watchedStore) watch() (end func()) {
	s.progress()
	s.calls.Add(1)
	return func() { s.calls.Add(-1) }
}

func (s *watchedStore) Put(ctx context.Context, name string, src io.ReaderAt, size int64) error {
	defer s.watch()()
	return s.Store.Put(ctx, name, watchedSource{src, s}, size)
}

func (s *watchedStore) Get(ctx context.Context, name string, off, size int64) (io.ReadCloser, error) {
	defer s.watch()()
	r, err := s.Store.Get(ctx, name, off, size)
	if err != nil {
		return nil, err
	}
	return watchedObject{r, s}, nil
}

func (s *watchedStore) List(ctx context.Context, prefix string, each func(Entry)) error {
	defer s.watch()()
	return s.Store.List(ctx, prefix, s.watchList(each))
}

func (s *watchedStore) ListRange(ctx context.Context, from, to string, each func(Entry)) error {
	defer s.watch()()
	return s.Store.ListRange(ctx, from, to, s.watchList(each))
}

// watchList counts each listed object as progress.
func (s *watchedStore) watchList(each func(Entry)) func(Entry) {
	return func(e Entry) {
		s.progress()
		each(e)
	}
}

func (s *watchedStore) Delete(ctx context.Context, name string) error {
	defer s.watch()()
	return s.Store.Delete(ctx, name)
}

func (s *watchedStore) Load(ctx context.Context, name string, limit int64) ([]byte, string, error) {
	defer s.watch()()
	return s.Store.Load(ctx, name, limit)
}

func (s *watchedStore) Version(ctx context.Context, name string) (string, error) {
	defer s.watch()()
	return s.Store.Version(ctx, name)
}

func (s *watchedStore) Swap(ctx context.Context, name string, b []byte, was string) (string, error) {
	defer s.watch()()
	return s.Store.Swap(ctx, name, b, was)
}

func (s *watchedStore) Guarded(ctx context.Context) (bool, error) {
	defer s.watch()()
	return s.Store.Guarded(ctx)
}

func (s *watchedStore) Abandoned(ctx context.Context, before time.Time, wanted func(string) bool) (int, error) {
	defer s.watch()()
	return s.Store.Abandoned(ctx, before, wanted)
}

// watchedSource is the content of an upload. The upload makes progress while it reads on.
type watchedSource struct {
	src io.ReaderAt
	s   *watchedStore
}

// ReadAt implements io.ReaderAt.
func (w watchedSource) ReadAt(p []byte, off int64) (int, error) {
	w.s.progress()
	return w.src.ReadAt(p, off)
}

// watchedObject is a download. Each Read counts as a call of the store.
type watchedObject struct {
	io.ReadCloser
	s *watchedStore
}

// Read implements io.Reader.
func (w watchedObject) Read(p []byte) (int, error) {
	defer w.s.watch()()
	return w.ReadCloser.Read(p)
}
