package main

import (
	"errors"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/log"
)

type kevyStore struct{ *kevy.Store }

func openKevy(dir string, durable bool) (store, error) {
	cfg := kevy.DefaultConfig().WithDir(dir)
	if durable {
		cfg.Fsync = log.Always
	}
	s, err := kevy.Open(cfg)
	return kevyStore{s}, err
}

func (s kevyStore) fill(d *data) error { return d.setEach(s.set) }

func (s kevyStore) set(key, value text) error { return s.Set(key.s, value.b) }

func (s kevyStore) get(key text) (int, error) {
	value, _, err := s.Get(key.s)
	return last(value), err
}

func kevyRead(tx *kevy.Tx, a, b text) (int, error) {
	x, _, errA := tx.Get(a.s)
	y, _, errB := tx.Get(b.s)
	return last(x) + last(y), errors.Join(errA, errB)
}

func (s kevyStore) view(a, b text) (sum int, err error) {
	err = s.View(func(tx *kevy.Tx) (err error) {
		sum, err = kevyRead(tx, a, b)
		return err
	})
	return sum, err
}

func (s kevyStore) update(a, b, value text) (sum int, err error) {
	err = s.Update(func(tx *kevy.Tx) (err error) {
		sum, err = kevyRead(tx, a, b)
		return errors.Join(err, tx.Set(a.s, value.b), tx.Set(b.s, value.b))
	})
	return sum, err
}

func (s kevyStore) walk(prefix text, keep bool) (sum int, _ error) {
	for item, err := range s.Range(kevy.RangeOptions{Prefix: prefix.s, ReuseValue: !keep}) {
		if err != nil {
			return 0, err
		}
		sum += last(item.Value)
	}
	return sum, nil
}
