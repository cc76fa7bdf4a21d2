package history

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// mostDatabaseEvents is how many of the newest FLUSHDBs and SWAPDBs Events looks for.
const mostDatabaseEvents = 1000

// The kinds of events that are not the cause of a generation.
const (
	kindFlushDB = "flushdb"
	kindSwapDB  = "swapdb"
)

// Event is a moment at which the shards began new generations, or a database was flushed or
// swapped.
type Event struct {
	TimeMS int64
	Kind   string // the name of a log.Cause, "flushdb" or "swapdb"
	// User and Client are the author of a flush or a swap, as in log.Frame.Author.
	User, Client string
	Databases    []int // one of a FLUSHDB, two of a SWAPDB

	cause  log.Cause
	shards log.ShardSet
}

// Events returns the events of this history, oldest first. mayKnow reports whether the caller may
// know who has flushed or swapped a database; nil says that the caller wants no such names.
func (h *History) Events(mayKnow func(*log.Frame) bool) []Event {
	list := append(h.generationEvents(), h.databaseEvents(mayKnow)...)
	slices.SortStableFunc(list, func(a, b Event) int { return cmp.Compare(a.TimeMS, b.TimeMS) })
	return list
}

// generationEvents returns why and when the generations began. What happened to several shards at
// about the same time is one event.
func (h *History) generationEvents() (list []Event) {
	const together = 2000 // ms
	for i, c := range h.chains {
		for n, s := range c {
			if s.Cause == 0 {
				continue // known from a snapshot set only
			}
			e := Event{TimeMS: s.TimeMS, Kind: s.Cause.String(), cause: s.Cause, shards: log.OneShard(i)}
			if s.Cause == log.CauseFlush && n > 0 && c[n-1].End > 0 {
				h.describeFlush(&e, i, log.Cursor{Generation: c[n-1].Generation, Offset: c[n-1].End - 1})
			}

			// Each shard records the event by itself. So the records of different shards are
			// merged, and two records of one shard are two events.
			at := slices.IndexFunc(list, func(o Event) bool {
				return o.cause == e.cause && o.shards&e.shards == 0 && max(o.TimeMS-e.TimeMS, e.TimeMS-o.TimeMS) < together
			})
			if at < 0 {
				list = append(list, e)
				continue
			}
			list[at].shards |= e.shards
			list[at].TimeMS = min(list[at].TimeMS, e.TimeMS)
		}
	}
	return list
}

// describeFlush gives an event the time, the author and the command of the frame that has ended a
// generation, if that frame is still on disk.
func (h *History) describeFlush(e *Event, shard int, at log.Cursor) {
	h.giveWay()
	_ = h.frameAt(shard, at, func(f *log.Frame) error { // an error means that the frame is gone
		e.TimeMS = f.TimeMS
		e.User, e.Client = f.Author()
		if f.Command == flushDB {
			e.Kind, e.Databases = kindFlushDB, []int{0}
		}
		return nil
	})
}

// databaseEvents returns the newest frames FLUSHDB and SWAPDB as events. Every shard has them, so
// only shard 0 is read.
func (h *History) databaseEvents(mayKnow func(*log.Frame) bool) (list []Event) {
	for _, seg := range slices.Backward(h.segments(0)) {
		if len(list) >= mostDatabaseEvents {
			break
		}
		h.giveWay()
		list = append(h.databaseEventsIn(&seg, mayKnow), list...)
	}
	return list[max(0, len(list)-mostDatabaseEvents):]
}

// databaseEventsIn returns the events in one segment of shard 0. It asks for a key that is unlikely
// to exist. So even without a summary it passes over nearly all frames that have keys. The search
// ends at an error: the segment is gone, or INFO reports its damage.
func (h *History) databaseEventsIn(seg *log.SegmentInfo, mayKnow func(*log.Frame) bool) (list []Event) {
	noKey := [][]byte{[]byte("\xff\xffno key:")}
	q := &Query{Prefixes: noKey, Keys: noKey}
	_, _ = h.scanParts(0, []part{wholeOf(seg)}, q, func(f *log.Frame, _ uint64) error {
		if f.Op == effect.FlushDB || f.Op == effect.SwapDB {
			list = append(list, databaseEvent(f, mayKnow != nil && mayKnow(f)))
		}
		return nil
	})
	return list
}

// databaseEvent returns the event of a frame FLUSHDB or SWAPDB.
func databaseEvent(f *log.Frame, withAuthor bool) Event {
	e := Event{TimeMS: f.TimeMS, Kind: kindFlushDB, Databases: []int{int(f.DB)}}
	if withAuthor {
		e.User, e.Client = f.Author()
	}
	var swap effect.Effect
	if f.Op == effect.SwapDB && f.Effect(&swap) == nil {
		e.Kind, e.Databases = kindSwapDB, nil
		for _, arg := range swap.Args {
			db, _ := strconv.Atoi(string(arg)) // the fold has parsed it
			e.Databases = append(e.Databases, db)
		}
	}
	return e
}
