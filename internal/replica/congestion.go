package replica

import "time"

const (
	// A link is the limit if all chunks are so much later than they could be, for standingTime. A
	// burst has drained by then.
	lateBy       = 5 * time.Millisecond
	standingTime = 200 * time.Millisecond
	// compressFor is how long compression stays on after the link has last needed it.
	compressFor = time.Minute
	// The clocks of two machines drift apart by less than one part in so many.
	clockDrift = 1000
)

// congestion finds out whether the link is what limits a replica. Only the receiver can tell: to
// the sender a slow link looks like a slow replica, which compression would slow down further.
type congestion struct {
	last  time.Time     // of the previous arrival
	least time.Duration // the shortest transit, give or take the difference of the clocks

	period    time.Time // when the sums below began
	punctual  bool      // a chunk was not late
	waited    time.Duration
	wire, raw int

	capacity float64   // bytes a second, when the link was last full
	until    time.Time // chunks should be compressed until then
}

// arrival describes a chunk.
type arrival struct {
	at        time.Time
	transit   time.Duration // the receiver's clock minus the sender's stamp
	waited    time.Duration // for its bytes
	wire, raw int           // its size as it came, and decompressed
}

// note takes an arrival, and reports whether the next chunks should be compressed.
func (c *congestion) note(a arrival) bool {
	if c.last.IsZero() {
		*c = congestion{last: a.at, period: a.at, least: a.transit}
	}
	c.least = min(c.least+a.at.Sub(c.last)/clockDrift, a.transit)
	c.last = a.at
	c.punctual = c.punctual || a.transit-c.least < lateBy
	c.waited += a.waited
	c.wire += a.wire
	c.raw += a.raw

	if length := a.at.Sub(c.period); length >= standingTime {
		// A heartbeat that is late for once says nothing about a link, so it takes some bytes.
		full := !c.punctual && c.waited > length/2 && c.wire > 4*minCompressed
		if full {
			c.capacity = float64(c.wire) / length.Seconds()
		}

		// Compression has emptied the queue, which would come back without it. A link that has carried
		// far more since then had only stalled.
		if float64(c.wire) > 2*c.capacity*length.Seconds() {
			c.until = time.Time{}
		}
		needed := a.at.Before(c.until) && float64(c.raw) > c.capacity*length.Seconds()/2
		if full || needed {
			c.until = a.at.Add(compressFor)
		}
		*c = congestion{last: a.at, period: a.at, least: c.least, capacity: c.capacity, until: c.until}
	}
	return a.at.Before(c.until)
}
