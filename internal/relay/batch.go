package relay

import (
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// A batch is full with so many events or bytes. Both are above what a reply of the feed has, so a
// transaction that comes in one reply goes into one commit.
const (
	batchEvents = 8192
	batchBytes  = 12 << 20
)

// batch is the events of one commit, with the relay's state after each of them.
type batch struct {
	events []sink.Event
	text   []byte // the JSON of the events, and the other bytes that they point to

	from, to state
	steps    []step // how from became to, apart from the position in the feed
	read     bool   // the batch has documents

	free chan *batch // where the writer returns the batch; nil if it is used once

	// These are set only in a cluster.
	group string // whose events and state the batch has
	tag   []byte // the end of the ids of that group's events
	// shared, if not nil, takes the place of the state. Such a batch has at most one event.
	shared *clusterState

	withAddress bool // see Config.WithAddress
}

// step is a change of the state.
type step struct {
	after int // how many events the batch had
	mark  id
	copy  *progress
}

// begin empties the batch.
func (b *batch) begin(from *state) {
	if cap(b.text) > 2*batchBytes { // one large value must not hold its memory for ever
		b.text = nil
	}
	clear(b.events)
	b.events, b.text, b.steps, b.from = b.events[:0], b.text[:0], b.steps[:0], from.clone()
	b.read = false
}

// stateAfter returns the state of a sink that has the first n events.
func (b *batch) stateAfter(n int) state {
	if n == len(b.events) {
		return b.to
	}
	s := b.from.clone()
	if b.read { // the documents may have been read at any cursor up to the batch's last
		s.Read = feed.PositionAt(b.to.reach())
	}
	for _, step := range b.steps {
		if step.after > n {
			break
		}
		s.mark(step.mark)
		s.Copy = step.copy
	}
	return s
}

// keep returns a copy of bytes in the memory of the batch. The copy of nil is nil.
func (b *batch) keep(bytes []byte) []byte {
	if bytes == nil {
		return nil
	}
	b.text = append(b.text, bytes...)
	return b.since(len(b.text) - len(bytes))
}

// since returns the end of the text.
func (b *batch) since(start int) []byte { return b.text[start:len(b.text):len(b.text)] }
