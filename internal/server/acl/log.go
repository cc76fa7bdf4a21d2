package acl

import (
	"slices"
	"sync"
)

// Context says where a denied command came from.
type Context string

// The contexts.
const (
	TopLevel Context = "toplevel"
	InMulti  Context = "multi"
	InScript Context = "lua"
)

// Entry is one entry of ACL LOG.
type Entry struct {
	Count            int
	Reason           Reason
	Context          Context
	Object, Username string
	Client           string // the client's line in CLIENT LIST
	ID               int64
	Created, Updated int64 // unix ms
}

// Log keeps the newest denials. It is safe for concurrent use.
type Log struct {
	mu      sync.Mutex
	max     int     // guarded by mu
	entries []Entry // the newest last; guarded by mu
	next    int64   // guarded by mu
}

const (
	// sameWithin is how many ms apart two equal denials may be to share an entry.
	sameWithin = 60_000
	// sameScan is how many of the newest entries are searched for an equal one.
	sameScan = 10
)

// SetMax sets the greatest number of entries to keep (acllog-max-len).
func (l *Log) SetMax(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.max = n
	l.trim()
}

func (l *Log) trim() {
	if over := len(l.entries) - l.max; over > 0 {
		l.entries = slices.Delete(l.entries, 0, over)
	}
}

// Add records a denial at the time e.Updated. If an equal denial is at most a minute old, its entry
// counts one more and becomes the newest.
func (l *Log) Add(e Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.Count, e.Created = 1, e.Updated
	for i := len(l.entries) - 1; i >= max(0, len(l.entries)-sameScan); i-- {
		o := l.entries[i]
		if o.Reason == e.Reason && o.Context == e.Context && e.Updated-o.Updated <= sameWithin &&
			o.Object == e.Object && o.Username == e.Username {
			o.Count++
			o.Client, o.Updated = e.Client, e.Updated
			l.entries = append(slices.Delete(l.entries, i, i+1), o)
			return
		}
	}
	e.ID = l.next
	l.next++
	l.entries = append(l.entries, e)
	l.trim()
}

// Last returns up to n entries, the newest first.
func (l *Log) Last(n int) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := slices.Clone(l.entries[max(0, len(l.entries)-n):])
	slices.Reverse(out)
	return out
}

// Reset removes all entries.
func (l *Log) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}
