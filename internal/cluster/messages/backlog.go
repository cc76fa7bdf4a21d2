package messages

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
)

const (
	// backlogBytes bounds the messages that a node keeps.
	backlogBytes = 16 << 20
	// backlogEntry is what a kept message takes besides its bytes.
	backlogEntry = 128
	// keepTimes is how long a message is kept, in failover times. The primary port waits as long
	// for a session.
	keepTimes = 5
)

// Position says which published messages a node has delivered: the last number of each node, by id.
type Position = map[string]uint64

// backlog has the published messages that this node has delivered lately.
type backlog struct {
	// mu is held during each delivery. So a subscriber leaves and arrives between two messages.
	mu       sync.Locker
	sources  map[string]*source // by the node's id
	own      *source            // is among sources
	order    []*source          // the source of each kept message, oldest first
	bytes    int
	arrivals uint64
	progress chan struct{} // closed when a source changes; nil unless Await waits for that

	// The keyspace notifications since this node began to serve as a successor.
	events      *source
	eventsEpoch uint64
	eventsUntil time.Time
	keepsEvents atomic.Bool
}

// source is a node that publishes.
type source struct {
	last      uint64    // the number of its last message that is delivered, or will never come
	forgotten uint64    // the number of its last message that is not kept any more
	kept      []kept    // oldest first
	ended     time.Time // of its connection; zero while it has one
}

// kept is a message in the backlog.
type kept struct {
	Message
	number  uint64 // at its source
	arrival uint64 // among all messages
	at      time.Time
}

func (m Message) keptSize() int { return len(m.Name) + len(m.Body) + backlogEntry }

func (b *backlog) init(self string) {
	b.mu = new(sync.Mutex)
	b.own, b.events = &source{last: uint64(max(time.Now().UnixNano(), 1))}, new(source)
	b.sources = map[string]*source{self: b.own}
}

// connect notes that a node is connected, and that its next message follows the number last.
func (b *backlog) connect(node string, last uint64) *source {
	b.mu.Lock()
	defer b.mu.Unlock()
	from := b.sources[node]

	// Numbers fall only if the node has started again with its clock set back.
	if from == nil || last < from.last {
		from = new(source)
		b.sources[node] = from
	}
	from.last, from.ended = last, time.Time{}
	b.announce()
	return from
}

// disconnect notes the end of a node's connection. from may be nil.
func (b *backlog) disconnect(from *source) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if from != nil {
		from.ended = time.Now()
		b.announce()
	}
}

// announce wakes the callers of Await. REQUIRES: b.mu held.
func (b *backlog) announce() {
	if b.progress != nil {
		close(b.progress)
		b.progress = nil
	}
}

// deliver gives the next message of a source to the subscribers, and keeps a copy. It returns how
// many have got the message. REQUIRES: x.backlog.mu held.
func (x *Exchange) deliver(from *source, m Message) int {
	b := &x.backlog
	from.last++
	b.arrivals++
	b.announce()
	if m.keptSize() > backlogBytes {
		from.forgotten = from.last
		return x.o.Receive(m)
	}

	for b.bytes+m.keptSize() > backlogBytes {
		b.forgetOldest()
	}
	both := slices.Concat(m.Name, m.Body)
	copied := Message{m.Kind, both[:len(m.Name)], both[len(m.Name):]}
	from.kept = append(from.kept, kept{copied, from.last, b.arrivals, time.Now()})
	b.order, b.bytes = append(b.order, from), b.bytes+m.keptSize()
	return x.o.Receive(m)
}

// forgetOldest removes a message. REQUIRES: b.mu held, and there is one.
func (b *backlog) forgetOldest() {
	from := b.order[0]
	oldest := &from.kept[0]
	b.bytes -= oldest.keptSize()
	from.forgotten = max(from.forgotten, oldest.number)
	*oldest = kept{}
	b.order, from.kept = b.order[1:], from.kept[1:]

	// An empty slice would still hold the memory of a burst.
	if len(from.kept) == 0 {
		from.kept = nil
	}
	if len(b.order) == 0 {
		b.order = nil
	}
}

