package replica

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/log"
)

// oldFormatWord ends a REPL.ACK of a replica that needs log.OldFormat.
const oldFormatWord = "OLDFORMAT"

// oldReaders are the kevy replicas that need log.OldFormat: see "Formats" in the package comment.
// They have a mutex of their own, because writes ask for them with shard locks held.
type oldReaders struct {
	began   time.Time
	refused atomic.Pointer[string] // address of the replica that mayCopy has refused last

	mu    sync.Mutex
	links map[*Link]time.Time // when the link was closed; zero while it is open
}

// note records whether a link's replica needs the old format. A replica that does not takes the
// place of those that have left its address: it is one of them after its upgrade.
func (o *oldReaders) note(l *Link, needsOld bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.links, func(other *Link, closed time.Time) bool {
		return other == l || other.addr == l.addr && !closed.IsZero()
	})
	if needsOld {
		o.links[l] = time.Time{}
	}
}

// leave records that a link is closed.
func (o *oldReaders) leave(l *Link) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, ok := o.links[l]; ok {
		o.links[l] = time.Now()
	}
}

// why names a replica that needs the old format, or returns "". A replica counts until it has been
// away for the time patience.
func (o *oldReaders) why(patience time.Duration) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.links, func(_ *Link, closed time.Time) bool {
		return !closed.IsZero() && time.Since(closed) >= patience
	})
	var reasons []string
	for l := range o.links {
		if l.knows.Commands {
			reasons = append(reasons, fmt.Sprintf("the replica %s asks for format %d: see INFO there", l.addr, log.OldFormat))
		} else {
			reasons = append(reasons, fmt.Sprintf("the replica %s has an older version of kevy", l.addr))
		}
	}
	if len(reasons) == 0 {
		return ""
	}
	return slices.Min(reasons) // the same one each time
}

// noteFormat records whether a REPL.ACK asks for the old format. It returns args without
// oldFormatWord.
func (p *Primary) noteFormat(args [][]byte) [][]byte {
	last := len(args) - 1
	needsOld := last > 1 && string(args[last]) == oldFormatWord
	if needsOld {
		args = args[:last]
	}
	if p.eng.Dir().HasCommands() {
		return args
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.links[string(args[1])]; l != nil && l.knows.Commands {
		p.old.note(l, needsOld)
	}
	return args
}

// ReplicasNeedOldFormat returns why the replicas of this store need log.OldFormat, or "". Replicas
// get the time patience to connect again, after their link has broken and after a start.
func (p *Primary) ReplicasNeedOldFormat(patience time.Duration) string {
	if p.eng.Dir().HasCommands() {
		return ""
	}
	if why := p.old.why(patience); why != "" {
		return why
	}
	if p.hadFrames && time.Since(p.old.began) < patience {
		return "older replicas have repl-timeout after a start to connect again"
	}
	return ""
}

// NeedsOldFormat is ReplicasNeedOldFormat for a store that writes. After a promotion, the former
// primary and its other replicas get the time patience to connect too.
func (p *Primary) NeedsOldFormat(patience time.Duration) string {
	if why := p.ReplicasNeedOldFormat(patience); why != "" {
		return why
	}
	dir := p.eng.Dir()
	for i := range dir.Shards() {
		lineage := dir.Lineage(i)
		for _, g := range lineage {
			if g.Cause == log.CausePromotion && time.Since(time.UnixMilli(g.TimeMS)).Abs() < patience &&
				hasFramesBefore(lineage, log.Cursor{Generation: g.Generation}) {
				return "older replicas have repl-timeout after a promotion to connect"
			}
		}
	}
	return ""
}

// hasFrames reports whether a frame was ever logged. A store without one is taken for a new store,
// which has no replicas to wait for.
func hasFrames(dir *log.Dir) bool {
	for i := range dir.Shards() {
		if hasFramesBefore(dir.Lineage(i), dir.Log(i).Tail()) {
			return true
		}
	}
	return false
}

// hasFramesBefore reports whether a shard has logged a frame before a cursor.
func hasFramesBefore(lineage []log.Lineage, at log.Cursor) bool {
	if lineage[0].Cause == log.CauseRestore { // the frames before it are those of another store
		lineage = lineage[1:]
	}
	return Position(lineage, at) > 0
}

// needsOldFormat reports whether this replica asks its primary to keep log.OldFormat.
func (r *Replica) needsOldFormat() bool {
	if r.o.Engine.Dir().HasCommands() {
		return false
	}
	return r.o.Engine.KeepsOldFormat() || r.o.OldFormat != nil && r.o.OldFormat()
}

// mayCopy returns an error if the replica's version of kevy is too old for this log. Such a replica
// would put the keys of all databases into database 0, or report frames as damage. The replica logs
// the error at each attempt, and this server does not repeat it.
func (l *Link) mayCopy() error {
	var why string
	switch {
	case !l.knows.Markers && l.dir.HasMarkers():
		why = "this server is part of a cluster, and the replica's version of kevy can't read such a log"
	case !l.knows.Commands && l.dir.HasCommands():
		why = fmt.Sprintf("this server's log has format %d, which the replica's version of kevy can't read", log.Format)
	case !l.knows.Authors && l.dir.HasAuthors():
		why = "this server's log names users and clients, and the replica's version of kevy can't read such a log"
	case !l.knows.Databases && l.dir.HasDatabases():
		why = "this server has keys in several databases, and the replica's version of kevy knows only database 0"
	default:
		return nil
	}
	if last := l.primary.old.refused.Swap(&l.addr); last == nil || *last != l.addr {
		l.primary.Logger.Warn("replication: a replica is refused until it is upgraded", "replica", l.addr, "why", why)
	}
	return errors.New("ERR " + why + ": upgrade the replica")
}
