package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// begunPrefix precedes the id of a set in REPL.SNAPSHOT that the replica has begun to fetch.
const begunPrefix = "+"

// Format is the version of the protocol, including the frames and snapshot files that it carries.
const Format = 2

// CapaRounds is the capability of a replica that is a node of the primary's replica group.
const CapaRounds = "rounds"

// capaPush is the capability of a replica that takes frames without asking for each reply.
const capaPush = "push"

// Capabilities says what a kevy replica has announced with REPLCONF before REPL.HELLO.
type Capabilities struct {
	Features dataformat.Features // that it reads
	Rounds   bool
	Push     bool
	Wish     int // the newest data format that it wants; 0: any that it reads
}

// Add records a capability that the replica has announced. It ignores unknown ones.
func (c *Capabilities) Add(name string) {
	name = ascii.Lower(name)
	c.Features |= dataformat.Named(name)
	c.Rounds = c.Rounds || name == CapaRounds
	c.Push = c.Push || name == capaPush
	c.Wish = cmp.Or(parseWish(name), c.Wish)
}

// Hello is what a primary says about itself.
type Hello struct {
	Format  int             `json:"format"`
	Shards  int             `json:"shards"`
	Seed    uint64          `json:"hash_seed"`
	ID      string          `json:"id"` // id of the replication history, 40 hex digits
	Lineage [][]log.Lineage `json:"lineage"`
	Tails   []log.Cursor    `json:"tails"`
	Term    replgroup.Term  `json:"term,omitzero"` // that it leads in a replica group
	// DataFormat is the newest format of frames that it knows. It is 0 for those before format 5.
	DataFormat int `json:"data_format,omitzero"`
	// DataBytes is the most that a snapshot set of its keys takes now. It is nil for a primary that
	// takes no reports of room.
	DataBytes *int64 `json:"data_bytes,omitzero"`
	// Push says that REPL.PULL begins a push, and that rounds can come in chunks.
	Push bool `json:"push,omitzero"`
}

// Offer describes a snapshot set that a replica can fetch, and what the replica must know to
// continue after it.
type Offer struct {
	Set     snapshot.Set    `json:"set"`
	Seed    uint64          `json:"hash_seed"`
	LastTxn uint64          `json:"last_transaction"`
	Lineage [][]log.Lineage `json:"lineage"`
	Sums    []uint32        `json:"sums,omitempty"` // of the frames before the set's cursors; 0 if not known

	files vfs.FS // has the set's files
}

// Ack is the progress of a replica on one shard.
type Ack struct {
	Generation       uint64
	Applied, Durable uint64     // offsets of the next frame
	Point            log.Cursor // newest consistent point that the replica has reached; zero if none
}

// errNoFrames is the class of errors of REPL.PULL after which the replica must fetch a snapshot.
var errNoFrames = errors.New("NOFRAMES the frames are not there (any more)")

// uints parses unsigned decimal numbers.
func uints(args [][]byte) ([]uint64, error) {
	out := make([]uint64, len(args))
	for i, a := range args {
		n, err := strconv.ParseUint(string(a), 10, 64)
		if err != nil {
			return nil, fmt.Errorf("ERR %.40q is not an unsigned number", a)
		}
		out[i] = n
	}
	return out, nil
}

// endOf returns the offset where a generation of a lineage ends. tail is the end of the newest
// generation. ok is false if the generation is not in the lineage.
func endOf(lineage []log.Lineage, generation uint64, tail log.Cursor) (end uint64, ok bool) {
	if generation == tail.Generation {
		return tail.Offset, true
	}

	// A generation's end is recorded by its successor.
	for i := range lineage {
		if lineage[i].Parent == generation && generation != 0 {
			return lineage[i].ParentOffset, true
		}
	}
	return 0, false
}

// compare returns the last cursor that two logs of a shard have in common. ok is false if they have
// none.
func compare(
	own []log.Lineage, tail log.Cursor, theirs []log.Lineage, theirTail log.Cursor,
) (common log.Cursor, ok bool) {
	// Find the newest generation that both have. One of them may have ended it earlier, or not have
	// received all of it: the shorter one counts.
	for _, g := range slices.Backward(own) {
		for _, t := range slices.Backward(theirs) {
			if t.Generation != g.Generation || t.Parent != g.Parent || t.ParentOffset != g.ParentOffset {
				continue
			}
			end, ok1 := endOf(own, g.Generation, tail)
			theirEnd, ok2 := endOf(theirs, g.Generation, theirTail)
			return log.Cursor{Generation: g.Generation, Offset: min(end, theirEnd)}, ok1 && ok2
		}
	}
	return log.Cursor{}, false
}

// Position counts the frames of a shard's history before a cursor. INFO shows this number as Redis
// shows its replication offset.
func Position(lineage []log.Lineage, at log.Cursor) uint64 {
	n := at.Offset
	for i := range lineage {
		if lineage[i].Generation <= at.Generation {
			n += lineage[i].Earlier + lineage[i].ParentOffset
		}
	}
	return n
}
