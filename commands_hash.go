package kevy

import (
	"iter"
	"time"
)

// HSet sets fields of a hash and returns how many of them are new.
func (c Commands) HSet(key string, fields map[string][]byte) (int64, error) {
	return count(c, flat(fields), "HSET", key)
}

// HSetNX sets a field only if the hash does not have it. stored reports whether it was set.
func (c Commands) HSetNX(key, field string, value []byte) (stored bool, err error) {
	return c.yes("HSETNX", key, field, value)
}

// HGet returns a copy of a field's value. ok is false if the field does not exist.
func (c Commands) HGet(key, field string) (value []byte, ok bool, err error) {
	return c.value("HGET", key, field)
}

// HMGet returns the values of fields, in order. The element of a field that does not exist is nil.
func (c Commands) HMGet(key string, fields ...string) ([][]byte, error) {
	if len(fields) == 0 {
		return nil, nil
	}
	return c.values("HMGET", key, fields)
}

// HGetAll returns all fields of a hash with their values.
func (c Commands) HGetAll(key string) (map[string][]byte, error) {
	list, err := c.texts("HGETALL", key)
	fields := make(map[string][]byte, len(list)/2)
	for i := 0; i+1 < len(list); i += 2 {
		fields[list[i]] = []byte(list[i+1])
	}
	return fields, err
}

// HKeys returns the names of all fields of a hash.
func (c Commands) HKeys(key string) ([]string, error) { return c.texts("HKEYS", key) }

// HVals returns the values of all fields of a hash.
func (c Commands) HVals(key string) ([][]byte, error) { return c.values("HVALS", key) }

// HHas reports whether a hash has a field.
func (c Commands) HHas(key, field string) (bool, error) { return c.yes("HEXISTS", key, field) }

// HDel deletes fields of a hash and returns how many of them existed.
func (c Commands) HDel(key string, fields ...string) (int64, error) {
	return count(c, fields, "HDEL", key)
}

// HLen returns the number of fields in a hash.
func (c Commands) HLen(key string) (int64, error) { return c.integer("HLEN", key) }

// HIncr adds by to a field's integer value and returns the sum.
func (c Commands) HIncr(key, field string, by int64) (int64, error) {
	return c.integer("HINCRBY", key, field, by)
}

// HIncrFloat adds by to a field's value, which is a float, and returns the sum.
func (c Commands) HIncrFloat(key, field string, by float64) (float64, error) {
	f, _, err := c.float("HINCRBYFLOAT", key, field, by)
	return f, err
}

// HExpire makes a field of a hash expire after ttl, and reports whether the field exists. A ttl of
// zero or less deletes the field at once.
func (c Commands) HExpire(key, field string, ttl time.Duration) (bool, error) {
	list, err := c.list("HPEXPIRE", key, max(0, millis(ttl)), "FIELDS", 1, field)
	return len(list) == 1 && list[0] != int64(-2), err
}

// Field is a field of a hash with its value.
type Field struct {
	Name  string
	Value []byte
}

// HScan iterates over the fields of a hash whose names match a glob pattern. See Scan.
func (c Commands) HScan(key, pattern string) iter.Seq2[Field, error] {
	return scan(c, pattern, 2, func(item []any) (f Field, err error) {
		f.Name, _ = item[0].(string)
		value, _ := item[1].(string)
		f.Value = []byte(value)
		return f, nil
	}, "HSCAN", key)
}
