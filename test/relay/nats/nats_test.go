package nats_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/kevydb/kevy/internal/relay/sink"
	natssink "github.com/kevydb/kevy/internal/relay/sink/nats"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/test/relay/trial"
)

// The relay of these tests is called "shop", and so are its stream and its subject.
const name, positionSubject = "shop", "kevy-relay.shop"

func open(t testing.TB, url string, emit sink.Emit) *trial.Relay {
	t.Helper()
	return trial.Open(t, natssink.Kind, url, name, emit, nil)
}

// claim starts a relay, which must find this position.
func (n *node) claim(t testing.TB, emit sink.Emit, want string) *trial.Relay {
	t.Helper()
	return open(t, n.url(""), emit).MustClaim(want)
}

type streamConfig = jetstream.StreamConfig

// createStream creates the relay's stream as a user would, with some changes.
func (n *node) createStream(t testing.TB, change func(*streamConfig)) jetstream.Stream {
	t.Helper()
	config := streamConfig{
		Name: name, Subjects: []string{name, name + ".>", "kevy-relay.*"},
		AllowAtomicPublish: true, AllowMsgTTL: true, AllowRollup: true,
	}
	change(&config)
	stream, err := n.client(t).CreateStream(t.Context(), config)
	check(t, err)
	return stream
}

// awaitMessages waits until a stream has at most this many messages.
func awaitMessages(t testing.TB, stream jetstream.Stream, most uint64) {
	t.Helper()
	wait.For(t, "fewer messages", func() bool {
		info, err := stream.Info(t.Context())
		check(t, err)
		return info.State.Msgs <= most
	})
}

func TestLayout(t *testing.T) {
	n, m := start(t, &server.Options{}), &sinktest.Maker{}
	s := n.claim(t, sink.Changes, "")
	change := m.Set(2, "a b%\r\nNats-Rollup: all\xff", "v")
	s.MustCommit("p1", change, m.Set(0, strings.Repeat("\xff", 100_000), "v"))
	s.MustCommit("p2")

	messages := n.messages(t, name)
	got := messages[0].Headers()
	want := nats.Header{
		"ce-specversion": {"1.0"}, "ce-id": {string(change.ID)}, "ce-source": {"/kevy/shop"}, "ce-type": {"kevy.change"},
		"ce-time": {"2026-12-26T10:59:37.487Z"}, "ce-datacontenttype": {"application/json"},
		"Kevy-Db": {"2"}, "Kevy-Key": {"a%20b%25%0D%0A%4Eats-Rollup:%20all%FF"},
		"Nats-Batch-Id": got["Nats-Batch-Id"], "Nats-Batch-Sequence": {"1"},
	}
	if !reflect.DeepEqual(got, want) || messages[0].Subject() != name {
		t.Errorf("got %s %v\nwant %v", messages[0].Subject(), got, want)
	}
	if key := messages[1].Headers()["Kevy-Key"]; key != nil {
		t.Errorf("a very long key is in a header")
	}

	stream, err := n.client(t).Stream(t.Context(), name)
	check(t, err)
	if state := stream.CachedInfo().State; state.Msgs != 3 {
		t.Errorf("the stream has %d messages, want two events and one position", state.Msgs)
	}
}

// TestKeysLikeHeaders fails on NATS 2.12.1 if a key hides a header from the server.
func TestKeysLikeHeaders(t *testing.T) {
	n, m := start(t, &server.Options{}), &sinktest.Maker{}
	var events []sink.Event
	for range 100 { // the library writes headers in random order
		events = append(events, m.Set(0, "Nats-Batch-Id:", "v"), m.Set(0, "Nats-Batch-Sequence:", "v"))
	}
	n.claim(t, sink.Changes, "").MustCommit("p1", events...)
}

