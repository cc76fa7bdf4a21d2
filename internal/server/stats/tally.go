package stats

import (
	"time"

	"github.com/kevydb/kevy/internal/command"
)

// Tally has what an event loop has counted and not yet added to the server's Counters. Counters
// that all loops share would cost several atomic additions for each command. The loop owns its
// tally.
type Tally struct {
	rows []rowTally // by command id
	used []int      // ids of the rows that are not empty

	Hits, Misses uint64 // keys that reads found, and did not find
}

// rowTally is the part of a tally for one command. See row.
type rowTally struct {
	calls, samples uint32
	nanos          time.Duration
	buckets        *[histogramBuckets]uint32 // nil until the first sample
	filled         []uint16                  // the buckets that are not 0
}

// NewTally returns an empty tally.
func NewTally() Tally { return Tally{rows: make([]rowTally, len(command.All()))} }

// row returns the row of a command. The caller must add a call to the row.
func (t *Tally) row(id int) *rowTally {
	r := &t.rows[id]
	if r.calls == 0 {
		t.used = append(t.used, id)
	}
	return r
}

// Count counts a call of a command without its duration. Counters.Time adds that later.
func (t *Tally) Count(id int) { t.row(id).calls++ }

// Record counts a call of a command with its duration.
func (t *Tally) Record(id int, took time.Duration) {
	r := t.row(id)
	r.calls++
	r.samples++
	r.nanos += took
	if r.buckets == nil {
		r.buckets = new([histogramBuckets]uint32)
	}
	i := bucketOf(took)
	if r.buckets[i]++; r.buckets[i] == 1 {
		r.filled = append(r.filled, uint16(i))
	}
}

// AddTo adds everything to the server's counters, and empties the tally. It runs in every turn, so
// it visits only the commands and buckets that the turn has used.
func (t *Tally) AddTo(c *Counters) {
	var total uint64
	for _, id := range t.used {
		r := &t.rows[id]
		c.rows[id].calls.Add(uint64(r.calls))
		total += uint64(r.calls)
		if r.samples > 0 {
			r.addDurationsTo(c, id)
		}
		r.calls = 0
	}
	t.used = t.used[:0]
	c.commands.Add(total)

	if t.Hits|t.Misses != 0 {
		c.hits.Add(t.Hits)
		c.misses.Add(t.Misses)
		t.Hits, t.Misses = 0, 0
	}
}

func (r *rowTally) addDurationsTo(c *Counters, id int) {
	c.rows[id].samples.Add(uint64(r.samples))
	c.rows[id].nanos.Add(uint64(r.nanos))
	h := c.histogramFor(id)
	for _, i := range r.filled {
		if h != nil {
			h.buckets[i].Add(r.buckets[i])
		}
		r.buckets[i] = 0
	}
	r.samples, r.nanos, r.filled = 0, 0, r.filled[:0]
}
