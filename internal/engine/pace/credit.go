package pace

import (
	"math"

	"github.com/kevydb/kevy/internal/spare"
)

// Shard is the memory of a shard's keyspaces, in bytes.
type Shard struct {
	Keys      int64 // as maxmemory counts them
	Allocated int64 // all blocks, including Kept
	Kept      int64 // blocks that only views need
	Holes     int64 // unused parts of pages that have blocks
}

// ampleLimit returns the limit at which keys of this size need no pacing. It has room for the keys
// twice, for their fragmentation, and for the program.
func ampleLimit(keys int64) int64 { return 2*keys + keys/4 + spare.ProgramBytes }

// leastRoom returns what a reader may keep even if nothing is spare. Otherwise a server that runs
// above its limit, with swap, would take no writes at all during a snapshot.
func leastRoom(limit int64) int64 { return max(limit/64, 1<<20) }

// account is the credit that writers have with one reader.
type account struct {
	credit    int64 // bytes by which the keyspaces may grow; writes wait while it is negative
	allocated int64 // by all shards, at the last look
	done      int64 // Reader.done at the last look
}

func newAccount(shards []Shard) account {
	a := account{credit: math.MaxInt64}
	for _, s := range shards {
		a.allocated += s.Allocated
	}
	return a
}

// balance is the result of a look at a reader.
type balance struct {
	credit int64
	low    bool  // a quarter of the greatest credit has been used
	needed int64 // a limit at which no write would wait for the reader
}

// overdrawn reports whether no memory is spare, and writers are deep in debt. That shows that the
// pauses of a node's link are too short.
func (b balance) overdrawn(m spare.Reading) bool {
	return m.Spare < 0 && b.credit < -leastRoom(m.Limit)
}

// settle charges what the keyspaces have grown by since the last look, and pays for the reader's
// progress.
func (r *Reader) settle(shards []Shard, m spare.Reading) balance {
	var allocated, live, held, exposed, holes, unused int64
	for i, s := range shards {
		allocated, live = allocated+s.Allocated, live+s.Keys
		held, unused = held+r.held[i], unused+s.Kept+s.Holes
		if int64(i) >= r.released.Load() {
			exposed += max(r.held[i]-s.Kept, 0)
			holes += s.Holes
		}
	}

	// Growth is charged, and not what the views keep. The keys from before a FLUSHALL are not in
	// Kept, and a deletion adds to Kept without taking any memory.
	a, done := &r.account, r.done.Load()
	grown, advanced := max(allocated-a.allocated, 0), float64(done-a.done)
	total := r.total.Load()
	left := max(total-a.done, 1)
	a.allocated, a.done = allocated, done

	// Holes are of no use to values of another size, so they count less as the spare memory shrinks,
	// and not at all near its end. A sixteenth of the limit stays spare for clients and for jobs on
	// the history.
	usable := min(m.Spare+holes, 4*min(m.Spare-m.Limit/32, math.MaxInt64/4))
	least, ample := leastRoom(m.Limit), ampleLimit(max(held, live))
	room := min(m.Spare+holes-m.Limit/16, usable)
	most := max(room, least) / 2
	fits := exposed <= max(usable, least) || (m.Limit >= ample && !m.Critical())
	if r.fits.Store(fits); fits {
		a.credit = most
		return balance{credit: most}
	}

	// The room is spread over the keys that are left, and the least room over all keys.
	earned := max(float64(room)/float64(left), float64(least)/float64(max(total, 1))) * advanced
	a.credit = min(min(a.credit, most)-grown+int64(earned), most)
	lacking := held - m.Spare - unused
	return balance{credit: a.credit, low: a.credit < most*3/4, needed: max(ample, m.Limit+lacking+lacking/16)}
}
