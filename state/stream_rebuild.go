package state

import (
	"github.com/kevydb/kevy/internal/base/decimal"
	"github.com/kevydb/kevy/log/effect"
)

// argTexts makes the texts of arguments. A text never changes, because a full buffer is replaced
// and not reused.
type argTexts []byte

// room makes room for n more bytes.
func (t *argTexts) room(n int) {
	if cap(*t)-len(*t) < n {
		*t = make([]byte, 0, max(n, min(2*cap(*t), 4096), 512))
	}
}

func (t *argTexts) id(id StreamID) []byte {
	t.room(maxIDText)
	at := len(*t)
	*t = id.Append(*t)
	return (*t)[at:len(*t):len(*t)]
}

func (t *argTexts) int(n int64) []byte {
	t.room(20)
	at := len(*t)
	*t = decimal.AppendInt(*t, n)
	return (*t)[at:len(*t):len(*t)]
}

// keep copies s if it is short enough to be a formatted number, whose buffer is reused.
func (t *argTexts) keep(s []byte) []byte {
	if len(s) > 20 {
		return s
	}
	t.room(20)
	at := len(*t)
	*t = append(*t, s...)
	return (*t)[at:len(*t):len(*t)]
}

// streamRebuild emits the effects that create a stream.
type streamRebuild struct {
	key  []byte
	emit func(*effect.Effect) bool
	t    argTexts

	placeholders []StreamID // see stream_rebuild_deleted.go
	added        int        // how many of them have been emitted
}

func (x *streamRebuild) do(op effect.Op, args ...[]byte) bool {
	return x.emit(&effect.Effect{Op: op, Args: args})
}

func rebuildStream(v value, key []byte, emit func(*effect.Effect) bool) bool {
	s := streamValue(v)
	x := streamRebuild{key: key, emit: emit, placeholders: placeholders(&s)}
	return x.entries(s) &&
		x.do(effect.XSetID, key, x.t.id(s.LastID()), []byte("ENTRIESADDED"), x.t.int(s.Added()),
			[]byte("MAXDELETEDID"), x.t.id(s.MaxDeletedID())) &&
		x.producers(s) && s.EachGroup(x.group) && x.removePlaceholders(&s)
}

// producers emits what the stream remembers of producers.
func (x *streamRebuild) producers(s Stream) bool {
	seconds, ids := s.ProducerLimits()
	if (seconds != DefaultProducerSeconds || ids != DefaultProducerIDs) && !x.do(effect.XCfgSet, x.key,
		[]byte("IDMP-DURATION"), x.t.int(seconds), []byte("IDMP-MAXSIZE"), x.t.int(ids)) {
		return false
	}
	return s.EachRecorded(func(producer, id []byte, entry StreamID) bool {
		return x.do(effect.XIDMPRecord, x.key, producer, id, x.t.id(entry))
	})
}

// entries emits an XADD for each entry. An empty stream is created by adding an entry and trimming
// it.
func (x *streamRebuild) entries(s Stream) bool {
	if s.Len() == 0 && len(x.placeholders) == 0 {
		id := s.LastID()
		if id.IsZero() {
			id.Seq = 1
		}

		how, arg := []byte("MINID"), []byte("0")
		if next, ok := id.Next(); ok {
			arg = x.t.id(next)
		} else {
			how = []byte("MAXLEN")
		}
		return x.do(effect.XAdd, x.key, x.t.id(id), []byte("x"), []byte("y")) &&
			x.do(effect.XTrim, x.key, how, []byte("="), arg)
	}

	var it StreamIter
	var e effect.Effect
	for it.Seek(s, StreamID{}, MaxStreamID, false); it.Next(); {
		if !x.addPlaceholders(it.ID()) {
			return false
		}
		args := append(e.Args[:0], x.key, x.t.id(it.ID()))
		for range it.NumFields() {
			name, val := it.Field()
			args = append(args, x.t.keep(name), x.t.keep(val))
		}
		if e = (effect.Effect{Op: effect.XAdd, Args: args}); !x.emit(&e) {
			return false
		}
	}
	return x.addPlaceholders(MaxStreamID)
}

// group emits the effects that create a group with its consumers and pending entries.
func (x *streamRebuild) group(g Group) bool {
	last := x.t.id(g.LastID())
	return x.do(effect.XGroup, []byte("CREATE"), x.key, g.Name(), last, []byte("ENTRIESREAD"), x.t.int(g.Read())) &&
		g.EachConsumer(func(c Consumer) bool {
			return x.do(effect.XGroup, []byte("CREATECONSUMER"), x.key, g.Name(), c.Name()) &&
				x.pending(&g, c, last)
		})
}

// pending emits the pending entries of a consumer. One XCLAIM has entries with the same time and
// number of deliveries.
func (x *streamRebuild) pending(g *Group, c Consumer, last []byte) bool {
	var args [][]byte
	var first Nack
	flush := func() bool {
		if args == nil {
			return true
		}
		all := append(args, claimTail[0], x.t.int(first.Time), claimTail[2], x.t.int(first.Count),
			claimTail[4], claimTail[5], claimTail[6], last)
		args = nil
		return x.do(effect.XClaim, all...)
	}
	ok := true
	g.EachPendingOf(c, StreamID{}, func(n Nack) bool {
		if args != nil && (n.Time != first.Time || n.Count != first.Count || len(args) >= rebuildElements) {
			ok = flush()
		}
		if args == nil {
			first = n
			args = append(args, x.key, g.Name(), c.Name(), []byte("0"))
		}
		args = append(args, x.t.id(n.ID))
		return ok
	})
	return ok && flush()
}
