package replica

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/log"
)

// ackNumbers is how many numbers REPL.ACK sends for each shard.
const ackNumbers = 5

// Ack processes an acknowledgement. args are those of REPL.ACK. It returns an error if the
// acknowledged frames are not part of this store's history.
func (p *Primary) Ack(args [][]byte) error {
	id := string(args[1])
	n, err := uints(args[2:])
	if err != nil {
		return err
	}
	if len(n) != ackNumbers*p.eng.Shards() {
		return fmt.Errorf("ERR REPL.ACK with %d numbers for %d shards", len(n), p.eng.Shards())
	}

	// WAIT and failover trust these numbers. A replica that has followed another primary may name
	// frames that this log never had.
	acks := make([]Ack, p.eng.Shards())
	dir := p.eng.Dir()
	for i := range acks {
		nums := n[ackNumbers*i:]
		a := Ack{nums[0], nums[1], nums[2], log.Cursor{Generation: nums[3], Offset: nums[4]}}
		shardLog := dir.Log(i)
		tail := shardLog.Tail() // read before the lineage, because a generation may begin meanwhile
		if end, ok := endOf(shardLog.Lineage(), a.Generation, tail); !ok || a.Applied > end || a.Durable > a.Applied {
			return fmt.Errorf("ERR acknowledged %d:%d (durable %d) of shard %d, which is no part of its history", a.Generation,
				a.Applied, a.Durable, i)
		}
		if !shardLog.Before(a.Point, log.Cursor{Generation: a.Generation, Offset: a.Applied}) {
			a.Point = log.Cursor{} // the point's generation is no longer on record
		}
		acks[i] = a
	}

	// The acknowledgement comes over the replica's second connection, so the id has to find the link.
	p.mu.Lock()
	l := p.links[id]
	if l != nil {
		l.setAcksLocked(acks)
	}
	p.mu.Unlock()
	if l == nil {
		return fmt.Errorf("ERR no replica %.50q is connected", id)
	}

	if p.onAck != nil {
		p.onAck()
	}
	return nil
}

// reach records that the replica has a consistent point.
func (l *Link) reach(point []log.Cursor) {
	p := l.primary
	p.mu.Lock()
	acks := make([]Ack, len(point))
	copy(acks, l.acks)
	l.point = point
	l.setAcksLocked(acks)
	p.mu.Unlock()
	if p.onAck != nil {
		p.onAck()
	}
}

// setAcksLocked takes acknowledgements over, and raises them to l.point. The two kinds of REPL.ACK
// have different connections, so an older one can come later. REQUIRES: Primary.mu.
func (l *Link) setAcksLocked(acks []Ack) {
	for i, c := range l.point {
		a := &acks[i]
		if a.Point.Less(c) {
			a.Point = c
		}
		if a.Generation < c.Generation {
			*a = Ack{Generation: c.Generation, Point: c}
		}
		if a.Generation == c.Generation {
			a.Applied = max(a.Applied, c.Offset)
		}
	}
	l.acks, l.acked = acks, time.Now()
	l.heard = l.acked
	l.primary.wakeLocked()
}

// wakeLocked ends the waits that are fulfilled, and wakes InStep. REQUIRES: p.mu.
func (p *Primary) wakeLocked() {
	p.endReachedLocked()
	close(p.moved)
	p.moved = make(chan struct{})
}

// Info is what a primary knows of a replica.
type Info struct {
	ID    string
	Host  string
	Port  string
	Acks  []Ack         // nil until the first acknowledgement
	Since time.Duration // time since the last acknowledgement; 0 if there was none
	// Online: the replica has its copy and receives the changes after it.
	Online  bool
	IsRedis bool // it is a Redis replica
	Knows   bool // it knows the current replication id
}

// Replicas returns the connected replicas, ordered by id.
func (p *Primary) Replicas() []Info {
	id := p.id()
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []Info
	for _, l := range p.links {
		host, port, _ := strings.CutLast(l.addr, ":")
		var since time.Duration
		if !l.acked.IsZero() {
			since = time.Since(l.acked)
		}
		out = append(out, Info{
			ID: l.id, Host: strings.Trim(host, "[]"), Port: port, Acks: l.acks, Online: l.acks != nil || l.online,
			Since: since, IsRedis: l.isRedis, Knows: l.history == id,
		})
	}
	slices.SortFunc(out, func(a, b Info) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// Good returns how many replicas have sent an acknowledgement within the given time.
func (p *Primary) Good(within time.Duration) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		if l.acks != nil && time.Since(l.acked) <= within {
			n++
		}
	}
	return n
}

// Tails returns the current end of each shard's log.
func (p *Primary) Tails() []log.Cursor { return p.eng.LogTails() }

// Reached returns how many replicas have everything before the cursors. A replica counts only if
// the cursors lie before a consistent point that it has reached. With durable, the replica must
// also have synced these frames.
func (p *Primary) Reached(to []log.Cursor, durable bool) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.reachedLocked(to, durable)
}

// reachedLocked is Reached. REQUIRES: p.mu.
func (p *Primary) reachedLocked(to []log.Cursor, durable bool) (n int) {
	for _, l := range p.links {
		if p.covers(l.acks, to, durable) {
			n++
		}
	}
	return n
}

// covers reports whether the acknowledged point includes everything before the cursors. With
// durable, the frames must also be durable on the replica.
func (p *Primary) covers(acks []Ack, to []log.Cursor, durable bool) bool {
	if acks == nil {
		return false
	}
	dir := p.eng.Dir()
	for i, c := range to {
		l, a := dir.Log(i), &acks[i]
		if !l.Before(c, a.Point) || durable && !l.Before(c, log.Cursor{Generation: a.Generation, Offset: a.Durable}) {
			return false
		}
	}
	return true
}
