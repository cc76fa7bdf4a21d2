package mirror

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/base/stablequote"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// position is the state of a shard's mirror. The keys before edge are as at cursor; if done, all
// keys are.
//
// A step moves either the cursor or the edge. To move the cursor, the mirror applies changes of
// keys before the edge, and skips those of other keys. To move the edge, it copies the next part of
// the keys, after it has brought the cursor to that part's. So the position is one line of text,
// with no list of parts, and the feed's window only has to last for one part, however long the
// whole copy takes.
//
// A part replaces everything in its range of keys (Reset). So keys that no longer exist go away
// without a second pass. A FLUSHALL is a Reset of all keys. What its group did to keys before it is
// left out, so a batch always has whole groups. A reply of the feed has frames of one generation
// only, so a frame's generation is always known, and LINEAGE leads the mirror over a FLUSHALL or a
// crash.
type position struct {
	cursor log.Cursor
	sum    uint32 // checksum of the frame before cursor; 0 if not known
	done   bool   // the copy is complete
	edge   feed.Place
	shards int
	scope  uint32 // checksum of prefixes and functions; see scope.sum
	moved  bool   // the copy replaces the keys of another store, and may have met some; see leftovers.go
}

// known reports whether anything has been copied.
func (p *position) known() bool { return p.cursor.Generation != 0 }

// covers reports whether a key has been copied already.
func (p *position) covers(db int, key []byte) bool {
	return p.done || feed.Place{DB: db, Key: key}.Before(p.edge)
}

// The versions of a position. The second differs only in that moved is set.
const (
	positionVersion = "m1"
	movedVersion    = "m1+"
)

// String encodes p for Batch.Position, separated by spaces: version, cursor, number of shards,
// scope, edge and checksum. The edge is "done", or "x" and the key in hex, with the number of the
// database before the "x" if it is not 0. The checksum is left out if it is not known.
func (p *position) String() string {
	edge := "done"
	if !p.done {
		edge = "x" + hex.EncodeToString(p.edge.Key)
		if p.edge.DB != 0 {
			edge = strconv.Itoa(p.edge.DB) + edge
		}
	}
	version := positionVersion
	if p.moved {
		version = movedVersion
	}
	text := fmt.Sprintf("%s %s %d %08x %s", version, p.cursor, p.shards, p.scope, edge)
	if p.sum != 0 {
		text += fmt.Sprintf(" %08x", p.sum)
	}
	return text
}

// parsePosition decodes what String returns. An empty text gives the zero position.
func parsePosition(text string) (p position, err error) {
	if text == "" {
		return p, nil
	}

	// The keys of a cluster's mirror are copied again from a single server.
	if of, err := parseClusterPosition(text); of != nil || err != nil {
		if of != nil {
			p.shards = of.Shards
		}
		return p, err
	}

	bad := unreadable(text)
	f := strings.Split(text, " ")
	if len(f) == 6 {
		if _, err := fmt.Sscanf(f[5], "%x", &p.sum); err != nil {
			return p, bad
		}
		f = f[:5]
	}

	p.moved = f[0] == movedVersion
	if len(f) != 5 || (f[0] != positionVersion && !p.moved) {
		return p, bad
	}
	if p.cursor, err = log.ParseCursor(f[1]); err != nil || !p.known() {
		return p, bad
	}
	if _, err := fmt.Sscanf(f[2]+" "+f[3], "%d %x", &p.shards, &p.scope); err != nil || p.shards < 1 {
		return p, bad
	}
	if p.done = f[4] == "done"; p.done {
		return p, nil
	}
	db, edge, ok := strings.Cut(f[4], "x")
	if p.edge.Key, err = hex.DecodeString(edge); err != nil || !ok {
		return p, bad
	}
	if db != "" {
		if p.edge.DB, err = strconv.Atoi(db); err != nil || p.edge.DB < 1 {
			return p, bad
		}
	}
	return p, nil
}

func unreadable(position string) error {
	return fmt.Errorf("unreadable position %.80q: want what a batch had, or nothing", position)
}

// scope is the selection of keys that a mirror copies.
type scope struct {
	prefixes  [][]byte  // sorted; none means all keys
	slots     *slot.Set // nil means all
	functions bool
	allDBs    bool
}

// scope returns the mirror's selection. REQUIRES: validate has returned nil.
func (m *Mirror) scope() (s scope) {
	s.functions, s.allDBs = m.Functions, m.AllDBs
	for _, p := range slices.Sorted(slices.Values(m.Prefixes)) {
		s.prefixes = append(s.prefixes, []byte(p))
	}
	if slots, _ := slot.ParseSet(m.Slots); m.Slots != "" && slots != slot.All() {
		s.slots = &slots
	}
	return s
}

// sum returns a checksum that differs between scopes.
func (s *scope) sum() uint32 {
	h := fnv.New32a()
	fmt.Fprintf(h, "%v", s.functions)
	for _, p := range s.prefixes {
		fmt.Fprint(h, " ", stablequote.String(string(p)))
	}
	if s.allDBs {
		fmt.Fprint(h, " all databases")
	}
	if s.slots != nil {
		fmt.Fprint(h, " slots ", s.slots)
	}
	return h.Sum32()
}

// extend makes the position of a mirror of database 0 one of a mirror of all databases, whose other
// databases are still to be copied. It returns false if p has another scope.
func (s *scope) extend(p *position) bool {
	one := *s
	one.allDBs = false
	if !s.allDBs || p.scope != one.sum() {
		return false
	}
	if p.done {
		p.done, p.edge = false, feed.Place{DB: 1}
	}
	return true
}

// has reports whether key is mirrored.
func (s *scope) has(key []byte) bool {
	if s.slots != nil && !s.slots.HasKey(key) {
		return false
	}
	return len(s.prefixes) == 0 || slices.ContainsFunc(s.prefixes, func(p []byte) bool { return bytes.HasPrefix(key, p) })
}

// cut removes from a command all keys that are not mirrored or for which keep returns false. It
// returns nil if nothing is left. An unknown command is an error, because its keys cannot be found.
func (s *scope) cut(argv [][]byte, keep func(key []byte) bool) ([][]byte, error) {
	e, err := effect.FromArgv(argv)
	if err != nil {
		return nil, err
	}
	if e.Op.Keys() == effect.NoKeys {
		return nil, fmt.Errorf("%s in the middle of a generation", e.Op)
	}
	if e.Op == effect.Marker || e.Op == effect.Function && !s.functions {
		return nil, nil
	}

	// Restrict changes the arguments of commands with several keys in place. argv belongs to the
	// caller.
	if _, single := e.SingleKey(); !single { // argv stays the caller's
		argv = slices.Clone(argv)
		e.Args = argv[1:]
	}
	if !e.Restrict(func(key []byte) bool { return s.has(key) && keep(key) }) {
		return nil, nil
	}
	return argv[:1+len(e.Args)], nil
}