// TestDeliveryNeedsNoDuplicateWindow repeats a commit when the server has long forgotten its ids.
func TestDeliveryNeedsNoDuplicateWindow(t *testing.T) {
	n, events := start(t, &server.Options{}), trial.Sets(&sinktest.Maker{}, 10)
	n.createStream(t, func(c *streamConfig) { c.Duplicates = 100 * time.Millisecond })
	old := n.claim(t, sink.Changes, "")
	n.claim(t, sink.Changes, "").MustCommit("p1", events...)

	// A message of the test shows when the window has passed.
	js := n.client(t)
	for stored := 0; stored < 2; time.Sleep(10 * time.Millisecond) {
		ack, err := js.Publish(t.Context(), name+".probe", nil, jetstream.WithMsgID("probe"))
		check(t, err)
		if !ack.Duplicate {
			stored++
		}
	}
	trial.WantError(t, old.Sink.Commit(t.Context(), events, "p1"), sink.ErrFenced, "")
	if got := len(n.messages(t, name)); got != len(events)+2 {
		t.Errorf("got %d messages, want each event once and the probe twice", got)
	}
}

// maxAge is the lowest max_age that the server allows.
const maxAge = 100 * time.Millisecond

func TestPositionSurvivesLimits(t *testing.T) {
	for limit, c := range map[string]struct {
		change func(*streamConfig)
		left   uint64
	}{
		"max_age":              {func(c *streamConfig) { c.MaxAge, c.SubjectDeleteMarkerTTL = maxAge, time.Second }, 1},
		"max_msgs":             {func(c *streamConfig) { c.MaxMsgs = 1 }, 1},
		"max_bytes":            {func(c *streamConfig) { c.MaxBytes = 2000 }, 10},
		"max_msgs_per_subject": {func(c *streamConfig) { c.MaxMsgsPerSubject = 1 }, 2},
		"without rollups":      {func(c *streamConfig) { c.MaxMsgs, c.AllowRollup, c.AllowMsgTTL = 5, false, false }, 5},
	} {
		t.Run(limit, func(t *testing.T) {
			n, m := start(t, &server.Options{}), &sinktest.Maker{}
			stream := n.createStream(t, c.change)
			s := n.claim(t, sink.Changes, "")
			s.MustCommit("p1", trial.Sets(m, 50)...)
			s.MustCommit("p2", trial.Sets(m, 50)...)
			awaitMessages(t, stream, c.left)
			n.restart(t)
			n.claim(t, sink.Changes, "p2").MustCommit("p3", trial.Sets(m, 50)...)
		})
	}
}

// TestMaxAgeWithoutDeleteMarkers has a stream in which a server that starts ignores Nats-TTL.
func TestMaxAgeWithoutDeleteMarkers(t *testing.T) {
	n, m := start(t, &server.Options{}), &sinktest.Maker{}
	stream := n.createStream(t, func(c *streamConfig) { c.MaxAge = maxAge })
	s := n.claim(t, sink.Changes, "")
	s.MustCommit("p1", trial.Sets(m, 1)...)
	awaitMessages(t, stream, 1)

	// An idle relay keeps its position young.
	before := stream.CachedInfo().State.LastSeq
	s.MustCommit("p1")
	if last, err := stream.GetLastMsgForSubject(t.Context(), positionSubject); err != nil || last.Sequence <= before {
		t.Fatalf("the position was not written again: %+v, %v", last, err)
	}

	s.MustCommit("p2", trial.Sets(m, 1)...)
	awaitMessages(t, stream, 1)
	n.restart(t)
	position, err := open(t, n.url(""), sink.Changes).Sink.Claim(t.Context())
	if position != "p2" && position != sink.Lost {
		t.Errorf("Claim returned %q, %v", position, err)
	}
}

func TestPositionIsNeverLostSilently(t *testing.T) {
	n := start(t, &server.Options{})
	stream, js := n.createStream(t, func(c *streamConfig) { c.MaxMsgs = 1 }), n.client(t)
	for cause, lose := range map[string]func() error{
		"purge":             func() error { return stream.Purge(t.Context()) },
		"another publisher": func() error { _, err := js.Publish(t.Context(), name, nil); return err },
	} {
		t.Log(cause)
		s := n.claim(t, sink.Changes, "")
		s.MustCommit("p1")
		check(t, lose())
		trial.WantError(t, s.Commit("p1"), nil, "not the one")
		s.MustCheck(sink.Lost).MustClaim(sink.Lost)

		// An empty message is a position too: that of a new relay.
		_, err := js.Publish(t.Context(), positionSubject, nil)
		check(t, err)
	}

	// A running relay does not create the stream again.
	s := n.claim(t, sink.Changes, "")
	check(t, js.DeleteStream(t.Context(), name))
	_, err := s.Sink.Claim(t.Context())
	trial.WantError(t, err, nil, "the position is missing")
	n.createStream(t, func(*streamConfig) {})
	s.MustClaim("")
}

