package kevy

import (
	"errors"
	"time"
)

// Get returns a copy of a key's string value. ok is false if the key does not exist.
func (c Commands) Get(key string) (value []byte, ok bool, err error) { return c.value("GET", key) }

// GetEx returns the same as Get, and makes the key expire after ttl.
func (c Commands) GetEx(key string, ttl time.Duration) (value []byte, ok bool, err error) {
	return c.value("GETEX", key, "PX", millis(ttl))
}

// GetSet stores a value and returns the previous one. ok is false if there was none.
func (c Commands) GetSet(key string, value []byte) (old []byte, ok bool, err error) {
	return c.value("GETSET", key, value)
}

// GetDel deletes a key and returns its value. ok is false if the key did not exist.
func (c Commands) GetDel(key string) (old []byte, ok bool, err error) { return c.value("GETDEL", key) }

// Set stores a value and removes the key's deadline.
func (c Commands) Set(key string, value []byte) error { return c.done("SET", key, value) }

// SetEx stores a value that expires after ttl. The shortest ttl is one millisecond.
func (c Commands) SetEx(key string, value []byte, ttl time.Duration) error {
	return c.done("SET", key, value, "PX", millis(ttl))
}

// SetNX stores a value only if the key does not exist. stored reports whether the value was stored.
// To set a deadline too, use SetWith.
func (c Commands) SetNX(key string, value []byte) (stored bool, err error) {
	return c.yes("SETNX", key, value)
}

// SetOptions are conditions and deadlines for SetWith.
type SetOptions struct {
	TTL       time.Duration // the key expires after this time; 0: never
	KeepTTL   bool          // the key keeps its deadline; TTL must be 0
	IfMissing bool          // store the value only if the key does not exist
	IfExists  bool          // store the value only if the key exists
}

// SetWith stores a value as the options say. stored reports whether the value was stored.
//
// To take a lock that expires, store a key with the options TTL and IfMissing.
func (c Commands) SetWith(key string, value []byte, o SetOptions) (stored bool, err error) {
	if o.TTL != 0 && o.KeepTTL || o.IfMissing && o.IfExists {
		return false, errors.New("kevy: SetOptions: TTL excludes KeepTTL, and IfMissing excludes IfExists")
	}
	args := []any{"SET", key, value}
	if o.TTL != 0 {
		args = append(args, "PX", millis(o.TTL))
	}
	if o.KeepTTL {
		args = append(args, "KEEPTTL")
	}
	if o.IfMissing {
		args = append(args, "NX")
	}
	if o.IfExists {
		args = append(args, "XX")
	}
	_, stored, err = c.text(args...)
	return stored, err
}

// MGet returns the values of the keys, in order. The element of a key that does not exist, or that
// holds another type than a string, is nil.
func (c Commands) MGet(keys ...string) ([][]byte, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	return c.values("MGET", keys)
}

// MSet stores all pairs of key and value as one group.
func (c Commands) MSet(pairs map[string][]byte) error {
	_, err := count(c, flat(pairs), "MSET")
	return err
}

// MSetNX stores all pairs as one group, but only if none of the keys exists. stored reports whether
// the pairs were stored.
func (c Commands) MSetNX(pairs map[string][]byte) (stored bool, err error) {
	n, err := count(c, flat(pairs), "MSETNX")
	return n == 1, err
}

// flat returns the names and values of a map in turn.
func flat(pairs map[string][]byte) [][]byte {
	out := make([][]byte, 0, 2*len(pairs))
	for name, value := range pairs {
		out = append(out, []byte(name), value)
	}
	return out
}

// Incr adds by to a key's integer value and returns the sum.
func (c Commands) Incr(key string, by int64) (int64, error) { return c.integer("INCRBY", key, by) }

// IncrFloat adds by to a key's value, which is a float, and returns the sum.
func (c Commands) IncrFloat(key string, by float64) (float64, error) {
	f, _, err := c.float("INCRBYFLOAT", key, by)
	return f, err
}

// Append appends to a key's string value and returns the new length in bytes.
func (c Commands) Append(key string, value []byte) (int64, error) {
	return c.integer("APPEND", key, value)
}

// StrLen returns the length of a key's string value in bytes, or 0 if the key does not exist.
func (c Commands) StrLen(key string) (int64, error) { return c.integer("STRLEN", key) }

// GetRange returns the bytes of a value from start to end, both inclusive. A negative index counts
// from the end: -1 is the last byte.
func (c Commands) GetRange(key string, start, end int64) ([]byte, error) {
	b, _, err := c.value("GETRANGE", key, start, end)
	return b, err
}

// SetRange overwrites a part of a value, beginning at offset, and returns the new length. If the
// value was shorter than offset, zero bytes fill the gap.
func (c Commands) SetRange(key string, offset int64, value []byte) (int64, error) {
	return c.integer("SETRANGE", key, offset, value)
}

// GetBit returns the bit of a value at an offset. Bit 0 is the highest bit of the first byte.
func (c Commands) GetBit(key string, offset int64) (bool, error) {
	return c.yes("GETBIT", key, offset)
}

// SetBit sets the bit of a value at an offset, and returns what the bit was before.
func (c Commands) SetBit(key string, offset int64, bit bool) (old bool, err error) {
	return c.yes("SETBIT", key, offset, bit)
}

// BitCount returns how many bits of a value are set.
func (c Commands) BitCount(key string) (int64, error) { return c.integer("BITCOUNT", key) }

// PFAdd adds elements to a HyperLogLog, which estimates how many different elements it was given.
// changed reports whether the estimate may have changed.
func (c Commands) PFAdd(key string, elements ...string) (changed bool, err error) {
	return c.yes("PFADD", key, elements)
}

// PFCount estimates how many different elements were added to all of the HyperLogLogs together.
func (c Commands) PFCount(keys ...string) (int64, error) { return count(c, keys, "PFCOUNT") }

// PFMerge adds to the HyperLogLog dst what the others have.
func (c Commands) PFMerge(dst string, keys ...string) error { return c.done("PFMERGE", dst, keys) }
