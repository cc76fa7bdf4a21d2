package fromredis

import (
	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"maps"
	"sync"

	"github.com/kevydb/kevy/internal/command"
)

// mostLeftOutKeys is how many names a LeftOutKeys remembers. Each takes about 20 bytes.
const mostLeftOutKeys = 1 << 20

// LeftOutKeys has the names of the keys whose values or commands a replica has left out. Their
// history is incomplete. It is safe for concurrent use, and a nil LeftOutKeys notes nothing.
type LeftOutKeys struct {
	mu      sync.Mutex
	hashes  map[uint64]struct{}
	unknown bool // there are further names
}

var leftOutSeed = maphash.MakeSeed()

// add notes the names of keys.
func (l *LeftOutKeys) add(keys ...[]byte) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hashes == nil {
		l.hashes = map[uint64]struct{}{}
	}
	for _, key := range keys {
		if len(l.hashes) == mostLeftOutKeys {
			l.unknown = true
			return
		}
		l.hashes[maphash.Bytes(leftOutSeed, key)] = struct{}{}
	}
}

// addCommand notes the keys of a command. A command that kevy lacks is taken to name its key first,
// as nearly all commands of modules do.
func (l *LeftOutKeys) addCommand(args [][]byte) {
	row, _ := command.ResolveForeign(args)
	if row == nil {
		l.add(args[1:min(2, len(args))]...)
		return
	}
	for _, i := range command.KeyPositions(row, args, nil) {
		l.add(args[i])
	}
}

// setUnknown says whether keys were left out whose names are lost, as after a restart.
func (l *LeftOutKeys) setUnknown(unknown bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unknown = unknown
}

// Check returns an error if one of the keys may have been left out.
func (l *LeftOutKeys) Check(keys iter.Seq[[]byte]) error {
	l.mu.Lock()
	hashes, unknown := maps.Clone(l.hashes), l.unknown
	l.mu.Unlock()
	if unknown {
		return errors.New("kevy has left out data of Redis (replica-leave-out), and no longer knows of which keys. " +
			"It forgets their names at a restart, and beyond a million. A full copy finds them again: " +
			"stop kevy, delete the file SOURCE in its directory, and start it")
	}
	if len(hashes) == 0 {
		return nil
	}
	for key := range keys {
		if _, leftOut := hashes[maphash.Bytes(leftOutSeed, key)]; leftOut {
			return fmt.Errorf("kevy has left out data of the key %.100q (replica-leave-out), so it can't undo that key. "+
				"Select the other keys with EXCEPT (--except-prefix)", key)
		}
	}
	return nil
}