func TestUnfitStreams(t *testing.T) {
	n := start(t, &server.Options{})
	for text, change := range map[string]func(*streamConfig){
		"allow_atomic":                      func(c *streamConfig) { c.AllowAtomicPublish = false },
		"file storage":                      func(c *streamConfig) { c.Storage = jetstream.MemoryStorage },
		"retention interest":                func(c *streamConfig) { c.Retention = jetstream.InterestPolicy },
		"allow_msg_ttl":                     func(c *streamConfig) { c.MaxAge, c.AllowMsgTTL = time.Hour, false },
		"lacks the subject kevy-relay.shop": func(c *streamConfig) { c.Subjects = c.Subjects[:2] },
		"lacks the subject shop.>":          func(c *streamConfig) { c.Subjects[1] = "shop.*" },
	} {
		n.createStream(t, change)
		open(t, n.url(""), sink.Outbox).WantRefusal(sink.ErrPermanent, text)
		check(t, n.client(t).DeleteStream(t.Context(), name))
	}

	// A name belongs to one stream.
	n.claim(t, sink.Changes, "")
	_, err := open(t, n.url("stream=other&subject=other"), sink.Changes).Sink.Claim(t.Context())
	trial.WantError(t, err, sink.ErrPermanent, "overlap")
}

func TestLimitsOfServerAndStream(t *testing.T) {
	n, m := start(t, &server.Options{JetStreamLimits: server.JSLimitOpts{MaxBatchSize: 10}}), &sinktest.Maker{}
	n.createStream(t, func(c *streamConfig) { c.MaxMsgSize, c.MaxMsgs, c.Discard = 2000, 15, jetstream.DiscardNew })
	s := n.claim(t, sink.Changes, "")
	trial.WantError(t, s.Sink.Commit(t.Context(), trial.Sets(m, 10), "p1"), sink.ErrRejected, "too large")
	trial.WantError(t, s.Sink.Commit(t.Context(), trial.Sets(m, 50), "p1"), sink.ErrRejected, "too large")
	large := append(trial.Sets(m, 1), m.Set(0, "k", strings.Repeat("v", 2000)))
	trial.WantError(t, s.Sink.Commit(t.Context(), large, "p1"), sink.ErrRejected, "max_msg_size")
	s.MustCommit("p1", trial.Sets(m, 9)...)

	// The relay must not skip an event when the stream is full.
	trial.WantError(t, s.Sink.Commit(t.Context(), trial.Sets(m, 9), "p2"), nil, "maximum messages exceeded")
	s.MustClaim("p1")
}

func TestOutboxSubjects(t *testing.T) {
	n, m := start(t, &server.Options{}), &sinktest.Maker{}
	s := n.claim(t, sink.Outbox, "")
	with := func(name, value string) sink.Message {
		return sink.Message{Topic: "orders.eu", Headers: []sink.Header{{Name: []byte(name), Value: []byte(value)}}}
	}
	refused := []sink.Message{
		with("Nats-Rollup", "all"), with("nats-msg-id", "1"), with("Kevy-Key", "k"), with("", "v"), with("a:b", "v"),
		with("a\r\nb", "v"), with("é", "v"), with("a", "v\r\nNats-Rollup: all"), with("a", " v"),
		with("X-Nats-Batch-Id", "v"), with("a", "Nats-Batch-Id:"), with("a", strings.Repeat("v", 70_000)),
		{Key: make([]byte, 30_000)},
	}
	for _, topic := range []string{
		"*", ">", "a.*", "a.>", "a b", "a\r\nPING", "a\x00", "\xff", ".", ".a", "a.", "a..b", strings.Repeat("x", 5000),
		"$JS.API.STREAM.PURGE.shop", "$SYS.x", "_INBOX.x", positionSubject,
	} {
		refused = append(refused, sink.Message{Topic: topic})
	}
	good := m.Message(0, with("ce-type", "order.paid"))
	for _, message := range refused {
		trial.WantError(t, s.Sink.Commit(t.Context(), []sink.Event{good, m.Message(0, message)}, "p1"), sink.ErrRejected, "")
	}

	s.MustCommit("p1", good)
	got := n.messages(t, name)
	if len(got) != 1 || got[0].Subject() != "shop.orders.eu" || fmt.Sprint(got[0].Headers()["ce-type"]) != "[order.paid]" {
		t.Errorf("got %d messages, the first on %s with %v", len(got), got[0].Subject(), got[0].Headers())
	}
}

