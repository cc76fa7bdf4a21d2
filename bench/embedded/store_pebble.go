package main

import (
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// pebbleStore has no transactions. Its view is a snapshot, and its update is a batch, which is
// atomic but not isolated.
type pebbleStore struct {
	*pebble.DB
	write *pebble.WriteOptions
}

type quietLogger struct{ pebble.Logger }

func (quietLogger) Infof(string, ...any) {}

// openPebble gives the cache room for all keys, as the other stores have.
func openPebble(dir string, durable bool) (store, error) {
	db, err := pebble.Open(dir, &pebble.Options{CacheSize: 128 << 20, Logger: quietLogger{pebble.DefaultLogger}})
	return pebbleStore{db, &pebble.WriteOptions{Sync: durable}}, err
}

func (s pebbleStore) fill(d *data) error { return errors.Join(d.setEach(s.set), s.Flush()) }

func (s pebbleStore) set(key, value text) error { return s.Set(key.b, value.b, s.write) }

func pebbleRead(r pebble.Reader, key text, sum *int) error {
	value, closer, err := r.Get(key.b)
	if err != nil {
		return err
	}
	*sum += last(value)
	return closer.Close()
}

func (s pebbleStore) get(key text) (sum int, err error) {
	err = pebbleRead(s.DB, key, &sum)
	return sum, err
}

func (s pebbleStore) view(a, b text) (sum int, err error) {
	snapshot := s.NewSnapshot()
	err = errors.Join(pebbleRead(snapshot, a, &sum), pebbleRead(snapshot, b, &sum), snapshot.Close())
	return sum, err
}

func (s pebbleStore) update(a, b, value text) (sum int, err error) {
	batch := s.NewIndexedBatch()
	err = errors.Join(pebbleRead(batch, a, &sum), pebbleRead(batch, b, &sum),
		batch.Set(a.b, value.b, nil), batch.Set(b.b, value.b, nil), batch.Commit(s.write), batch.Close())
	return sum, err
}

func (s pebbleStore) walk(prefix text, _ bool) (sum int, err error) {
	it, err := s.NewIter(&pebble.IterOptions{LowerBound: prefix.b, UpperBound: append(slices.Clip(prefix.b), 0xff)})
	if err != nil {
		return 0, err
	}
	for ok := it.First(); ok; ok = it.Next() {
		sum += last(it.Value())
	}
	return sum, it.Close()
}
