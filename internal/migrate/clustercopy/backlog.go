package clustercopy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/command"
)

// key is a key of the source.
type key struct {
	db   int
	name string
}

// String returns the key as messages name it.
func (k key) String() string {
	if k.db == 0 {
		return fmt.Sprintf("key %.60q", k.name)
	}
	return fmt.Sprintf("key %.60q of database %d", k.name, k.db)
}

func (k key) compare(other key) int {
	return cmp.Or(k.db-other.db, strings.Compare(k.name, other.name))
}

// work is what may differ between source and target.
type work struct {
	keys      map[key]struct{}
	slots     slot.Set
	primaries map[string]struct{} // by run ID: all slots of these
	functions bool
}

func newWork() *work { return &work{keys: map[key]struct{}{}, primaries: map[string]struct{}{}} }

// backlog collects work. It is safe for concurrent use.
type backlog struct {
	mu       sync.Mutex
	work     *work
	writes   uint64 // commands that have added work
	selected []int  // the databases of the streams that are unsure
}

// take returns the work and empties the backlog.
func (b *backlog) take() *work {
	b.mu.Lock()
	defer b.mu.Unlock()
	w := b.work
	b.work = newWork()
	return w
}

// add adds work.
func (b *backlog) add(w *work) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.Copy(b.work.keys, w.keys)
	maps.Copy(b.work.primaries, w.primaries)
	b.work.slots = b.work.slots.Union(w.slots)
	b.work.functions = b.work.functions || w.functions
}

// counts returns the number of keys that wait, and of all writes that were noted.
func (b *backlog) counts() (keys int, writes uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.work == nil {
		return 0, 0
	}
	return len(b.work.keys), b.writes
}

// note adds what a command from the stream of a primary may have changed.
//
// unsure says that the stream may have selected the wrong database. The command then counts for
// every database that was ever selected. Valkey 9.1 has this fault: the target of an atomic
// migration passes on the SELECT of the migration, and does not select its clients' database again.
func (b *backlog) note(runID string, db int, args [][]byte, unsure bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if unsure && !slices.Contains(b.selected, db) {
		b.selected = append(b.selected, db)
	}
	for _, other := range b.selected {
		if other != db {
			b.work.note(runID, other, args)
		}
	}
	if b.work.note(runID, db, args) {
		b.writes++
	}
}

// note adds what a command may have changed, and reports whether the command is a write.
func (w *work) note(runID string, db int, args [][]byte) bool {
	name := strings.ToUpper(string(args[0]))
	switch name {
	case "PING", "REPLCONF", "PUBLISH", "SPUBLISH", "SCRIPT", "MULTI", "EXEC":
		return false
	case "FUNCTION":
		w.functions = true
	case "TRIMSLOTS": // RANGES count first last ...
		w.noteSlots(runID, args[min(3, len(args)):])
	case "SFLUSH": // first last ... [SYNC | ASYNC]
		w.noteSlots(runID, args[1:])
	case "CLUSTER": // the other subcommands only tell replicas about a migration
		if len(args) < 3 || !strings.EqualFold(string(args[1]), "FLUSHSLOT") {
			return false
		}
		w.noteSlots(runID, [][]byte{args[2], args[2]})
	default:
		w.noteKeys(runID, db, args)
	}

	// These two also write to a database that is not selected. One key too many does no harm.
	for i := 2; (name == "MOVE" || name == "COPY") && i < len(args); i++ {
		other, err := strconv.ParseUint(string(args[i]), 10, 31)
		switch {
		case err != nil:
		case name == "MOVE":
			w.keys[key{int(other), string(args[1])}] = struct{}{}
		case i > 3:
			w.keys[key{int(other), string(args[2])}] = struct{}{}
		}
	}
	return true
}

// noteKeys adds the keys of a command. A command without keys, such as FLUSHALL, may have changed
// all keys of its primary. Of a command that kevy does not have, each argument may be a key.
func (w *work) noteKeys(runID string, db int, args [][]byte) {
	names := args[1:]
	if row, _ := command.ResolveForeign(args); row != nil {
		names = nil
		for _, at := range command.KeyPositions(row, args, nil) {
			names = append(names, args[at])
		}
	}
	for _, name := range names {
		w.keys[key{db, string(name)}] = struct{}{}
	}
	if len(names) == 0 {
		w.primaries[runID] = struct{}{}
	}
}

// noteSlots adds ranges of slots. If they can't be read, it adds all slots of the primary.
func (w *work) noteSlots(runID string, bounds [][]byte) {
	var ranges []string
	for ; len(bounds) >= 2; bounds = bounds[2:] {
		ranges = append(ranges, string(bounds[0])+"-"+string(bounds[1]))
	}
	slots, _ := slot.ParseSet(strings.Join(ranges, ",")) // empty after an error
	if w.slots = w.slots.Union(slots); slots.Empty() {
		w.primaries[runID] = struct{}{}
	}
}
