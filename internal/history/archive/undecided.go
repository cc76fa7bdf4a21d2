package archive

import (
	"context"
	"io"
	"path"
	"sync/atomic"
)

// undecidedStore is the store for an optional key. It encrypts, unless the first manifest that it
// finds is a plain one. Every user of a store reads the manifest before any other object.
type undecidedStore struct {
	Store
	encrypted *encryptedStore
	decision  atomic.Pointer[Store] // nil until a manifest was read or written
}

func (s *undecidedStore) chosen() Store {
	if decided := s.decision.Load(); decided != nil {
		return *decided
	}
	return s.encrypted
}

// decide has an effect only once, so a plain manifest that is put into the bucket later does not
// end the encryption.
func (s *undecidedStore) decide(way Store) { s.decision.CompareAndSwap(nil, &way) }

// followCluster makes the new folder of a group plain if the cluster's other archives are.
func followCluster(folder, top Store) {
	if w, ok := folder.(*watchedStore); ok && encryptionOf(top) == nil {
		if u, ok := w.Store.(*undecidedStore); ok {
			u.decide(u.Store)
		}
	}
}

func (s *undecidedStore) Load(ctx context.Context, name string, limit int64) ([]byte, string, error) {
	if s.decision.Load() == nil && path.Base(name) == manifestName {
		b, version, err := s.Store.Load(ctx, name, limit)
		if err != nil || b == nil {
			return nil, version, err
		}
		if _, err := decodeManifest(b); err == nil {
			s.decide(s.Store)
		} else if _, err := s.encrypted.openEnvelope(b); err == nil {
			s.decide(s.encrypted)
		}
	}
	return s.chosen().Load(ctx, name, limit)
}

func (s *undecidedStore) Swap(ctx context.Context, name string, b []byte, was string) (string, error) {
	version, err := s.chosen().Swap(ctx, name, b, was)
	if err == nil {
		s.decide(s.encrypted)
	}
	return version, err
}

func (s *undecidedStore) Put(ctx context.Context, name string, src io.ReaderAt, size int64) error {
	return s.chosen().Put(ctx, name, src, size)
}

func (s *undecidedStore) Get(ctx context.Context, name string, off, size int64) (io.ReadCloser, error) {
	return s.chosen().Get(ctx, name, off, size)
}

func (s *undecidedStore) List(ctx context.Context, prefix string, each func(Entry)) error {
	return s.chosen().List(ctx, prefix, each)
}

func (s *undecidedStore) ListRange(ctx context.Context, from, to string, each func(Entry)) error {
	return s.chosen().ListRange(ctx, from, to, each)
}

func (s *undecidedStore) Verifies(ctx context.Context, size int64) bool {
	return s.chosen().Verifies(ctx, size)
}
