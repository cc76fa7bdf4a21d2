package server

import (
	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/resp"
)

// inbox holds what other goroutines send to a session's client besides replies: messages,
// invalidations and lines of MONITOR. The loop is woken once for all that has gathered.
type inbox struct {
	mu    lockorder.Mutex[lockorder.Inbox]
	items []item
	bytes int
	spare []item // memory for the next items; owned by the loop
	drain func() // session.drainUnlessHeld; kept here so that it is made only once
	holds int    // see holdSubscribers and drainUnlessHeld; owned by the loop
}

func (b *inbox) empty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.items) == 0
}

// keptItems is the most items whose memory an inbox keeps.
const keptItems = 32

// item is one thing to send.
type item struct {
	data []byte // encoded; shared with other sessions, so read-only
	kind itemKind
}

type itemKind uint8

const (
	itemPush       itemKind = iota // data is a RESP3 push; RESP2 clients get an array
	itemRaw                        // data is sent as it is
	itemInvalidate                 // data is the encoded array of keys to invalidate, nil for all keys
	itemRedirected                 // the same, redirected here by another client
	itemBroken                     // data is the encoded id of the client that no longer takes the invalidations
)

// Deliver implements pubsub.Subscriber.
func (s *session) Deliver(message []byte) { s.push(item{message, itemPush}) }

// Invalidate implements tracking.Receiver.
func (s *session) Invalidate(keys []byte, redirected bool) {
	kind := itemInvalidate
	if redirected {
		kind = itemRedirected
	}
	s.push(item{keys, kind})
}

// RedirectBroken implements tracking.Receiver.
func (s *session) RedirectBroken(target uint64) {
	var w resp.Writer
	w.Uint(target)
	s.push(item{w.Buf, itemBroken})
}

// push sends an item after the replies that were begun earlier. It closes the connection if too
// much has gathered. Any goroutine may call it.
func (s *session) push(it item) {
	b := &s.inbox
	b.mu.Lock()
	first := len(b.items) == 0
	b.items = append(b.items, it)
	b.bytes += len(it.data)
	hard := s.srv.config().OutputLimits.PubSub.Hard
	full := hard > 0 && int64(b.bytes) >= hard
	b.mu.Unlock()

	// One wake-up of the loop serves all items that gather until the loop runs.
	switch {
	case full:
		s.conn.Close()
	case first:
		s.conn.Post(b.drain)
	}
}

// drainUnlessHeld leaves the items of a held subscriber in the inbox, where their limit applies. A
// postponed command that runs meanwhile still takes them, because they come before its reply.
func (s *session) drainUnlessHeld() {
	if s.inbox.holds == 0 {
		s.drainInbox()
	}
}

// drainInbox appends the gathered items to the output. It runs on the loop. While a command of the
// client runs elsewhere, the items wait for its reply: an invalidation must not arrive before the
// value that it concerns.
func (s *session) drainInbox() {
	if s.jobRuns || s.claimed.Load() {
		return
	}
	b := &s.inbox
	b.mu.Lock()
	items, bytes := b.items, b.bytes
	b.items, b.bytes, b.spare = b.spare, 0, nil
	b.mu.Unlock()

	// One turn can copy the messages for all subscribers, so a check at its end would be late.
	if s.srv.unread.Replied(&s.unread, bytes); s.unread.Evicted() {
		return
	}
	for i := range items {
		s.sendItem(&items[i])
	}
	if cap(items) <= keptItems {
		clear(items)
		b.spare = items[:0]
	}
}

// sendItem appends an item to the output, in the protocol that the client speaks now.
func (s *session) sendItem(it *item) {
	w := &s.conn.W
	switch it.kind {
	case itemRaw:
		w.Raw(it.data)
	case itemPush:
		at := len(w.Buf)
		w.Raw(it.data)
		if !w.RESP3() {
			w.Buf[at] = '*'
		}
	case itemInvalidate, itemRedirected:
		s.sendInvalidation(it.data, it.kind == itemRedirected)
	case itemBroken:
		if w.RESP3() {
			w.Push(2)
			w.BulkString("tracking-redir-broken")
			w.Raw(it.data)
		}
	}
}

// sendInvalidation tells the client which keys to drop from its cache; nil means all. RESP2 has no
// pushes. There, a subscriber to which another client redirects gets a message, and others get
// nothing.
func (s *session) sendInvalidation(keys []byte, redirected bool) {
	w := &s.conn.W
	switch {
	case w.RESP3():
		w.Push(2)
		w.BulkString("invalidate")
	case redirected && s.subs.Any():
		w.Array(3)
		w.BulkString("message")
		w.BulkString("__redis__:invalidate")
	default:
		return
	}
	if keys == nil {
		w.Null()
		return
	}
	w.Raw(keys)
}
