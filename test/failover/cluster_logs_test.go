package failover

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// frame is a line of kevy log dump --json, or of kevy feed tail --json.
type frame struct {
	Shard, DB int
	Time      int64
	Cause     string
	Argv      []string
}

// timedMarker is a marker with the time of its frames.
type timedMarker struct {
	*slot.Marker
	timeMS int64
}

// logs is what the logs of all groups say.
type logs struct {
	markers []timedMarker // by time
	changes changes       // of the ledger's keys, without the copies and deletions of moves
}

// stay is the time of a key in one group. It begins with a move, or with 0 in the first group.
type stay struct {
	key  string
	move uint64
}

// output runs a tool of kevy, and returns its standard output.
func output(binary string, args ...string) ([]byte, error) {
	var messages bytes.Buffer
	cmd := exec.Command(binary, args...)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("kevy %q: %w\n%s%.2000s", args, err, messages.Bytes(), out)
	}
	return out, nil
}

// decodeLines calls f with each line of JSON. It ignores a last line that is not complete.
func decodeLines[T any](text []byte, f func(*T) error) error {
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		var value T
		err := json.Unmarshal(line, &value)
		if err == nil {
			err = f(&value)
		}
		if err != nil {
			return fmt.Errorf("%w; the line is %.300s", err, line)
		}
	}
	return nil
}

// readLogs reads the log of each group's directory. It returns an error if a group has changed a
// key that it did not own, or if a slot ever had two owners or none.
func readLogs(binary string, dirs []string) (*logs, error) {
	l := &logs{changes: make(changes)}
	stays := make(map[stay][]int64)
	for _, dir := range dirs {
		text, err := output(binary, "log", "dump", dir, "--json")
		if err != nil {
			return nil, err
		}
		r := logReader{logs: l, stays: stays, newest: make(map[int]*slot.Marker)}
		if err := decodeLines(text, r.add); err != nil {
			return nil, fmt.Errorf("the log in %s: %w", dir, err)
		}
	}

	// The numbers of the moves order the stays of a key. The clocks play no part in that.
	var order []stay
	for s := range stays {
		order = append(order, s)
	}
	slices.SortFunc(order, func(a, b stay) int { return cmp.Compare(a.move, b.move) })
	for _, s := range order {
		l.changes[s.key] = append(l.changes[s.key], stays[s]...)
	}
	slices.SortStableFunc(l.markers, func(a, b timedMarker) int { return cmp.Compare(a.timeMS, b.timeMS) })
	return l, checkOwners(l.markers)
}

// logReader reads the log of one group.
type logReader struct {
	*logs
	stays  map[stay][]int64
	newest map[int]*slot.Marker // by shard
}

func (r *logReader) add(f *frame) error {
	if f.Argv[0] == "PUBLISH" && f.Argv[1] == slot.Channel {
		m, err := slot.DecodeMarker([]byte(f.Argv[2]))
		if r.newest[f.Shard] = m; err == nil && f.Shard == 0 {
			r.markers = append(r.markers, timedMarker{m, f.Time})
		}
		return err
	}

	m, key := r.newest[f.Shard], []byte(f.Argv[min(1, len(f.Argv)-1)])
	switch {
	case m == nil:
		return errors.New("a change precedes the first marker")
	case f.Cause == "moved":
		if !m.Moving() || m.Event == slot.Released || !m.Slots.HasKey(key) {
			return fmt.Errorf("a move changes a key of slot %d after the marker %s", slot.Of(key), m.Encode())
		}
		return nil
	case !m.Owned.HasKey(key):
		return fmt.Errorf("a key of slot %d changes after the marker %s", slot.Of(key), m.Encode())
	case !bytes.HasPrefix(key, []byte(loadPrefix)):
		return nil
	}

	s := stay{key: dbKey(f.DB, string(key))}
	for _, arrival := range m.Arrivals {
		if arrival.Slots.HasKey(key) {
			s.move = arrival.Move
		}
	}
	change := make(changes)
	err := change.addChange(f.DB, f.Argv)
	r.stays[s] = append(r.stays[s], change[s.key]...)
	return err
}

// checkOwners replays the markers of all groups in the order of their times. At any time each slot
// is either served by one group, or released by one group and not yet acquired.
func checkOwners(markers []timedMarker) error {
	owned := make(map[string]slot.Set)
	released := make(map[uint64]slot.Set) // by move
	for _, m := range markers {
		owned[m.Group] = m.Owned
		switch m.Event {
		case slot.Released:
			released[m.Move] = m.Slots
		case slot.Acquired, slot.Kept:
			if released[m.Move] != m.Slots {
				return fmt.Errorf("at %d the slots of this marker are not released: %s", m.timeMS, m.Encode())
			}
			delete(released, m.Move)
		default:
		}

		var all slot.Set
		count := 0
		for _, slots := range owned {
			all, count = all.Union(slots), count+slots.Len()
		}
		for _, slots := range released {
			all, count = all.Union(slots), count+slots.Len()
		}
		// A group with a slow clock can seem to join before the first one.
		if (all != slot.All() || count != slot.Count) && (count > 0 || m.Event != slot.Joined) {
			return fmt.Errorf("at %d the groups serve %v, and %v are released", m.timeMS, owned, released)
		}
	}
	if len(released) > 0 {
		return fmt.Errorf("at the end these moves have released slots: %v", released)
	}
	return nil
}

// readKeys returns all keys in a data directory, also those that a server would hide. It leaves
// the value of a key empty unless the key is the ledger's.
func readKeys(binary, dir string) (contents, error) {
	text, err := output(binary, "diff", dir+"@empty", "@latest", "--format", "resp")
	if err != nil {
		return nil, err
	}
	commands, err := wire.Parse(text)
	c, db := make(contents), 0
	for i := 0; i < len(commands) && err == nil; i++ {
		var command []string
		for _, arg := range commands[i].Elems {
			command = append(command, arg.Text())
		}
		switch {
		case command[0] == "SELECT":
			db, err = strconv.Atoi(command[1])
		case strings.HasPrefix(command[1], loadPrefix):
			err = c.apply(db, command)
		default:
			c[dbKey(db, command[1])] = nil
		}
	}
	return c, err
}
