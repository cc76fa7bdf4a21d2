package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/process"
)

const (
	valueBytes = 100
	perPrefix  = 100 // keys that differ only in their last two digits
	lastByte   = 1   // of each value: the reads add these up, so they must touch the values
)

// text is a key or a value in both forms, so that no store pays for a conversion.
type text struct {
	s string
	b []byte
}

func textOf(s string) text { return text{s, []byte(s)} }

// data has the keys in random order, as an application would create them.
type data struct{ keys, prefixes, values []text }

func newData(keys int) *data {
	d, r := &data{}, rand.New(rand.NewPCG(1, 2))
	for _, n := range r.Perm(keys) {
		d.keys = append(d.keys, textOf(fmt.Sprintf("user:%08d", n)))
		value := make([]byte, valueBytes)
		for i := range value {
			value[i] = 'a' + byte(r.IntN(26))
		}
		value[valueBytes-1] = lastByte
		d.values = append(d.values, textOf(string(value)))
	}
	for n := range keys / perPrefix {
		d.prefixes = append(d.prefixes, textOf(fmt.Sprintf("user:%06d", n)))
	}
	return d
}

func pick(from []text) text { return from[rand.IntN(len(from))] }

// row is one measurement. Its call returns the sum of the last bytes of the values it has read.
type row struct {
	name       string
	reads      int
	call       func(store, *data) (int, error)
	goroutines int
	durable    bool
}

// allRows has the reads first, so that they don't pay for background work after the writes.
func allRows() (rows []row) {
	set := func(s store, d *data) (int, error) { return 0, s.set(pick(d.keys), pick(d.values)) }
	update := func(s store, d *data) (int, error) { return s.update(pick(d.keys), pick(d.keys), pick(d.values)) }
	walk := func(keep bool) func(store, *data) (int, error) {
		return func(s store, d *data) (int, error) { return s.walk(pick(d.prefixes), keep) }
	}
	for _, r := range []row{
		{name: "Get", reads: 1, call: func(s store, d *data) (int, error) { return s.get(pick(d.keys)) }},
		{name: "View", reads: 2, call: func(s store, d *data) (int, error) { return s.view(pick(d.keys), pick(d.keys)) }},
		{name: "Range", reads: perPrefix, call: walk(true)},
		{name: "Range, ReuseValue", reads: perPrefix, call: walk(false)},
		{name: "Set", call: set},
		{name: "Update", reads: 2, call: update},
		{name: "Set, durable", call: set, durable: true},
		{name: "Update, durable", reads: 2, call: update, durable: true},
	} {
		for _, r.goroutines = range []int{1, 8} {
			rows = append(rows, r)
		}
	}
	return rows
}

// cost is that of one call.
type cost struct{ micros, allocations float64 }

// turn fills a new store, and measures the rows on it.
func turn(open opener, d *data, rows []row) (costs []cost, err error) {
	dir, err := os.MkdirTemp("", "kevy-embedded-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	for _, durable := range []bool{false, true} {
		these := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.durable != durable })
		if durable && len(these) == 0 {
			break
		}
		s, err := open(dir, durable)
		if err != nil {
			return nil, err
		}
		if !durable {
			err = s.fill(d)
		}
		for i := 0; i < len(these) && err == nil; i++ {
			var c cost
			c, err = these[i].measure(s, d)
			costs = append(costs, c)
		}
		if err = errors.Join(err, s.Close()); err != nil {
			return nil, err
		}
	}
	return costs, nil
}

func cpuTime() time.Duration {
	used := process.CPU()
	return used.User + used.System
}

// measure makes calls until the whole process has used the CPU time of a turn.
func (r *row) measure(s store, d *data) (cost, error) {
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	began, calls := cpuTime(), 0
	errs := make([]error, r.goroutines)
	for batch := 4; cpuTime()-began < *turnTime && errors.Join(errs...) == nil; batch += batch / 2 {
		var running sync.WaitGroup
		for g := range r.goroutines {
			running.Go(func() { errs[g] = r.repeat(batch, s, d) })
		}
		running.Wait()
		calls += batch * r.goroutines
	}
	used := cpuTime() - began
	runtime.ReadMemStats(&after)
	n := float64(calls)
	return cost{used.Seconds() * 1e6 / n, float64(after.Mallocs-before.Mallocs) / n}, errors.Join(errs...)
}

func (r *row) repeat(times int, s store, d *data) error {
	for range times {
		switch sum, err := r.call(s, d); {
		case err != nil:
			return fmt.Errorf("%s: %w", r.name, err)
		case sum != r.reads*lastByte:
			return fmt.Errorf("%s has read %d values, want %d", r.name, sum, r.reads)
		}
	}
	return nil
}
