package main

import (
	"errors"

	"github.com/dgraph-io/badger/v4"
)

type badgerStore struct{ *badger.DB }

func openBadger(dir string, durable bool) (store, error) {
	db, err := badger.Open(badger.DefaultOptions(dir).WithSyncWrites(durable).WithLogger(nil))
	return badgerStore{db}, err
}

func (s badgerStore) fill(d *data) error {
	batch := s.NewWriteBatch()
	return errors.Join(d.setEach(func(key, value text) error { return batch.Set(key.b, value.b) }), batch.Flush())
}

func (s badgerStore) set(key, value text) error {
	return s.Update(func(tx *badger.Txn) error { return tx.Set(key.b, value.b) })
}

func badgerValue(item *badger.Item, sum *int) error {
	return item.Value(func(value []byte) error {
		*sum += last(value)
		return nil
	})
}

func badgerRead(tx *badger.Txn, key text, sum *int) error {
	item, err := tx.Get(key.b)
	if err != nil {
		return err
	}
	return badgerValue(item, sum)
}

func (s badgerStore) get(key text) (sum int, err error) {
	err = s.View(func(tx *badger.Txn) error { return badgerRead(tx, key, &sum) })
	return sum, err
}

func (s badgerStore) view(a, b text) (sum int, err error) {
	err = s.View(func(tx *badger.Txn) error { return errors.Join(badgerRead(tx, a, &sum), badgerRead(tx, b, &sum)) })
	return sum, err
}

func (s badgerStore) update(a, b, value text) (sum int, err error) {
	for {
		sum = 0
		err = s.Update(func(tx *badger.Txn) error {
			return errors.Join(badgerRead(tx, a, &sum), badgerRead(tx, b, &sum), tx.Set(a.b, value.b), tx.Set(b.b, value.b))
		})
		if !errors.Is(err, badger.ErrConflict) {
			return sum, err
		}
	}
}

func (s badgerStore) walk(prefix text, _ bool) (sum int, err error) {
	err = s.View(func(tx *badger.Txn) (err error) {
		it := tx.NewIterator(badger.IteratorOptions{Prefix: prefix.b})
		defer it.Close()
		for it.Rewind(); it.Valid() && err == nil; it.Next() {
			err = badgerValue(it.Item(), &sum)
		}
		return err
	})
	return sum, err
}
