package main

// store is a store with its default settings. Reads return the sum of the values' last bytes. Each
// peer reads in its cheapest way, without a copy.
type store interface {
	fill(d *data) error
	get(key text) (int, error)
	set(key, value text) error
	view(a, b text) (int, error)              // reads two keys in one transaction
	update(a, b, value text) (int, error)     // reads and writes two keys in one transaction
	walk(prefix text, keep bool) (int, error) // with keep, kevy returns values that the caller may keep
	Close() error
}

// opener opens a store in a directory. With durable, each write waits for an fsync.
type opener func(dir string, durable bool) (store, error)

var openers = map[string]opener{
	"kevy": openKevy, "buntdb": openBunt, "bbolt": openBolt, "badger": openBadger, "pebble": openPebble,
}

func last[T string | []byte](value T) int {
	if len(value) == 0 {
		return 0
	}
	return int(value[len(value)-1])
}

// setEach calls set with each key and its value.
func (d *data) setEach(set func(key, value text) error) error {
	for i, key := range d.keys {
		if err := set(key, d.values[i]); err != nil {
			return err
		}
	}
	return nil
}
