package metrics

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/kevydb/kevy/internal/cluster/overview"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/server/listen"
	"github.com/kevydb/kevy/internal/server/stats"
)

// fullSample returns a sample in which every metric has a series.
func fullSample() *Sample {
	x := &Sample{
		Now: time.UnixMilli(90_000), Counters: stats.NewCounters(), Archive: &archive.Status{LagMS: -1},
		Link: &replica.Status{Up: true, Behind: 4}, Replicas: []Replica{{Addr: "r:1", Behind: 2}},
		Consumers: []Consumer{{Name: "c"}}, Engine: engine.Stats{Shards: make([]engine.ShardStats, 2)},
	}
	x.Certificate = new(listen.Expiry)
	x.Engine.Save.Space.HistoryFromMS = 30_000
	x.Cluster = &overview.Overview{List: health.ListOf(health.Problem{Code: health.GroupDown})}
	x.Group = &replgroup.Status{
		List: health.ListOf(health.Problem{Code: health.NodeDown}),
		Name: "kevy", Serving: true, Record: &replgroup.Record{Epoch: 7, Copies: 2},
		Nodes: []replgroup.NodeStatus{
			{Host: "a", Port: 1, Priority: 100, InSync: true},
			{Host: "never-in-sync", Port: 1, Reachable: true},
		},
	}
	get := command.Lookup([]byte("get")).ID
	x.Counters.Count(get)
	x.Counters.Time(get, 1500*time.Millisecond)
	return x
}

func scrape(t *testing.T, x *Sample) string {
	t.Helper()
	w := httptest.NewRecorder()
	Handler(func() *Sample { return x }).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if w.Code != http.StatusOK {
		t.Fatal(w.Code, w.Body)
	}
	return w.Body.String()
}

func wantLines(t *testing.T, body string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !strings.Contains(body, "\n"+line+"\n") {
			t.Errorf("no line %s", line)
		}
	}
}

func TestScrape(t *testing.T) {
	body := scrape(t, fullSample())
	wantLines(t, body, "kevy_history_age_seconds 60", "kevy_replication_link_up 1", "kevy_replication_lag_frames 4",
		`kevy_replica_lag_frames{replica="r:1"} 2`, `kevy_command_duration_seconds_total{command="get"} 1.5`,
		"kevy_archive_lag_seconds -1", "# TYPE go_goroutines gauge")
	for _, g := range table {
		for _, m := range g.metrics {
			if !strings.Contains(body, "# TYPE kevy_"+m.name+" ") {
				t.Errorf("%s has no series", m.name)
			}
		}
	}
	if problems, err := testutil.CollectAndLint(collector(fullSample)); err != nil || len(problems) > 0 {
		t.Error(problems, err)
	}

	body = scrape(t, &Sample{Now: time.Now(), Counters: stats.NewCounters()})
	wantLines(t, body, "kevy_history_age_seconds 0")
	if strings.Contains(body, "kevy_archive_") || strings.Contains(body, "kevy_replication_") {
		t.Error("a primary without an archive has metrics of an archive or a link")
	}
}

// TestLabelsFromClients checks that no name or address that a client chooses can fail a scrape or
// make it large.
func TestLabelsFromClients(t *testing.T) {
	x := fullSample()
	x.Replicas = []Replica{{Addr: "h:0", Behind: 7}, {Addr: "h:0", Behind: 3}, {Addr: "\xff\"\n"}, {Addr: "\xfe\"\n"}}
	x.Consumers = []Consumer{
		{Name: "by-shard", Behind: []uint64{10, 0}},
		{Name: "by-shard", Behind: []uint64{0, 20}, Idle: time.Second},
		{Name: "twice", Behind: []uint64{5, 6}},
		{Name: "twice", Behind: []uint64{7, 1}},
	}
	for i := range 2 * maxConsumers {
		x.Consumers = append(x.Consumers, Consumer{Name: fmt.Sprint(i), Behind: []uint64{1, 1}})
	}

	body := scrape(t, x)
	wantLines(t, body, `kevy_replica_lag_frames{replica="h:0"} 7`, `kevy_replica_lag_frames{replica="?\"\n"} 0`,
		`kevy_feed_consumer_lag_frames{consumer="by-shard"} 30`, `kevy_feed_consumer_idle_seconds{consumer="by-shard"} 1`,
		`kevy_feed_consumer_lag_frames{consumer="twice"} 13`)
	if n := strings.Count(body, "kevy_feed_consumer_lag_frames{"); n != maxConsumers {
		t.Errorf("%d consumers", n)
	}
}

func TestReplicaGroup(t *testing.T) {
	x := fullSample()
	body := scrape(t, x)
	wantLines(t, body, "kevy_group_serving 1", "kevy_group_leading 0", "kevy_group_etcd_up 1", "kevy_group_epoch 7",
		`kevy_group_node_in_sync{node="a:1"} 1`, `kevy_group_node_reachable{node="never-in-sync:1"} 1`)
	if strings.Contains(body, `in_sync{node="never-in-sync:1"}`) {
		t.Error("a node with replica-priority 0 would raise the alert KevyGroupNodeOutOfSync")
	}

	x.Group = &replgroup.Status{List: health.ListOf(health.Problem{Code: health.Starting})}
	body = scrape(t, x)
	wantLines(t, body, "kevy_group_serving 0", "kevy_group_etcd_up 0", "kevy_group_problems 1")
	if strings.Contains(body, "kevy_group_epoch") {
		t.Error("a node without a record shows an epoch")
	}

	x.Group = nil
	if strings.Contains(scrape(t, x), "kevy_group_") {
		t.Error("a single server has metrics of a group")
	}
}
