package cli

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/kevydb/kevy/internal/history/activity"
)

// keyOptions are the options of PAST.UNDO whose values are keys or prefixes.
var keyOptions = []string{"prefix", "key", "except"}

// hasBinaryKeys reports whether a command line needs --hex-keys. A shell ends an argument at a NUL,
// so Spring's prefix "\xac\xed\x00\x05..." would select all keys that Java has serialized.
func (q undoRequest) hasBinaryKeys() bool {
	return slices.ContainsFunc(keyOptions, func(option string) bool {
		return slices.ContainsFunc(q.lists[option], activity.IsBinary)
	})
}

// withHexKeys returns a copy of the request with its keys and prefixes in hexadecimal.
func (q undoRequest) withHexKeys() undoRequest {
	q.lists = maps.Clone(q.lists)
	for option, keys := range q.lists {
		if slices.Contains(keyOptions, option) {
			q.lists[option] = make([]string, len(keys))
			for i, key := range keys {
				q.lists[option][i] = hex.EncodeToString([]byte(key))
			}
		}
	}
	return q
}

// decodeHexKeys replaces the request's keys and prefixes by the bytes that they spell.
func (q undoRequest) decodeHexKeys() error {
	for _, option := range keyOptions {
		for i, text := range q.lists[option] {
			key, err := hex.DecodeString(text)
			if err != nil {
				return fmt.Errorf("--hex-keys: %q does not have two hexadecimal digits for each byte", text)
			}
			q.lists[option][i] = string(key)
		}
	}
	return nil
}
