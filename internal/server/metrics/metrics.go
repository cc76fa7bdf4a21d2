// Package metrics serves a server's state to Prometheus. For each scrape the server takes one
// Sample, and the table in table.go turns it into metrics. The table is also the source of
// docs/reference/metrics.md, and tests check the files in packaging/monitoring against it.
//
// The text comes from client_golang, which negotiates the format, compresses, and checks names. The
// price is 3.7 MB in the binary.
//
// A consumer is named by its CLIENT SETNAME, not by its connection. So a series survives a
// reconnect, and the number of series stays small.
package metrics

import (
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/kevydb/kevy/internal/cluster/overview"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/pace"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/incident"
	"github.com/kevydb/kevy/internal/history/selfaudit"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/server/diskwatch"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/internal/server/stats"
	"github.com/kevydb/kevy/resp"
)

// Sample is the state of a server during one scrape.
type Sample struct {
	Now      time.Time
	Version  string
	Counters *stats.Counters
	Engine   engine.Stats
	Net      resp.Stats
	Archive  *archive.Status // nil without an archive
	Audit    selfaudit.Status

	Certificate   *listen.Expiry // nil without a TLS port
	Syncs         diskwatch.Status
	MemoryWaits   pace.Status
	Incidents     map[incident.Kind]uint64
	ForgetPending int // places that may still have erased values

	Clients, BlockedClients, MaxClients   int64
	EvictsAnyKey                          bool
	ArchiveInterval                       time.Duration
	MemoryUsed, MaxMemory, MemoryResident int64 // bytes
	EvictedKeys                           uint64

	FeedFrames, FeedResyncs uint64
	Consumers               []Consumer

	IsReplica bool
	Link      *replica.Status // to the primary, nil without one
	Replicas  []Replica
	Group     *replgroup.Status // nil outside a replica group

	Cluster               *overview.Overview // nil outside a cluster
	OwnedSlots, HeldSlots int                // of the node's group
}

// Consumer is a connection that reads the change feed.
type Consumer struct {
	Name   string        // from CLIENT SETNAME
	Behind []uint64      // frames by shard; 0 for the shards that the connection does not read
	Idle   time.Duration // since its last request
}

// Replica is a connected replica of the server.
type Replica struct {
	Addr     string
	Online   bool          // it has its copy, and receives the changes after it
	Behind   uint64        // frames that it has not acknowledged
	SinceAck time.Duration // since its last acknowledgement
}

// maxScrapes is how many scrapes are answered at a time. They wait while a script holds the shard
// locks, and must not pile up meanwhile.
const maxScrapes = 4

// Handler returns the HTTP handler of /metrics. It calls sample once for each scrape.
func Handler(sample func() *Sample) http.Handler {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(append(standardCollectors(), collector(sample))...)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}))
	return mux
}

// standardCollectors returns the metrics of the process and of the Go runtime.
func standardCollectors() []prometheus.Collector {
	return []prometheus.Collector{
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collectors.NewGoCollector(),
	}
}

// collector is the prometheus.Collector of the table.
type collector func() *Sample

// Describe implements prometheus.Collector.
func (collector) Describe(ch chan<- *prometheus.Desc) {
	for _, g := range table {
		for i := range g.metrics {
			ch <- g.metrics[i].desc()
		}
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	x := c()
	for _, g := range table {
		if g.present != nil && !g.present(x) {
			continue
		}
		for i := range g.metrics {
			g.metrics[i].collect(x, ch)
		}
	}
}

// group is a part of the table, and a section of docs/reference/metrics.md.
type group struct {
	title, note string
	present     func(*Sample) bool // nil: always
	metrics     []metric
}

// metric is one row of the table.
type metric struct {
	name, help string // name lacks the prefix kevy_
	kind       prometheus.ValueType
	labels     []string
	series     func(x *Sample, emit emitter)
}

// emitter takes one series of a metric: its value, and the value of each label.
type emitter func(value float64, labels ...string)

func (m *metric) desc() *prometheus.Desc {
	return prometheus.NewDesc("kevy_"+m.name, m.help, m.labels, nil)
}

// collect sends the metric's series. Clients choose some label values, such as the address that a
// replica announces. Invalid UTF-8 or a repeated series would fail the whole scrape. So collect
// repairs the text, and keeps the greatest value of a repeated series.
func (m *metric) collect(x *Sample, ch chan<- prometheus.Metric) {
	type series struct {
		value  float64
		labels []string
	}
	all := make(map[string]series)
	m.series(x, func(value float64, labels ...string) {
		for i := range labels {
			labels[i] = strings.ToValidUTF8(labels[i], "?")
		}
		key := strings.Join(labels, "\xff")
		if old, seen := all[key]; !seen || value > old.value {
			all[key] = series{value, labels}
		}
	})

	desc := m.desc()
	for _, s := range all {
		ch <- prometheus.MustNewConstMetric(desc, m.kind, s.value, s.labels...)
	}
}

// number is the type of a value in a Sample.
type number interface {
	int | int64 | uint64 | float64
}

// gauge returns a gauge without labels.
func gauge[N number](name, help string, value func(*Sample) N) metric {
	return gauges(name, help, nil, func(x *Sample, emit emitter) { emit(float64(value(x))) })
}

// flag returns a gauge that is 1 or 0.
func flag(name, help string, on func(*Sample) bool) metric {
	return gauge(name, help, func(x *Sample) float64 { return bit(on(x)) })
}

// gauges returns a gauge with labels.
func gauges(name, help string, labels []string, series func(*Sample, emitter)) metric {
	return metric{name, help, prometheus.GaugeValue, labels, series}
}

// counter returns a counter without labels.
func counter[N number](name, help string, value func(*Sample) N) metric {
	m := gauge(name, help, value)
	m.kind = prometheus.CounterValue
	return m
}

// counters returns a counter with labels.
func counters(name, help string, labels []string, series func(*Sample, emitter)) metric {
	return metric{name, help, prometheus.CounterValue, labels, series}
}

func bit(on bool) float64 {
	if on {
		return 1
	}
	return 0
}

// seconds converts milliseconds.
func seconds(ms int64) float64 { return float64(ms) / 1000 }
