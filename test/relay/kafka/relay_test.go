package kafka_test

import (
	"net/url"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/kafka"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	relaytest "github.com/kevydb/kevy/test/relay"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func TestFaults(t *testing.T) { relaytest.Faults(t, system()) }

func TestKill(t *testing.T) {
	for _, emit := range []sink.Emit{sink.Changes, sink.Documents, sink.Outbox} {
		t.Run(string(emit), func(t *testing.T) {
			t.Parallel()
			relaytest.Kill(t, system(), relaytest.Mode{Emit: emit})
		})
	}
}

// direct returns the system of the benchmarks. It has no link, which would cost both programs the
// same and so bring their rates closer.
func direct(fsync bool) sinktest.System {
	return sinktest.System{Kind: kafka.Kind, New: func(t testing.TB, name string, _ sink.Emit) *sinktest.Destination {
		var options []kfake.Opt
		if fsync {
			options = append(options, kfake.DataDir(t.TempDir()), kfake.SyncWrites())
		}
		return &sinktest.Destination{URL: start(t, options...).url("topic=" + name)}
	}}
}

func BenchmarkRate(b *testing.B) {
	b.Run("memory", func(b *testing.B) { relaytest.Compare(b, direct(false), sink.Changes, plainProducer) })
	b.Run("fsync", func(b *testing.B) { relaytest.Compare(b, direct(true), sink.Changes, plainProducer) })
}

func BenchmarkLatency(b *testing.B) {
	b.Run("memory", func(b *testing.B) { relaytest.Latency(b, direct(false), sink.Changes) })
	b.Run("fsync", func(b *testing.B) { relaytest.Latency(b, direct(true), sink.Changes) })
}

// plainProducer writes the sink's records with franz-go alone: one transaction for each batch.
func plainProducer(b *testing.B, to *sinktest.Destination) func([]sink.Event) {
	u, err := url.Parse(to.URL)
	check(b, err)
	topic := u.Query().Get("topic")
	client, err := kgo.NewClient(kgo.SeedBrokers(u.Host), kgo.TransactionalID("plain"), kgo.ManualFlushing(),
		kgo.DisableClientMetrics(), kgo.MetadataMinAge(10*time.Millisecond))
	check(b, err)
	b.Cleanup(client.Close)
	done := func(_ *kgo.Record, err error) {
		if err != nil {
			b.Error(err)
		}
	}

	// Only the id differs between the headers of two records.
	ready := [...]kgo.RecordHeader{
		{Key: "ce_specversion", Value: []byte("1.0")},
		{Key: "ce_id"},
		{Key: "ce_source", Value: []byte("/kevy/" + topic)},
		{Key: "ce_type", Value: []byte("kevy.change")},
		{Key: "ce_time", Value: []byte("2026-01-01T00:00:00.000Z")},
		{Key: "content-type", Value: []byte("application/json")},
	}
	type slot struct {
		record  kgo.Record
		headers [len(ready)]kgo.RecordHeader
		key     []byte
	}
	slots := make([]slot, 16_384)
	send := func(events []sink.Event) {
		check(b, client.BeginTransaction())
		now := time.Now()
		for i := range events {
			e, s := &events[i], &slots[i]
			s.key = append(append(strconv.AppendInt(s.key[:0], int64(e.DB), 10), ':'), e.Key...)
			s.headers = ready
			s.headers[1].Value = e.ID
			s.record = kgo.Record{Topic: topic, Key: s.key, Value: e.JSON, Headers: s.headers[:], Timestamp: now}
			client.Produce(b.Context(), &s.record, done)
		}
		position := &kgo.Record{Topic: "kevy-relay." + topic, Key: []byte("position"), Value: make([]byte, 200)}
		client.Produce(b.Context(), position, done)
		check(b, client.Flush(b.Context()))
		check(b, client.EndTransaction(b.Context(), kgo.TryCommit))
	}
	send(make([]sink.Event, 1)) // connects
	return send
}
