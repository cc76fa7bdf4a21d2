package kevy

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/command"
)

// Del deletes keys and returns how many of them existed.
func (c Commands) Del(keys ...string) (int64, error) { return count(c, keys, "DEL") }

// Exists returns how many of the keys exist. A key that is named twice counts twice.
func (c Commands) Exists(keys ...string) (int64, error) { return count(c, keys, "EXISTS") }

// millis returns a ttl in milliseconds. A positive ttl gives at least 1.
func millis(ttl time.Duration) int64 {
	if ttl > 0 {
		return max(1, ttl.Milliseconds())
	}
	return ttl.Milliseconds()
}

// Expire makes a key expire after ttl, and reports whether the key exists. A ttl of zero or less
// deletes the key at once.
func (c Commands) Expire(key string, ttl time.Duration) (bool, error) {
	return c.yes("PEXPIRE", key, millis(ttl))
}

// ExpireAt makes a key expire at the given time, and reports whether the key exists.
func (c Commands) ExpireAt(key string, at time.Time) (bool, error) {
	return c.yes("PEXPIREAT", key, at.UnixMilli())
}

// Persist removes a key's deadline, and reports whether the key had one.
func (c Commands) Persist(key string) (bool, error) { return c.yes("PERSIST", key) }

// TTL returns how long a key still lives. expires is false if the key has no deadline. exists is
// false if there is no such key.
func (c Commands) TTL(key string) (left time.Duration, expires, exists bool, err error) {
	n, err := c.integer("PTTL", key)
	if err != nil || n == -2 {
		return 0, false, false, err
	}
	if n == -1 {
		return 0, false, true, nil
	}
	return time.Duration(n) * time.Millisecond, true, true, nil
}

// Type returns the type of a key's value, such as "string" or "hash", or "none" if the key does not
// exist.
func (c Commands) Type(key string) (string, error) {
	s, _, err := c.text("TYPE", key)
	return s, err
}

// Rename renames a key. If newKey exists, its value is replaced.
func (c Commands) Rename(key, newKey string) error { return c.done("RENAME", key, newKey) }

// RenameNX renames a key only if newKey does not exist, and reports whether it did.
func (c Commands) RenameNX(key, newKey string) (bool, error) { return c.yes("RENAMENX", key, newKey) }

// Copy copies a key's value and deadline to dst, and reports whether it did. An existing dst is
// only replaced if replace is true.
func (c Commands) Copy(src, dst string, replace bool) (bool, error) {
	if replace {
		return c.yes("COPY", src, dst, "REPLACE")
	}
	return c.yes("COPY", src, dst)
}

// Keys returns the keys that match a glob pattern. A pattern that begins with literal text, such as
// "user:*", only visits the keys with that prefix. Other patterns visit all keys.
//
// Other operations wait meanwhile. For many keys Scan is better.
func (c Commands) Keys(pattern string) ([]string, error) { return c.texts("KEYS", pattern) }

// scanCount is how many keys, members or fields an iterator reads at a time.
const scanCount = 512

// Scan iterates over the keys that match a glob pattern, in no particular order. The pattern "" or
// "*" matches every key. An error ends the sequence and is yielded last.
//
// Other operations run meanwhile. So the body of the loop may use the store and change keys. A key
// that exists from the beginning to the end of the loop is yielded. A key that is created or
// deleted meanwhile may be yielded or not.
//
// A pattern that begins with literal text, such as "user:*", only visits the keys with that prefix,
// as Range does. Other patterns visit all keys.
func (c Commands) Scan(pattern string) iter.Seq2[string, error] {
	// A transaction or an earlier state is frozen anyway. For all keys of the present store, cursors
	// are better: a view would keep what writers replace during the long loop.
	_, present := c.on.(*Store)
	if prefix := command.PatternPrefix(pattern); prefix != "" || !present {
		return c.scanPrefix(prefix, []byte(glob(pattern)))
	}
	return scan(c, pattern, 1, func(item []any) (key string, err error) {
		key, _ = item[0].(string)
		return key, nil
	}, "SCAN")
}

// scanPrefix is Scan for a pattern whose matches all begin with prefix.
func (c Commands) scanPrefix(prefix string, pattern []byte) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		all := string(pattern) == "*" // as in SCAN, it matches the empty key too
		for item, err := range c.Range(RangeOptions{Prefix: prefix, KeysOnly: true}) {
			if err == nil && !all && !command.Match(pattern, []byte(item.Key)) {
				continue
			}
			if !yield(strings.Clone(item.Key), err) {
				return
			}
		}
	}
}

// scan iterates with the command in args, which takes a cursor. Each item that it yields is made of
// size elements of the reply.
func scan[T any](c Commands, pattern string, size int, item func([]any) (T, error), args ...any) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		for cursor := "0"; ; {
			page, err := c.list(append(slices.Clip(args), cursor, "MATCH", glob(pattern), "COUNT", scanCount)...)
			if err == nil && len(page) != 2 {
				err = errReply
			}
			if err != nil {
				yield(none, err)
				return
			}

			items, _ := page[1].([]any)
			for ; len(items) >= size; items = items[size:] {
				if v, err := item(items[:size]); !yield(v, err) || err != nil {
					return
				}
			}
			if cursor, _ = page[0].(string); cursor == "0" {
				return
			}
		}
	}
}

// glob returns the pattern for MATCH.
func glob(pattern string) string {
	if pattern == "" {
		return "*"
	}
	return pattern
}

// RandomKey returns one of the keys. ok is false if there are none.
func (c Commands) RandomKey() (key string, ok bool, err error) { return c.text("RANDOMKEY") }

// DBSize returns the number of keys.
func (c Commands) DBSize() (int64, error) { return c.integer("DBSIZE") }

// FlushAll deletes the keys of all databases and begins a new generation of the change feed.
func (c Commands) FlushAll() error { return c.done("FLUSHALL") }

// PrefixInfo is the result of InfoPrefix.
type PrefixInfo struct {
	Keys    int64 // keys with the prefix
	Expires int64 // how many of them have a deadline
}

// InfoPrefix counts the keys that start with prefix. The cost grows with the number of these keys.
func (c Commands) InfoPrefix(prefix []byte) (PrefixInfo, error) {
	list, err := c.list("PREFIX.STATS", prefix)
	if err != nil || len(list) != 4 {
		return PrefixInfo{}, err
	}
	var p PrefixInfo
	p.Keys, _ = list[1].(int64)
	p.Expires, _ = list[3].(int64)
	return p, nil
}

// Digest returns how many keys start with prefix, and a digest of these keys with their values and
// deadlines. Two stores with equal digests hold the same data under the prefix.
func (c Commands) Digest(prefix []byte) (keys int64, digest string, err error) {
	list, err := c.list("PREFIX.DIGEST", prefix)
	if err != nil || len(list) != 2 {
		return 0, "", err
	}
	keys, _ = list[0].(int64)
	digest, _ = list[1].(string)
	return keys, digest, nil
}

// Eval runs a Lua script with its keys and arguments. Do describes the reply.
func (c Commands) Eval(script string, keys []string, args ...any) (reply any, err error) {
	return c.Do(append([]any{"EVAL", script, len(keys), keys}, args...)...)
}
