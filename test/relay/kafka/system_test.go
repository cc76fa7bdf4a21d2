// Package kafka_test tests the Kafka sink against kfake, the broker that franz-go has for tests.
package kafka_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/kafka"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
)

const partitions = 3

func TestConformance(t *testing.T) { sinktest.Run(t, system()) }

// TestConformanceBeforeKafka4 runs with the older protocol for transactions. There a client adds
// each partition to the transaction itself, and a commit does not change the epoch.
func TestConformanceBeforeKafka4(t *testing.T) {
	old := system(kfake.MaxVersions(kversion.V2_8_0()))
	old.Kind.Emits = []sink.Emit{sink.Changes}
	sinktest.Run(t, old)
}

// system gives each destination a broker of its own. It leaves Crash unset: kfake loses
// committed records when it is killed during a transaction.
func system(options ...kfake.Opt) sinktest.System {
	return sinktest.System{Kind: kafka.Kind, New: func(t testing.TB, name string, _ sink.Emit) *sinktest.Destination {
		return startLinked(t, options...).destination(name)
	}}
}

func (b *brokers) destination(name string) *sinktest.Destination {
	return &sinktest.Destination{
		URL: b.url("topic=" + name), Link: b.link, Partitions: partitions,
		Events: func(t testing.TB) []sinktest.Record { return b.events(t, name) },
		Refuse: func(t testing.TB) int {
			b.configure(t, name, "max.message.bytes", "20000")
			return 30_000
		},
		LosePosition: func(t testing.TB, _ string) { check(t, b.DeleteTopic("kevy-relay."+name)) },
		Backup:       func(t testing.TB, _ string) func() { return b.backup(t, "kevy-relay."+name) },
		Misconfigure: func(t testing.TB) func() {
			b.configure(t, name, "max.message.bytes", "10")
			return func() { b.configure(t, name, "max.message.bytes", "1000000") }
		},
	}
}

// backup saves the topic of a position, and returns the function that restores it.
func (b *brokers) backup(t testing.TB, topic string) (restore func()) {
	saved := b.records(t, topic)
	return func() {
		check(t, b.DeleteTopic(topic))
		check(t, b.CreateTopic(topic, 2, nil))
		b.configure(t, topic, "cleanup.policy", "compact")
		client := b.client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		defer client.Close()
		for _, r := range saved {
			again := &kgo.Record{Topic: topic, Partition: r.Partition, Key: r.Key, Value: r.Value, Headers: r.Headers}
			check(t, client.ProduceSync(t.Context(), again).FirstErr())
		}
	}
}

// brokers is a cluster of a test.
type brokers struct {
	*kfake.Cluster
	link   *sinktest.Link // may be nil
	access []kgo.Opt      // for the test's own clients
}

func start(t testing.TB, options ...kfake.Opt) *brokers {
	t.Helper()
	defaults := []kfake.Opt{kfake.NumBrokers(1), kfake.DefaultNumPartitions(partitions)}
	cluster, err := kfake.NewCluster(append(defaults, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return &brokers{Cluster: cluster}
}

// advertised is a listener that makes a broker give its clients another address.
type advertised struct {
	net.Listener
	addr net.Addr
}

func (a advertised) Addr() net.Addr { return a.addr }

// startLinked starts a broker that sinks reach only through a link.
func startLinked(t testing.TB, options ...kfake.Opt) *brokers {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	link := sinktest.NewLink(t, listener.Addr().String())
	listen := func(string, string) (net.Listener, error) {
		addr, err := net.ResolveTCPAddr("tcp", link.Addr)
		return advertised{listener, addr}, err
	}
	b := start(t, append([]kfake.Opt{kfake.ListenFn(listen)}, options...)...)
	direct := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", listener.Addr().String())
	}
	b.link, b.access = link, []kgo.Opt{kgo.Dialer(direct)}
	return b
}

func (b *brokers) url(query string) string {
	return "kafka://" + strings.Join(b.ListenAddrs(), ",") + "?" + query
}

// client returns a client that the caller closes.
func (b *brokers) client(t testing.TB, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	options = append(options, kgo.SeedBrokers(b.ListenAddrs()...), kgo.DisableClientMetrics())
	client, err := kgo.NewClient(append(options, b.access...)...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func (b *brokers) configure(t testing.TB, topic, name, value string) {
	t.Helper()
	if b.TopicInfo(topic) == nil {
		check(t, b.CreateTopic(topic, partitions, nil))
	}
	client := b.client(t)
	defer client.Close()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}
	if resp, err := req.RequestWith(t.Context(), client); err != nil || resp.Resources[0].ErrorCode != 0 {
		t.Fatalf("%s=%s: %+v, %v", name, value, resp, err)
	}
}

// each reads the committed records of a topic.
func (b *brokers) each(t testing.TB, topic string, visit func(*kgo.Record)) {
	t.Helper()
	ends, starts := map[int32]int64{}, map[int32]kgo.Offset{}
	for _, p := range b.PartitionInfos(topic) {
		if p.LastStableOffset > 0 {
			ends[p.Partition], starts[p.Partition] = p.LastStableOffset, kgo.NewOffset().At(0)
		}
	}
	if len(ends) == 0 {
		return
	}
	client := b.client(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: starts}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.DisableFetchSessions())
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for len(ends) > 0 {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			if !r.Attrs.IsControl() {
				visit(r)
			}
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
		}
	}
}

func (b *brokers) records(t testing.TB, topic string) (records []*kgo.Record) {
	t.Helper()
	b.each(t, topic, func(r *kgo.Record) { records = append(records, r) })
	return records
}

// events reads a topic as the conformance test wants it.
func (b *brokers) events(t testing.TB, topic string) (events []sinktest.Record) {
	t.Helper()
	b.each(t, topic, func(r *kgo.Record) {
		e := sinktest.Record{Partition: int(r.Partition), JSON: r.Value}
		switch header(r, "ce_type") {
		case "kevy.message":
			e.JSON, e.ID, e.Message = nil, header(r, "ce_id"), &sink.Message{Key: r.Key, Value: r.Value}
			for _, h := range r.Headers {
				e.Message.Headers = append(e.Message.Headers, sink.Header{Name: []byte(h.Key), Value: h.Value})
			}
		case "kevy.delete":
			when, err := time.Parse(time.RFC3339, header(r, "ce_time"))
			if err != nil || r.Value != nil {
				t.Fatalf("a delete has the value %q and the time %q", r.Value, header(r, "ce_time"))
			}
			db, key, _ := bytes.Cut(r.Key, []byte(":"))
			e.JSON = fmt.Appendf(nil, `{"id":"%s","op":"delete","db":%s,"key":%s,"time":%d}`,
				header(r, "ce_id"), db, sink.AppendJSON(nil, key), when.UnixMilli())
		}
		events = append(events, e)
	})
	return events
}

func header(r *kgo.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
