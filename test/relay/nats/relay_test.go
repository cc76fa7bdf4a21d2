package nats_test

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	relaytest "github.com/kevydb/kevy/test/relay"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func TestFaults(t *testing.T) { relaytest.Faults(t, system) }

func TestKill(t *testing.T) {
	for _, emit := range []sink.Emit{sink.Changes, sink.Documents, sink.Outbox} {
		t.Run(string(emit), func(t *testing.T) {
			t.Parallel()
			relaytest.Kill(t, system, relaytest.Mode{Emit: emit})
		})
	}
}

// direct is the system of the benchmarks. It has no link, which would cost both programs the same
// and so bring their rates closer.
var direct = sinktest.System{
	Kind: system.Kind,
	New: func(t testing.TB, name string, _ sink.Emit) *sinktest.Destination {
		return &sinktest.Destination{URL: start(t, &server.Options{}).url("stream=" + name)}
	},
}

func BenchmarkRate(b *testing.B)    { relaytest.Compare(b, direct, sink.Changes, plainPublisher) }
func BenchmarkLatency(b *testing.B) { relaytest.Latency(b, direct, sink.Changes) }

// plainPublisher writes the sink's messages with nats.go alone: one atomic batch for each batch.
func plainPublisher(b *testing.B, to *sinktest.Destination) func([]sink.Event) {
	u, err := url.Parse(to.URL)
	check(b, err)
	name := u.Query().Get("stream")
	nc, err := nats.Connect(u.Host)
	check(b, err)
	b.Cleanup(nc.Close)

	id, key, batch, sequence := []string{""}, []string{""}, []string{""}, []string{""}
	m := &nats.Msg{Subject: name, Header: nats.Header{
		"ce-specversion": {"1.0"}, "ce-id": id, "ce-source": {"/kevy/" + name}, "ce-type": {"kevy.change"},
		"ce-time": {"2026-01-01T00:00:00.000Z"}, "ce-datacontenttype": {"application/json"},
		"Kevy-Db": {"0"}, "Kevy-Key": key, "Nats-Batch-Id": batch, "Nats-Batch-Sequence": sequence,
	}}
	position := &nats.Msg{Subject: "kevy-relay." + name, Data: make([]byte, 200), Header: nats.Header{
		"Nats-Rollup": {"sub"}, "Nats-Batch-Id": batch, "Nats-Batch-Sequence": sequence, "Nats-Batch-Commit": {"1"},
	}}
	batches := 0
	return func(events []sink.Event) {
		batches++
		batch[0] = fmt.Sprint(name, "-", batches)
		for i := range events {
			e := &events[i]
			id[0], key[0], sequence[0], m.Data = string(e.ID), string(e.Key), strconv.Itoa(i+1), e.JSON
			if err := nc.PublishMsg(m); err != nil {
				b.Fatal(err)
			}
		}
		sequence[0] = strconv.Itoa(len(events) + 1)
		reply, err := nc.RequestMsg(position, time.Minute)
		check(b, err)
		if bytes.Contains(reply.Data, []byte(`"error"`)) {
			b.Fatalf("%s", reply.Data)
		}
	}
}
