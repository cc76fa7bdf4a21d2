package activity

import (
	"math"
	"net/netip"
	"slices"

	"github.com/kevydb/kevy/internal/base/keyshape"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/log"
)

// The limits of a survey's tables.
const (
	mostBuckets = 2048
	mostShapes  = 250    // of one family, so that a flood of SETs leaves room for the DELs
	mostKinds   = 2000   // of all families
	mostTallies = 20_000 // in each table by writer
)

// class is a kind without its shape. The commands of a script count as those of its client.
type class struct {
	db     int32
	family log.Command
	cause  log.FrameCause
	renews bool
}

// kind has the counts of one kind of change.
type kind struct {
	class
	shape string
	event Reason

	all     tally    // also before the span
	buckets []uint32 // the weight in each
	typical uint32   // their median
	byPools []uint32 // the part of it that summaries show as shared by several connections; may be nil
	bursts  []*burst // one may lie within another

	hosts map[history.Sender]*tally // within the span
	// Most changes of a kind come from the same host as the one before.
	lastHost  history.Sender
	lastTally *tally
}

// survey is the work on one query.
type survey struct {
	query  *Query
	read   source
	undoOf func(*Row) *undo.Receipt // nil for a row that is not undone

	span     span // of the query
	recorded span // the same with the time before, as far as the log has it
	bucketMS int64

	kinds    []*kind
	byShape  map[class]map[string]*kind
	events   map[eventKey]*group
	machines map[netip.Addr]*tally // what the clients at each address have done, also before the span
	rates    map[rateKey]float64   // the results of rateBefore
	tallies  int                   // in the hosts of all kinds
	rushes   []float64             // for each bucket, how many times busier than usual the application is; may be nil
	undos    []int64               // when undos and restores began, in order

	hasUsers, hasNames bool // some client is not the user "default"; some client has a name
	hasAddrs           bool // some client has an address
}

func newSurvey(q *Query, read source, recordedSince int64, asked span) *survey {
	recorded := span{min(max(recordedSince, asked.first-defaultSpan), asked.last), asked.last}
	return &survey{
		query: q, read: read, undoOf: func(*Row) *undo.Receipt { return nil },
		span: asked, recorded: recorded, bucketMS: max(second, recorded.length()/mostBuckets+1),
		byShape: map[class]map[string]*kind{}, events: map[eventKey]*group{},
		machines: map[netip.Addr]*tally{}, rates: map[rateKey]float64{},
	}
}

func (s *survey) bucketOf(ms int64) int { return int((ms - s.recorded.first) / s.bucketMS) }

// timeOf returns the time of the buckets from first to last.
func (s *survey) timeOf(first, last int) span {
	return span{s.recorded.first + int64(first)*s.bucketMS, s.recorded.first + int64(last+1)*s.bucketMS - 1}
}

// kindOf returns the kind under which a change is counted. A second reading gets the same kinds.
func (s *survey) kindOf(c *change) *kind {
	id := class{db: int32(c.db), family: c.command.Family(), cause: c.cause, renews: c.renews}
	if id.cause == log.ByScript {
		id.cause = log.ByClient
	}
	shapes := s.byShape[id]
	if k := shapes[string(c.shape)]; k != nil {
		return k
	}
	if len(s.kinds) < mostKinds && len(shapes) < mostShapes {
		return s.kindWith(id, string(c.shape), c.event)
	}

	wide := widen(string(c.shape))
	if shapes[wide] == nil && (len(s.kinds) >= mostKinds || len(shapes) >= 2*mostShapes) {
		wide = keyshape.Any
	}
	if shapes[wide] == nil && len(s.kinds) >= mostKinds {
		id.db = history.AllDatabases
	}
	return s.kindWith(id, wide, c.event)
}

func widen(shape string) string { return string(keyshape.Widen([]byte(shape))) }

// kindWith returns a kind, which is made if it is missing.
func (s *survey) kindWith(id class, shape string, event Reason) *kind {
	if k := s.byShape[id][shape]; k != nil {
		return k
	}
	if s.byShape[id] == nil {
		s.byShape[id] = map[string]*kind{}
	}
	k := &kind{class: id, shape: shape, event: event, hosts: map[history.Sender]*tally{}}
	k.buckets = make([]uint32, s.bucketOf(s.recorded.last)+1)
	s.byShape[id][shape] = k
	s.kinds = append(s.kinds, k)
	return k
}

// joinRareKinds makes one kind of many rare ones that have the same wider shape. An id without a
// digit, as in "user:ada:cart", looks like a name, and would hide an accident in a thousand kinds.
func (s *survey) joinRareKinds(wider func(shape string) string) {
	for id, shapes := range s.byShape {
		rare := map[string][]string{}
		for shape, k := range shapes {
			if k.all.weight < burstLeast && k.shape != wider(shape) {
				rare[wider(shape)] = append(rare[wider(shape)], shape)
			}
		}
		for wide, some := range rare {
			for i := 0; i < len(some) && len(some) >= burstLeast; i++ {
				k := s.kindWith(id, wide, "")
				k.absorb(shapes[some[i]])
				shapes[some[i]] = k
			}
		}
	}
}

// absorb moves the counts of another kind to k.
func (k *kind) absorb(other *kind) {
	k.all.add(&other.all)
	for i, n := range other.buckets {
		k.buckets[i] += n
	}
	for host, t := range other.hosts {
		entry(k.hosts, host).add(t)
	}
	*other = kind{}
}

// countAll reads the log for the first time.
func (s *survey) countAll() error {
	if err := s.read(s.span.union(s.recorded), s.isTooRough, s.count); err != nil {
		return err
	}
	s.joinRareKinds(widen)
	s.joinRareKinds(func(string) string { return keyshape.Any })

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
		k.buckets[s.bucketOf(c.ms)] += uint32(c.weight)
	}
	if ip := c.by.Addr.Addr(); k.cause == log.ByClient && (len(s.machines) < mostTallies || s.machines[ip] != nil) {
		entry(s.machines, ip).count(c)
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

// betweenUndos returns the time around ms in which no undo began.
func (s *survey) betweenUndos(ms int64) span {
	around := span{math.MinInt64, math.MaxInt64}
	i, _ := slices.BinarySearch(s.undos, ms+1)
	if i > 0 {
		around.first = s.undos[i-1]
	}
	if i < len(s.undos) {
		around.last = s.undos[i] - 1
	}
	return around
}
