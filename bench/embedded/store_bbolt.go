package main

import (
	"bytes"
	"errors"
	"path/filepath"

	"go.etcd.io/bbolt"
)

type boltStore struct{ *bbolt.DB }

var bucket = []byte("b")

func openBolt(dir string, durable bool) (store, error) {
	o := *bbolt.DefaultOptions
	o.NoSync = !durable
	db, err := bbolt.Open(filepath.Join(dir, "db"), 0o600, &o)
	return boltStore{db}, err
}

// fill writes in batches: bbolt splits its pages only at a commit.
func (s boltStore) fill(d *data) (err error) {
	const batch = 5000
	for from := 0; from < len(d.keys) && err == nil; from += batch {
		part := data{keys: d.keys[from:min(from+batch, len(d.keys))], values: d.values[from:]}
		err = s.Update(func(tx *bbolt.Tx) error {
			keys, err := tx.CreateBucketIfNotExists(bucket)
			if err != nil {
				return err
			}
			return part.setEach(func(key, value text) error { return keys.Put(key.b, value.b) })
		})
	}
	return err
}

func (s boltStore) set(key, value text) error {
	return s.Update(func(tx *bbolt.Tx) error { return tx.Bucket(bucket).Put(key.b, value.b) })
}

func (s boltStore) get(key text) (sum int, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		sum = last(tx.Bucket(bucket).Get(key.b))
		return nil
	})
	return sum, err
}

func (s boltStore) view(a, b text) (sum int, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		keys := tx.Bucket(bucket)
		sum = last(keys.Get(a.b)) + last(keys.Get(b.b))
		return nil
	})
	return sum, err
}

func (s boltStore) update(a, b, value text) (sum int, err error) {
	err = s.Update(func(tx *bbolt.Tx) error {
		keys := tx.Bucket(bucket)
		sum = last(keys.Get(a.b)) + last(keys.Get(b.b))
		return errors.Join(keys.Put(a.b, value.b), keys.Put(b.b, value.b))
	})
	return sum, err
}

func (s boltStore) walk(prefix text, _ bool) (sum int, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket(bucket).Cursor()
		for key, value := c.Seek(prefix.b); bytes.HasPrefix(key, prefix.b); key, value = c.Next() {
			sum += last(value)
		}
		return nil
	})
	return sum, err
}
