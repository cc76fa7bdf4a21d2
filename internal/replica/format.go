package replica

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/log"
)

// wishWords returns the capability, and the last word of a REPL.ACK, with which a replica asks its
// primary to write no newer format than the given one.
func wishWords(format int) (capability, ack string) {
	if format == dataformat.Oldest {
		return "old-format", "OLDFORMAT"
	}
	word := "format-" + strconv.Itoa(format)
	return word, word
}

// parseWish returns the format that one of the wishWords asks for, or 0 for any other word.
func parseWish(word string) int {
	for format := dataformat.Oldest; format < dataformat.Newest(); format++ {
		if capability, ack := wishWords(format); word == capability || word == ack {
			return format
		}
	}
	return 0
}

// oldReaders are the kevy replicas that need an older format than the newest one: see "Formats" in
// the package comment. They have a mutex of their own, because writes ask for them with shard locks
// held.
type oldReaders struct {
	began   time.Time
	refused atomic.Pointer[string] // address of the replica that mayCopy has refused last

	mu    sync.Mutex
	links map[*Link]*oldReader
}

type oldReader struct {
	format int       // the newest one that the replica takes
	closed time.Time // zero while the link is open
}

// note records the format that a link's replica needs. wish is as in Capabilities. The replica
// takes the place of those that have left its address: it may be one of them after its upgrade.
func (o *oldReaders) note(l *Link, wish int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.links, func(other *Link, r *oldReader) bool {
		return other == l || (other.addr == l.addr && !r.closed.IsZero())
	})
	if format := cmp.Or(wish, l.knows.Features.Reads()); format < dataformat.Newest() {
		o.links[l] = &oldReader{format: format}
	}
}

// leave records that a link is closed.
func (o *oldReaders) leave(l *Link) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if r := o.links[l]; r != nil {
		r.closed = time.Now()
	}
}

// why names a replica that does not take a format, or returns "". A replica counts until it has
// been away for the time patience. With onlyNodes, only the nodes of a replica group count.
func (o *oldReaders) why(format int, onlyNodes bool, patience time.Duration) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.links, func(_ *Link, r *oldReader) bool {
		return !r.closed.IsZero() && time.Since(r.closed) >= patience
	})
	var reasons []string
	for l, r := range o.links {
		switch {
		case r.format >= format, onlyNodes && !l.knows.Rounds: // no obstacle
		case l.knows.Features.Reads() >= format:
			reasons = append(reasons, fmt.Sprintf("the replica %s asks for format %d: see INFO there", l.addr, r.format))
		default:
			reasons = append(reasons, fmt.Sprintf("the replica %s has an older version of kevy", l.addr))
		}
	}
	if len(reasons) == 0 {
		return ""
	}
	return slices.Min(reasons) // the same one each time
}

// noteFormat records the format that a REPL.ACK asks for. It returns args without that word.
func (p *Primary) noteFormat(args [][]byte) [][]byte {
	last := len(args) - 1
	wish := parseWish(string(args[last]))
	if wish != 0 && last > 1 {
		args = args[:last]
	}
	if p.eng.Dir().Format() == dataformat.Newest() {
		return args
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.links[string(args[1])]; l != nil && !l.isRedis {
		p.old.note(l, wish)
	}
	return args
}

// formatWord ends a reply to REPL.ACK, with the number of the primary's format.
const formatWord = " FORMAT "

// formatNews returns the end of a reply that tells a replica a new format, or "". The frames show
// the formats up to 6, but not one that changes only the archive.
func (p *Primary) formatNews(id string) string {
	format := p.eng.Dir().Format()
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.links[id]
	if l == nil || l.toldFormat == format || !(l.knows.Features & dataformat.Of(format)).Has(dataformat.Pages) {
		return ""
	}
	l.toldFormat = format
	return formatWord + strconv.Itoa(format)
}

// followFormat takes the result of formatNews from a reply, and returns the rest.
func (r *Replica) followFormat(reply string) string {
	rest, number, _ := strings.Cut(reply, formatWord)
	if format, err := strconv.Atoi(number); err == nil {
		if err := r.o.Engine.FollowFormat(format); err != nil {
			r.o.Logger.Warn("replication: this directory keeps an older format than its primary", "error", err)
		}
	}
	return rest
}

// ReplicasVeto returns why the replicas of this store need an older format than the given one, or
// "". Replicas get the time patience to connect again, after their link has broken and after a
// start.
func (p *Primary) ReplicasVeto(format int, patience time.Duration) string {
	if why := p.old.why(format, false, patience); why != "" {
		return why
	}
	if p.hadFrames && time.Since(p.old.began) < patience {
		return "older replicas have repl-timeout after a start to connect again"
	}
	return ""
}

// FormatVeto is ReplicasVeto for a store that writes: see engine.FormatVeto. After a promotion, the
// previous primary and its other replicas get the time patience to connect too.
func (p *Primary) FormatVeto(format int, forced bool, patience time.Duration) string {
	if forced {
		return p.old.why(format, true, patience)
	}
	if why := p.ReplicasVeto(format, patience); why != "" {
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

// wish returns the newest format that this replica wants from its primary.
func (r *Replica) wish() int {
	format, limit := r.o.Engine.Dir().Format(), r.o.Engine.FormatLimit()
	for format < limit && (r.o.ReplicasTake == nil || r.o.ReplicasTake(format+1)) {
		format++
	}
	return format
}

// mayCopy returns an error if the replica's version of kevy is too old for this log. Such a replica
// would put the keys of all databases into database 0, or report frames as damage. The replica logs
// the error at each attempt, and this server does not repeat it.
func (l *Link) mayCopy() error {
	unknown := l.dir.Features() &^ l.knows.Features
	if unknown == 0 {
		return nil
	}
	why := fmt.Sprintf("this server's log has format %d with %s, which the replica's version of kevy can't read",
		l.dir.Format(), strings.Join(unknown.Names(), ", "))
	if last := l.primary.old.refused.Swap(&l.addr); last == nil || *last != l.addr {
		l.primary.Logger.Warn("replication: a replica is refused until it is upgraded", "replica", l.addr, "why", why)
	}
	return errors.New("ERR " + why + ": upgrade the replica")
}