// proxy passes a client's lines to a server, and calls before for each of them.
func proxy(t testing.TB, addr string, before func(line string)) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		defer client.Close()
		server, err := net.Dial("tcp", addr)
		if err != nil {
			return
		}
		defer server.Close()
		go func() { _, _ = io.Copy(client, server) }()
		for lines := bufio.NewScanner(client); lines.Scan(); {
			before(lines.Text())
			fmt.Fprintf(server, "%s\r\n", lines.Text())
		}
	}()
	return listener.Addr().String()
}

// TestTakeoverFromAFasterRelay lets the old relay commit before each write of the new one.
func TestTakeoverFromAFasterRelay(t *testing.T) {
	n, m := start(t, &server.Options{}), &sinktest.Maker{}
	old, committed := n.claim(t, sink.Changes, ""), make(chan string, 100)
	addr := proxy(t, n.addr, func(line string) {
		if position := fmt.Sprint("p", len(committed)); strings.HasPrefix(line, "HPUB "+positionSubject) {
			if old.Sink.Commit(t.Context(), trial.Sets(m, 1), position) == nil {
				committed <- position
			}
		}
	})
	position, err := open(t, "nats://"+addr, sink.Changes).Sink.Claim(t.Context())
	if err != nil || position != "p2" || len(committed) != 3 {
		t.Errorf("Claim returned %q, %v after %d commits of the old relay", position, err, len(committed))
	}
}

func TestOlderServerIsRefused(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer listener.Close()
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			fmt.Fprint(client, `INFO {"version":"2.11.17","headers":true,"jetstream":true,"max_payload":1048576}`+"\r\n")
			for lines := bufio.NewScanner(client); lines.Scan(); {
				if lines.Text() == "PING" {
					fmt.Fprint(client, "PONG\r\n")
				}
			}
			_ = client.Close()
		}
	}()
	open(t, "nats://"+listener.Addr().String(), sink.Changes).WantRefusal(sink.ErrPermanent, "need 2.12")
}

// retry repeats a call as a relay does, until it works.
func retry(t testing.TB, call func() error) {
	t.Helper()
	wait.NoError(t, "the call works", func() error {
		err := call()
		if err != nil {
			trial.WantError(t, err, nil, "")
		}
		return err
	})
}

// startCluster starts three servers. Each has a route to the first.
func startCluster(t testing.TB) (nodes []*node) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	routes, port := []*url.URL{{Scheme: "nats", Host: listener.Addr().String()}}, listener.Addr().(*net.TCPAddr).Port
	check(t, listener.Close())
	for i := range 3 {
		cluster := server.ClusterOpts{Name: "test", Host: "127.0.0.1", Port: port}
		nodes = append(nodes, start(t, &server.Options{ServerName: fmt.Sprint("n", i), Cluster: cluster, Routes: routes}))
		port = server.RANDOM_PORT
	}
	return nodes
}

func TestClusterLosesItsLeader(t *testing.T) {
	t.Parallel()
	nodes, m := startCluster(t), &sinktest.Maker{}
	address := fmt.Sprintf("nats://%s,%s,%s?replicas=3", nodes[0].addr, nodes[1].addr, nodes[2].addr)
	s := open(t, address, sink.Changes)
	send := func(position string, events []sink.Event) {
		retry(t, func() error {
			got, err := s.Sink.Claim(t.Context())
			if err != nil || got == position {
				return err
			}
			return s.Sink.Commit(t.Context(), events, position)
		})
	}
	send("p1", trial.Sets(m, 100))

	var survivor *node
	stopped := false
	for _, n := range nodes {
		if !stopped && n.JetStreamIsStreamLeader(server.DEFAULT_GLOBAL_ACCOUNT, name) {
			n.stop()
			stopped = true
		} else {
			survivor = n
		}
	}
	send("p2", trial.Sets(m, 100))
	stream, err := survivor.client(t).Stream(t.Context(), name)
	check(t, err)
	if got := stream.CachedInfo().State.Msgs; got != 201 {
		t.Errorf("got %d messages, want 200 events and the position", got)
	}
}
