package server

import "time"

// tally has what a loop has counted and not yet added to the server's stats. Counters that all
// loops share would cost several atomic additions for each command. The loop owns its tally.
type tally struct {
	rows         []rowTally // by command id
	used         []int      // ids of the rows that are not empty
	hits, misses uint64     // keys that reads found, and did not find
}

// rowTally is the part of a tally for one command. See rowStats.
type rowTally struct {
	calls, samples uint32
	nanos          time.Duration
	buckets        *[histogramBuckets]uint32 // nil until the first sample
	filled         []uint16                  // the buckets that are not 0
}

// row returns the row of a command. The caller must add a call to the row.
func (t *tally) row(id int) *rowTally {
	r := &t.rows[id]
	if r.calls == 0 {
		t.used = append(t.used, id)
	}
	return r
}

// count counts a call of a command without its duration.
func (t *tally) count(id int) { t.row(id).calls++ }

// record counts a call of a command with its duration.
func (t *tally) record(id int, took time.Duration) {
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

// addTo adds everything to the server's stats, and empties the tally.
func (t *tally) addTo(st *stats) {
	var total uint64
	for _, id := range t.used {
		r := &t.rows[id]
		st.rows[id].calls.Add(uint64(r.calls))
		total += uint64(r.calls)
		if r.samples > 0 {
			r.addDurationsTo(st, id)
		}
		r.calls = 0
	}
	t.used = t.used[:0]
	st.commands.Add(total)

	if t.hits|t.misses != 0 {
		st.hits.Add(t.hits)
		st.misses.Add(t.misses)
		t.hits, t.misses = 0, 0
	}
}

func (r *rowTally) addDurationsTo(st *stats, id int) {
	st.rows[id].samples.Add(uint64(r.samples))
	st.rows[id].nanos.Add(uint64(r.nanos))
	h := st.histogramOf(id)
	for _, i := range r.filled {
		if h != nil {
			h.buckets[i].Add(r.buckets[i])
		}
		r.buckets[i] = 0
	}
	r.samples, r.nanos, r.filled = 0, 0, r.filled[:0]
}