// expire removes what is too old for any subscriber, until ctx ends.
func (x *Exchange) expire(ctx context.Context) {
	b, keep := &x.backlog, keepTimes*x.o.FailoverTime
	for {
		select {
		case <-time.After(x.o.FailoverTime):
		case <-ctx.Done():
			return
		}

		b.mu.Lock()
		for len(b.order) > 0 && time.Since(b.order[0].kept[0].at) > keep {
			b.forgetOldest()
		}
		if time.Now().After(b.eventsUntil) {
			b.keepsEvents.Store(false)
		}

		// A Position names a node for as long as a successor may keep messages of that node.
		for node, from := range b.sources {
			if !from.ended.IsZero() && time.Since(from.ended) > 2*keep {
				delete(b.sources, node)
			}
		}
		b.mu.Unlock()
	}
}

// Serving must be called before this node runs writes under a record. If the record has made the
// node a successor, it keeps its keyspace notifications from now on, for a while.
func (x *Exchange) Serving(r *replgroup.Record) {
	b := &x.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	if r != nil && r.Epoch != b.eventsEpoch {
		b.events, b.eventsEpoch, b.eventsUntil = new(source), r.Epoch, time.Now().Add(keepTimes*x.o.FailoverTime)
		b.keepsEvents.Store(r.HandedOver && r.Primary == x.o.Self)
	}
}

// KeepsEvents reports whether Notify keeps notifications now.
func (x *Exchange) KeepsEvents() bool { return x.backlog.keepsEvents.Load() }

// Notify delivers and keeps a keyspace notification, if subscribers may be on their way to this
// node. Otherwise it does nothing and returns false.
func (x *Exchange) Notify(channel, body []byte) bool {
	b := &x.backlog
	if !b.keepsEvents.Load() {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	x.deliver(b.events, Message{Publish, channel, body})
	return true
}

// Leave calls unsubscribe between two messages, and returns the position at that point.
func (x *Exchange) Leave(unsubscribe func()) Position {
	b := &x.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	unsubscribe()
	at := make(Position, len(b.sources))
	for node, from := range b.sources {
		at[node] = from.last
	}
	return at
}

// behind reports whether messages up to a position may still come. REQUIRES: b.mu held.
func (b *backlog) behind(at Position) bool {
	for node, number := range at {
		if from := b.sources[node]; from != nil && from.ended.IsZero() && from.last < number {
			return true
		}
	}
	return false
}

// Await returns when this node has delivered the messages up to a position of another node, or
// after a failover time.
func (x *Exchange) Await(at Position) {
	b, limit := &x.backlog, time.After(x.o.FailoverTime)
	for {
		b.mu.Lock()
		behind := b.behind(at)
		if behind && b.progress == nil {
			b.progress = make(chan struct{})
		}
		progress := b.progress
		b.mu.Unlock()
		if !behind {
			return
		}
		select {
		case <-progress:
		case <-limit:
			return
		}
	}
}

// Arrive calls subscribe between two messages, and passes the messages that the subscriber has
// missed. These are the ones after its position on the previous node. A subscriber without a
// position gets no missed messages. If the subscriber would miss or repeat a message, Arrive
// returns false and does not call subscribe.
func (x *Exchange) Arrive(at Position, subscribe func(missed []Message)) bool {
	if at == nil {
		subscribe(nil)
		return true
	}
	b := &x.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.behind(at) || b.events.forgotten > 0 {
		return false
	}

	// Of a node that the position lacks, the subscriber has had nothing.
	later := slices.Clone(b.events.kept)
	for node, from := range b.sources {
		had, named := at[node]
		if named && from.forgotten > had {
			return false
		}
		first, _ := slices.BinarySearchFunc(from.kept, had+1, func(k kept, n uint64) int {
			return cmp.Compare(k.number, n)
		})
		later = append(later, from.kept[first:]...)
	}

	// A publisher that has moved has its messages at two sources.
	slices.SortFunc(later, func(a, b kept) int { return cmp.Compare(a.arrival, b.arrival) })
	missed := make([]Message, len(later))
	for i := range later {
		missed[i] = later[i].Message
	}
	subscribe(missed)
	return true
}
