package main

import (
	"errors"
	"path/filepath"
	"strings"

	"github.com/tidwall/buntdb"
)

type buntStore struct{ *buntdb.DB }

func openBunt(dir string, durable bool) (store, error) {
	db, err := buntdb.Open(filepath.Join(dir, "db"))
	if err != nil || !durable {
		return buntStore{db}, err
	}
	var cfg buntdb.Config
	err = db.ReadConfig(&cfg)
	cfg.SyncPolicy = buntdb.Always
	return buntStore{db}, errors.Join(err, db.SetConfig(cfg))
}

func (s buntStore) fill(d *data) error { return d.setEach(s.set) }

func buntSet(tx *buntdb.Tx, key, value text) error {
	_, _, err := tx.Set(key.s, value.s, nil)
	return err
}

func (s buntStore) set(key, value text) error {
	return s.Update(func(tx *buntdb.Tx) error { return buntSet(tx, key, value) })
}

func (s buntStore) get(key text) (sum int, err error) {
	err = s.View(func(tx *buntdb.Tx) error {
		value, err := tx.Get(key.s)
		sum = last(value)
		return err
	})
	return sum, err
}

func buntRead(tx *buntdb.Tx, a, b text) (int, error) {
	x, errA := tx.Get(a.s)
	y, errB := tx.Get(b.s)
	return last(x) + last(y), errors.Join(errA, errB)
}

func (s buntStore) view(a, b text) (sum int, err error) {
	err = s.View(func(tx *buntdb.Tx) (err error) {
		sum, err = buntRead(tx, a, b)
		return err
	})
	return sum, err
}

func (s buntStore) update(a, b, value text) (sum int, err error) {
	err = s.Update(func(tx *buntdb.Tx) (err error) {
		sum, err = buntRead(tx, a, b)
		return errors.Join(err, buntSet(tx, a, value), buntSet(tx, b, value))
	})
	return sum, err
}

func (s buntStore) walk(prefix text, _ bool) (sum int, err error) {
	err = s.View(func(tx *buntdb.Tx) error {
		return tx.AscendGreaterOrEqual("", prefix.s, func(key, value string) bool {
			if !strings.HasPrefix(key, prefix.s) {
				return false
			}
			sum += last(value)
			return true
		})
	})
	return sum, err
}
