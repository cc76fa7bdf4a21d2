package activity

import (
	"slices"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// The limits of a survey's tables.
const (
	mostBuckets  = 2048
	mostPrefixes = 250    // of one family, so that a flood of SETs leaves room for the DELs
	mostKinds    = 2000   // of all families
	mostTallies  = 20_000 // in each table by writer
)

// span is a time with its first and its last millisecond.
type span struct{ first, last int64 }

func (s span) length() int64        { return s.last - s.first + 1 }
func (s span) has(ms int64) bool    { return s.first <= ms && ms <= s.last }
func (s span) overlaps(o span) bool { return s.first <= o.last && o.first <= s.last }
func (s span) widen(ms int64) span  { return span{s.first - ms, s.last + ms} }
func (s span) within(o span) span   { return span{max(s.first, o.first), min(s.last, o.last)} }

// union returns the shortest span that has both. The zero span counts as empty.
func (s span) union(o span) span {
	if s == (span{}) {
		return o
	}
	return span{min(s.first, o.first), max(s.last, o.last)}
}

// tally sums up some changes of one family.
type tally struct {
	span
	changes  int64
	byScript int64
	command  log.Command // the family if variants is set
	variants bool
	deletes  bool
}

func (t *tally) add(o *tally) {
	if t.span == (span{}) {
		*t = *o
		return
	}
	t.span = t.union(o.span)
	t.changes += o.changes
	t.byScript += o.byScript
	t.deletes = t.deletes || o.deletes
	if t.command != o.command || o.variants {
		t.command, t.variants = o.command.Family(), true
	}
}

func (t *tally) count(c *change) {
	one := tally{span: c.during(), command: c.command, deletes: c.deletes}
	if c.row != nil {
		one.changes = c.row.Changes
	} else if !c.uncounted {
		one.changes = 1
	}
	if c.cause == log.ByScript {
		one.byScript = one.changes
	}
	t.add(&one)
}

// entry returns the value of a key in a table. It adds a zero value if there is none.
func entry[K comparable, V any](table map[K]*V, key K) *V {
	v := table[key]
	if v == nil {
		v = new(V)
		table[key] = v
	}
	return v
}

// class is a kind without its prefix. The commands of a script count as those of its client.
type class struct {
	db      int32
	family  log.Command
	cause   log.FrameCause
	padding byte //nolint:unused // with it, a map hashes the key as one word
}

// kind has the counts of one kind of change.
type kind struct {
	class
	prefix string
	event  Reason

	all     tally    // also before the span
	buckets []uint32 // the number of changes in each
	byPools []uint32 // those of them that summaries show as shared by several connections; may be nil
	bursts  []*burst // a later one may lie within an earlier one

	hosts map[history.Sender]*tally // within the span
	// Most changes of a kind come from the same host as the one before.
	lastHost  history.Sender
	lastTally *tally
}

// survey is the work on one query.
type survey struct {
	read     source
	span     span // of the query
	recorded span // the same with the time before, as far as the log has it
	bucketMS int64

	kinds    []*kind
	byPrefix map[class]map[string]*kind
	events   map[eventKey]*tally
	tallies  int     // in the hosts of all kinds
	undos    []int64 // when undos and restores began, in order

	closeUp bool   // the second reading has begun
	exact   []span // in which it reads all frames

	hasUsers, hasNames bool // some client is not the user "default"; some client has a name
	hasAddrs           bool // some client has an address
}

func newSurvey(read source, recordedSince int64, asked span) *survey {
	recorded := span{min(max(recordedSince, asked.first-defaultSpan), asked.last), asked.last}
	return &survey{
		read: read, span: asked, recorded: recorded, bucketMS: max(second, recorded.length()/mostBuckets+1),
		byPrefix: map[class]map[string]*kind{}, events: map[eventKey]*tally{},
	}
}

func (s *survey) bucketOf(ms int64) int { return int((ms - s.recorded.first) / s.bucketMS) }

// timeOf returns the time of the buckets from first to last.
func (s *survey) timeOf(first, last int) span {
	return span{s.recorded.first + int64(first)*s.bucketMS, s.recorded.first + int64(last+1)*s.bucketMS - 1}
}

// kindOf returns the kind under which a change is counted. A second reading gets the same kinds.
func (s *survey) kindOf(c *change) *kind {
	id := class{db: int32(c.db), family: c.command.Family(), cause: c.cause}
	if id.cause == log.ByScript {
		id.cause = log.ByClient
	}
	prefixes := s.byPrefix[id]
	if k := prefixes[string(c.prefix)]; k != nil {
		return k
	}

	prefix := AnyPrefix
	switch {
	case len(s.kinds) < mostKinds && len(prefixes) < mostPrefixes:
		prefix = string(c.prefix)
	case len(s.kinds) >= mostKinds && prefixes[AnyPrefix] == nil:
		id.db = history.AllDatabases
		prefixes = s.byPrefix[id]
	}
	if k := prefixes[prefix]; k != nil {
		return k
	}

	if prefixes == nil {
		s.byPrefix[id] = map[string]*kind{}
	}
	k := &kind{class: id, prefix: prefix, event: c.event, hosts: map[history.Sender]*tally{}}
	k.buckets = make([]uint32, s.bucketOf(s.recorded.last)+1)
	s.byPrefix[id][prefix] = k
	s.kinds = append(s.kinds, k)
	return k
}

// countAll reads the log for the first time.
func (s *survey) countAll() error {
	if err := s.read(s.span.union(s.recorded), s.count); err != nil {
		return err
	}
	for _, k := range s.kinds {
		for _, t := range k.hosts {
			if k.cause == log.ByRestore {
				s.undos = append(s.undos, t.first)
			}
		}
	}
	slices.Sort(s.undos)
	return nil
}

func (s *survey) count(c *change) {
	k := s.kindOf(c)
	k.all.count(c)
	if s.recorded.has(c.ms) && c.row != nil {
		s.spread(k, c)
	} else if s.recorded.has(c.ms) {
		k.buckets[s.bucketOf(c.ms)]++
	}
	if !s.span.has(c.ms) {
		return
	}
	if k.cause == log.ByClient {
		s.hasUsers = s.hasUsers || (c.by.User != "" && c.by.User != "default")
		s.hasNames = s.hasNames || c.by.Client != ""
		s.hasAddrs = s.hasAddrs || c.by.Addr.IsValid()
	}
	if c.event != "" {
		s.countEvent(k, c)
		return
	}

	if host := c.by.Host(); k.lastTally == nil || host != k.lastHost {
		k.lastHost, k.lastTally = host, k.hosts[host]
		if k.lastTally == nil {
			s.tallies++
			if s.tallies > mostTallies {
				host = history.ManySenders
			}
			k.lastTally = entry(k.hosts, host)
		}
	}
	k.lastTally.count(c)
}

// undoBetween reports whether an undo began after one time, and not after another.
func (s *survey) undoBetween(after, upTo int64) bool {
	i, _ := slices.BinarySearch(s.undos, after+1)
	return i < len(s.undos) && s.undos[i] <= upTo
}
