// Package nats_test tests the NATS sink against nats-server, which runs in the test's process.
package nats_test

import (
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/kevydb/kevy/internal/relay/sink"
	natssink "github.com/kevydb/kevy/internal/relay/sink/nats"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
)

func TestConformance(t *testing.T) {
	t.Parallel()
	sinktest.Run(t, system)
}

// system gives each destination a server of its own.
var system = sinktest.System{Kind: natssink.Kind, New: newDestination}

func newDestination(t testing.TB, name string, _ sink.Emit) *sinktest.Destination {
	n := start(t, &server.Options{})
	link := sinktest.NewLink(t, n.addr)
	return &sinktest.Destination{
		URL: "nats://" + link.Addr + "?stream=" + name, Link: link, Crash: n.restart,
		Events: func(t testing.TB) []sinktest.Record { return n.events(t, name) },
		Refuse: func(testing.TB) int { return server.MAX_PAYLOAD_SIZE },
		Backup: n.backup,
		LosePosition: func(t testing.TB, _ string) {
			stream, err := n.client(t).Stream(t.Context(), name)
			check(t, err)
			check(t, stream.Purge(t.Context(), jetstream.WithPurgeSubject("kevy-relay."+name)))
		},
		Misconfigure: func(t testing.TB) func() {
			return n.update(t, name, func(c *streamConfig) { c.AllowAtomicPublish = false })
		},
		Limit: func(t testing.TB) func() {
			return n.update(t, name, func(c *streamConfig) { c.MaxMsgs, c.Discard = 100, jetstream.DiscardNew })
		},
	}
}

// update changes the configuration of a stream, and returns the function that changes it back.
func (n *node) update(t testing.TB, name string, change func(*streamConfig)) (undo func()) {
	js := n.client(t)
	stream, err := js.Stream(t.Context(), name)
	check(t, err)
	set := func(c streamConfig) {
		_, err := js.UpdateStream(t.Context(), c)
		check(t, err)
	}
	before := stream.CachedInfo().Config
	after := before
	change(&after)
	set(after)
	return func() { set(before) }
}

// backup copies the server's directory, and returns the function that restores it.
func (n *node) backup(t testing.TB, _ string) (restore func()) {
	replace := func(to, from string) {
		n.stop()
		check(t, os.RemoveAll(to))
		check(t, os.CopyFS(to, os.DirFS(from)))
		n.run(t)
	}
	saved := t.TempDir()
	replace(saved, n.options.StoreDir)
	return func() { replace(n.options.StoreDir, saved) }
}

// node is a server of a test.
type node struct {
	*server.Server
	options *server.Options
	addr    string
}

// start starts a server with JetStream on a free port.
func start(t testing.TB, options *server.Options) *node {
	t.Helper()
	options.Host, options.Port, options.NoSigs = "127.0.0.1", server.RANDOM_PORT, true
	options.JetStream, options.StoreDir = true, t.TempDir()
	n := &node{options: options}
	n.run(t)
	t.Cleanup(n.stop)
	n.addr, options.Port = n.Addr().String(), n.Addr().(*net.TCPAddr).Port
	return n
}

func (n *node) run(t testing.TB) {
	t.Helper()
	var err error
	n.Server, err = server.NewServer(n.options.Clone())
	check(t, err)
	n.Start()
	if !n.ReadyForConnections(time.Minute) {
		t.Fatal("nats-server has not started")
	}
}

func (n *node) stop() {
	n.Shutdown()
	n.WaitForShutdown()
}

func (n *node) restart(t testing.TB) {
	n.stop()
	n.run(t)
}

func (n *node) url(query string) string { return "nats://" + n.addr + "?" + query }

// client returns a client that ends with the test.
func (n *node) client(t testing.TB) jetstream.JetStream {
	t.Helper()
	nc, err := nats.Connect(n.addr, nats.NoReconnect())
	check(t, err)
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(time.Minute))
	check(t, err)
	return js
}

// each reads the messages of a relay's own subjects with a consumer.
func (n *node) each(t testing.TB, name string, visit func(jetstream.Msg)) {
	t.Helper()
	js := n.client(t)
	defer js.Conn().Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	consumer, err := js.CreateConsumer(ctx, name, jetstream.ConsumerConfig{
		FilterSubjects: []string{name, name + ".>"}, AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true,
		InactiveThreshold: time.Minute,
	})
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return
	}
	check(t, err)
	for left := int(consumer.CachedInfo().NumPending); left > 0; {
		batch, err := consumer.Fetch(min(left, 2000), jetstream.FetchMaxWait(time.Minute))
		check(t, err)
		before := left
		for m := range batch.Messages() {
			visit(m)
			left--
		}
		if err := batch.Error(); err != nil || left == before {
			t.Fatalf("%d messages have not arrived: %v", left, err)
		}
	}
}

func (n *node) messages(t testing.TB, name string) (all []jetstream.Msg) {
	t.Helper()
	n.each(t, name, func(m jetstream.Msg) { all = append(all, m) })
	return all
}

// events reads a stream as the conformance test wants it.
func (n *node) events(t testing.TB, name string) (events []sinktest.Record) {
	t.Helper()
	n.each(t, name, func(m jetstream.Msg) {
		if m.Headers().Get("ce-type") != "kevy.message" {
			events = append(events, sinktest.Record{JSON: m.Data()})
			return
		}
		key, err := url.PathUnescape(m.Headers().Get("Kevy-Key"))
		check(t, err)
		_, topic, _ := strings.Cut(m.Subject(), ".")
		message := &sink.Message{Topic: topic, Key: []byte(key), Value: m.Data()}
		for name, values := range m.Headers() {
			message.Headers = append(message.Headers, sink.Header{Name: []byte(name), Value: []byte(values[0])})
		}
		events = append(events, sinktest.Record{ID: m.Headers().Get("ce-id"), Message: message})
	})
	return events
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
