package server

import (
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server/infotext"
	"github.com/kevydb/kevy/resp"
)

// report builds the text of INFO.
type report struct {
	b     []byte // the client's replies, which end with the text
	srv   *Server
	asker string // the client's name
	cfg   *config.Config
	now   time.Time
	stats engine.Stats // as far as the chosen sections need them
	net   resp.Stats
}

// reports has unused reports, because a report is large.
var reports = sync.Pool{New: func() any { return new(report) }}

// statsNeed says which of the engine's statistics a reply shows.
type statsNeed uint8

const (
	noStats  statsNeed = iota
	keyStats           // see engine.Engine.KeyStats
	allStats
)

// section is one part of INFO. INFO all shows every section.
type section struct {
	name, title string
	write       func(*report)
	needs       statsNeed
	byDefault   bool
}

// sections are in the order in which INFO shows them.
var sections = [...]section{
	{"server", "Server", (*report).server, noStats, true},
	{"clients", "Clients", (*report).clients, keyStats, true},
	{"memory", "Memory", (*report).memory, keyStats, true},
	{"persistence", "Persistence", (*report).persistence, allStats, true},
	{"stats", "Stats", (*report).counters, allStats, true},
	{"replication", "Replication", (*report).replication, noStats, true},
	{"group", "Group", (*report).group, noStats, true}, // only in a replica group
	{"cpu", "CPU", (*report).cpu, noStats, true},
	{"modules", "Modules", func(*report) {}, noStats, true},
	{"commandstats", "Commandstats", (*report).commandStats, noStats, false},
	{"errorstats", "Errorstats", (*report).errorStats, noStats, true},
	{"latencystats", "Latencystats", (*report).latencyStats, noStats, false},
	{"cluster", "Cluster", (*report).cluster, keyStats, true},
	{"topology", "Topology", (*report).topology, noStats, false}, // only with cluster-enabled
	{"feed", "Feed", (*report).feed, allStats, true},
	{"disk", "Disk", (*report).space, allStats, true},
	{"keyspace", "Keyspace", (*report).keyspace, keyStats, true},
}

// chosen reports for each section whether the arguments of INFO name it, and returns what these
// sections need. Unknown names are ignored.
func chosen(args [][]byte, cfg *config.Config) (shown [len(sections)]bool, needs statsNeed) {
	named := func(name string) bool {
		return slices.ContainsFunc(args, func(a []byte) bool { return isName(a, name) })
	}
	byDefault, all := len(args) == 0 || named("default"), named("all") || named("everything")
	for i := range sections {
		s := &sections[i]
		if (all || byDefault && s.byDefault || named(s.name)) &&
			(s.name != "group" || cfg.InGroup()) && (s.name != "topology" || cfg.ClusterEnabled) {
			shown[i], needs = true, max(needs, s.needs)
		}
	}
	return shown, needs
}

// engineStats returns at least the statistics that a reply needs. Inside a transaction or script it
// takes no shard locks: a transaction has read the statistics before it locked the shards, and a
// script holds all shard locks.
func (s *session) engineStats(needs statsNeed) engine.Stats {
	switch {
	case needs == noStats:
		return engine.Stats{}
	case s.multi.running && s.multi.stats != nil:
		return *s.multi.stats
	case s.multi.running:
		return s.srv.eng.StatsInside()
	case needs == keyStats:
		return s.srv.eng.KeyStats()
	}
	return s.srv.eng.Stats()
}

func infoCommand(s *session, args [][]byte) {
	r := reports.Get().(*report)
	r.srv, r.cfg, r.now, r.net = s.srv, s.srv.config(), time.Now(), s.srv.rs.Stats()
	r.asker = s.info().Name
	shown, needs := chosen(args[1:], r.cfg)
	r.stats, r.b = s.engineStats(needs), s.w.Buf

	start := len(r.b)
	for i := range sections {
		if !shown[i] {
			continue
		}
		if len(r.b) > start {
			r.text("\r\n")
		}
		r.text("# ", sections[i].title, "\r\n")
		sections[i].write(r)
	}
	s.w.Buf = r.b
	s.w.VerbatimFrom("txt", start)
	*r = report{}
	reports.Put(r)
}

// text writes values without separators. See infotext.Append for their types.
func (r *report) text(values ...any) { r.b = infotext.Append(r.b, values...) }

// field writes one line.
func (r *report) field(name string, value any) { r.fields(name, value) }

// fields writes a line for each pair of a name and a value.
func (r *report) fields(pairs ...any) { r.b = infotext.AppendFields(r.b, pairs...) }

// zeros writes fields of Redis that are always 0 in kevy.
func (r *report) zeros(names ...string) {
	for _, name := range names {
		r.b = append(append(r.b, name...), ":0\r\n"...)
	}
}

func bit(on bool) int {
	if on {
		return 1
	}
	return 0
}

func okOrErr(err error) string {
	if err != nil {
		return "err"
	}
	return "ok"
}
