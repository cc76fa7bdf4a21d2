// Package removal is the one gate for deleting segments, snapshots and archive objects. Each
// removal names its reason, and the gate logs which span of history went.
//
// TestRemovalsPassTheGate, in the root package, refuses code that deletes such files in another
// way.
package removal

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
)

// Reason says why something is removed. INFO and the server's log show these words.
type Reason string

// Reasons for which history goes.
const (
	Retention Reason = "retention" // no setting asks for it any more
	Size      Reason = "size"      // history-max-size
	Flushes   Reason = "flushes"   // the log has too many generations
	Disk      Reason = "disk"      // the disk runs out
	Forget    Reason = "forget"    // PAST.FORGET
	MaxAge    Reason = "max-age"   // history-max-age
	Copy      Reason = "copy"      // a full copy has replaced the log
	Rewind    Reason = "rewind"    // the primary lacks the end of this log
	Damage    Reason = "damage"    // the log is damaged, and another node has every write
)

// Reasons that cost no history. The gate does not log them.
const (
	Unfinished Reason = "unfinished" // never became part of the history, or has left it through the gate
	Duplicate  Reason = "duplicate"  // another file has the same content: compressed, or set aside
)

// sumEvery is how often the gate logs removals that repeat by themselves.
const sumEvery = 10 * time.Minute

// Span describes what a removal takes away. Numbers that are not known are 0.
type Span struct {
	What         string // such as "log" or "snapshot"
	FromMS, ToMS int64  // unix ms of the oldest and the newest change or state
	Bytes        int64
}

// Add extends s by the times and the bytes of another span.
func (s *Span) Add(other Span) {
	s.FromMS = min(cmp.Or(s.FromMS, other.FromMS), cmp.Or(other.FromMS, s.FromMS))
	s.ToMS = max(s.ToMS, other.ToMS)
	s.Bytes += other.Bytes
}

// Gate removes and logs for one directory or archive. It is safe for concurrent use. A nil Gate
// removes without logging, for tools that print what they remove.
type Gate struct {
	logger *slog.Logger

	mu   sync.Mutex
	sums map[kind]*sum
}

// kind tells the removals apart that are summed up together.
type kind struct {
	why  Reason
	what string
}

// sum has the removals of one kind since the last message.
type sum struct {
	Span
	removals int
}

// NewGate returns a gate that logs to logger.
func NewGate(logger *slog.Logger) *Gate { return &Gate{logger: logger, sums: make(map[kind]*sum)} }

// Remove calls remove, and logs the span and the reason if remove succeeds.
//
// Retention and the limits remove something all the time. Remove logs the first such removal at
// once, and the following ones as a sum.
func (g *Gate) Remove(why Reason, span Span, remove func() error) error {
	if err := remove(); err != nil || g == nil {
		return err
	}
	switch why {
	case Unfinished, Duplicate: // no history has gone
	case Forget, Copy, Rewind, Damage:
		g.log(kind{why, span.What}, sum{span, 1})
	case Retention, Size, Flushes, Disk, MaxAge:
		g.add(kind{why, span.What}, span)
	}
	return nil
}

// Discard removes a file that costs no history, if the file exists. why is Unfinished or Duplicate.
func Discard(why Reason, fsys vfs.FS, name string) error {
	return Quietly(why, func() error { return vfs.RemoveIfThere(fsys, name) })
}

// DiscardAll is Discard for a folder.
func DiscardAll(why Reason, fsys vfs.FS, name string) error {
	return Quietly(why, func() error { return fsys.RemoveAll(name) })
}

// Quietly is Gate.Remove for code that has no gate, because it never removes history. why is
// Unfinished or Duplicate.
func Quietly(why Reason, remove func() error) error {
	if why != Unfinished && why != Duplicate {
		panic("removal: the reason " + why + " must be logged")
	}
	return (*Gate)(nil).Remove(why, Span{}, remove)
}

// add counts a removal. The first one of its kind is logged, and begins a sum.
func (g *Gate) add(k kind, span Span) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s := g.sums[k]; s != nil {
		s.Add(span)
		s.removals++
		return
	}

	if len(g.sums) == 0 {
		time.AfterFunc(sumEvery, g.Flush)
	}
	g.sums[k] = new(sum)
	g.log(k, sum{span, 1})
}

// Flush logs the removals that wait in a sum. The owner of a gate calls Flush when it stops.
func (g *Gate) Flush() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for k, s := range g.sums {
		if s.removals > 0 {
			g.log(k, *s)
		}
	}
	clear(g.sums)
}

func (g *Gate) log(k kind, s sum) {
	level := slog.LevelWarn
	if k.why == Retention || k.why == MaxAge {
		level = slog.LevelInfo
	}
	g.logger.Log(context.Background(), level, "history was removed", "what", k.what, "reason", string(k.why),
		"from", formatMS(s.FromMS), "to", formatMS(s.ToMS), "bytes", s.Bytes, "removals", s.removals)
}

func formatMS(ms int64) string {
	if ms == 0 {
		return "unknown"
	}
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z")
}
