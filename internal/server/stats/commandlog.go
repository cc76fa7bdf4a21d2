package stats

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Limits for what an entry of a command log shows of a command. They are Redis's.
const (
	loggedArgs  = 32
	loggedBytes = 128
)

// CommandLog has the latest commands that took long, or those with a large request or reply. It is
// safe for concurrent use.
type CommandLog struct {
	threshold atomic.Int64 // microseconds or bytes; negative for off

	mu      sync.Mutex
	maxLen  int64
	entries []Entry // oldest first
	nextID  int64
}

// Entry is a command in a CommandLog.
type Entry struct {
	ID         int64
	At         time.Time
	Value      int64    // microseconds or bytes
	Args       []string // shortened, and without passwords
	Addr, Name string   // of the client
}

// Configure sets from which value on commands are logged, and how many entries are kept. A negative
// threshold switches the log off.
func (l *CommandLog) Configure(threshold, maxLen int64) {
	l.threshold.Store(threshold)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.maxLen = maxLen
	l.trim()
}

// wants reports whether a command with this value belongs in the log.
func (l *CommandLog) wants(value int64) bool {
	limit := l.threshold.Load()
	return limit >= 0 && value >= limit
}

// add logs a call with the value that has reached the threshold.
func (l *CommandLog) add(call *Call, by Caller, value int64) {
	e := Entry{At: time.Now(), Value: value, Args: clipArgs(redacted(call.Cmd, call.Args))}
	e.Addr, e.Name = by.AddrAndName()

	l.mu.Lock()
	defer l.mu.Unlock()
	e.ID = l.nextID
	l.nextID++
	l.entries = append(l.entries, e)
	l.trim()
}

// trim drops the oldest entries beyond the limit. REQUIRES: l.mu held.
func (l *CommandLog) trim() {
	if over := len(l.entries) - int(l.maxLen); over > 0 {
		l.entries = append(l.entries[:0], l.entries[over:]...)
	}
}

// Len returns the number of entries.
func (l *CommandLog) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entries)
}

// Newest returns up to n entries, the newest first. If n is negative, it returns all.
func (l *CommandLog) Newest(n int64) []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n < 0 || n > int64(len(l.entries)) {
		n = int64(len(l.entries))
	}
	out := make([]Entry, 0, n)
	for i := range n {
		out = append(out, l.entries[len(l.entries)-1-int(i)])
	}
	return out
}

// Reset removes all entries. The ids continue, so tools that poll the log see no id twice.
func (l *CommandLog) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// clipArgs returns the part of a request that a command log keeps.
func clipArgs(args [][]byte) []string {
	n := min(len(args), loggedArgs)
	out := make([]string, 0, n)
	for i := range n {
		switch {
		case i == loggedArgs-1 && len(args) > loggedArgs:
			out = append(out, fmt.Sprintf("... (%d more arguments)", len(args)-loggedArgs+1))
		case len(args[i]) > loggedBytes:
			out = append(out, fmt.Sprintf("%s... (%d more bytes)", args[i][:loggedBytes], len(args[i])-loggedBytes))
		default:
			out = append(out, string(args[i]))
		}
	}
	return out
}
