package kafka_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/kafka"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/test/relay/trial"
)

// The relay of these tests is called "shop", and so is its topic.
const name, positionTopic = "shop", "kevy-relay.shop"

func open(t testing.TB, url string, emit sink.Emit) *trial.Relay {
	t.Helper()
	return trial.Open(t, kafka.Kind, url, name, emit, nil)
}

// claim starts a relay, which must find this position.
func (b *brokers) claim(t testing.TB, emit sink.Emit, want string) *trial.Relay {
	t.Helper()
	return open(t, b.url(""), emit).MustClaim(want)
}

// leaveOpen makes a commit fail after the brokers have its records.
func (b *brokers) leaveOpen(t testing.TB, s *trial.Relay, events []sink.Event) {
	t.Helper()
	b.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.EndTxn}, Err: kerr.UnknownServerError})
	trial.WantError(t, s.Sink.Commit(t.Context(), events, "never committed"), nil, "UNKNOWN_SERVER_ERROR")
}

// kcat reads a topic with librdkafka, and returns a line for each record.
func (b *brokers) kcat(t testing.TB, topic, isolation, format string) []string {
	t.Helper()
	if _, err := exec.LookPath("kcat"); err != nil {
		t.Fatal("this test needs kcat: apt-get install kcat")
	}
	cmd := exec.CommandContext(t.Context(), "kcat", "-C", "-b", b.ListenAddrs()[0], "-t", topic, "-e", "-q", "-Z",
		"-X", "isolation.level="+isolation, "-X", "fetch.wait.max.ms=10", "-f", format+`\n`)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("kcat: %v: %s", err, &stderr)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
}

func TestLayout(t *testing.T) {
	b, m := start(t), &sinktest.Maker{Emit: sink.Documents}
	s := open(t, b.url("partitions=1"), sink.Documents)
	s.MustClaim("")
	put, reset := m.Set(2, "user:1", "Ada"), m.Reset(2)
	s.MustCommit("p1", put, reset, m.Delete(2, "user:1"))

	const headers = "ce_specversion=1.0,ce_id=%d-385907002064613-%d-0,ce_source=/kevy/shop,ce_type=kevy.%s," +
		"ce_time=2026-12-26T10:59:37.%dZ"
	want := []string{
		fmt.Sprintf("2:user:1 %s "+headers+",content-type=application/json", put.JSON, 1, 1, "put", 487),
		fmt.Sprintf("reset:%s %s "+headers+",content-type=application/json", reset.ID, reset.JSON, 0, 2, "reset", 488),
		fmt.Sprintf("2:user:1 NULL "+headers, 1, 3, "delete", 489),
	}
	if got := b.kcat(t, name, "read_committed", "%k %s %h"); !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for _, topic := range []string{name, positionTopic} {
		if policy := b.TopicInfo(topic).Configs["cleanup.policy"]; policy == nil || *policy != "compact" {
			t.Errorf("topic %s is not compacted", topic)
		}
	}
}

// TestOnlyReadCommittedIsExact has a relay that dies inside a transaction. The next one aborts that
// transaction, and finds the position before it. A consumer with default settings sees too much.
func TestOnlyReadCommittedIsExact(t *testing.T) {
	b, m := start(t), &sinktest.Maker{}
	first := b.claim(t, sink.Changes, "")
	first.MustCommit("p1", trial.Sets(m, 60)...)
	again := trial.Sets(m, 50)
	b.leaveOpen(t, first, again)
	if got, err := open(t, b.url(""), sink.Changes).Sink.Check(t.Context()); err != nil || got != "p1" {
		t.Fatalf("Check during an open transaction returned %q, %v", got, err)
	}
	b.claim(t, sink.Changes, "p1").MustCommit("p2", again...)

	for isolation, want := range map[string]int{"read_committed": 110, "read_uncommitted": 160} {
		if got := len(b.kcat(t, name, isolation, "%k")); got != want {
			t.Errorf("%s: got %d records, want %d", isolation, got, want)
		}
	}
}

func TestPositionBehindManyAbortedTransactions(t *testing.T) {
	b, m := start(t), &sinktest.Maker{}
	s := b.claim(t, sink.Changes, "")
	s.MustCommit("p1")
	s.MustCommit("p2")
	for range 50 {
		b.leaveOpen(t, s, trial.Sets(m, 1))
		s.MustClaim("p2")
	}
	b.Compact()
	b.claim(t, sink.Changes, "p2")
}

func TestCloseAbortsTheOpenTransaction(t *testing.T) {
	b := start(t)
	s := b.claim(t, sink.Changes, "")
	b.leaveOpen(t, s, trial.Sets(&sinktest.Maker{}, 20))
	check(t, s.Sink.Close())
	for _, p := range b.PartitionInfos(name) {
		if p.HighWatermark == 0 || p.LastStableOffset != p.HighWatermark {
			t.Errorf("consumers of partition %d wait at offset %d of %d", p.Partition, p.LastStableOffset, p.HighWatermark)
		}
	}
	if got := b.records(t, name); len(got) > 0 {
		t.Errorf("%d records were committed", len(got))
	}
}

// TestEpochEndsWithoutANewRelay does what a broker does when a transaction times out.
func TestEpochEndsWithoutANewRelay(t *testing.T) {
	b, m := start(t), &sinktest.Maker{}
	s := b.claim(t, sink.Changes, "")
	s.MustCommit("p1", trial.Sets(m, 5)...)

	client := b.client(t)
	defer client.Close()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = new(positionTopic), 1000
	_, err := req.RequestWith(t.Context(), client)
	check(t, err)

	trial.WantError(t, s.Sink.Commit(t.Context(), trial.Sets(m, 5), "p2"), nil, "INVALID_PRODUCER_EPOCH")
	s.MustClaim("p1")
	s.MustCommit("p2", trial.Sets(m, 5)...)
}

// TestOldRelayReconnectsDuringATakeover lets a new relay claim the name after the old one has seen
// its own token, and before the old one has its new epoch.
func TestOldRelayReconnectsDuringATakeover(t *testing.T) {
	b, m := start(t, kfake.SleepOutOfOrder()), &sinktest.Maker{}
	old := b.claim(t, sink.Changes, "")
	arrived, proceed, result := make(chan struct{}), make(chan struct{}), make(chan error)
	held := false
	b.ControlKey(int16(kmsg.InitProducerID), func(kmsg.Request) (kmsg.Response, error, bool) {
		if !held {
			held = true
			close(arrived)
			b.SleepControl(func() { <-proceed })
		}
		return nil, nil, false
	})
	go func() { _, err := old.Sink.Claim(t.Context()); result <- err }()
	<-arrived
	s := b.claim(t, sink.Changes, "")
	close(proceed)
	trial.WantError(t, <-result, sink.ErrFenced, "")

	trial.WantError(t, s.Sink.Commit(t.Context(), trial.Sets(m, 5), "p1"), nil, "INVALID_PRODUCER_EPOCH")
	s.MustClaim("")
	s.MustCommit("p1", trial.Sets(m, 5)...)
}

// TestNoCommitAfterABrokerForgetsTheProducer fails the records of one partition. The other records
// and the position must not be committed, and the relay must be able to go on.
func TestNoCommitAfterABrokerForgetsTheProducer(t *testing.T) {
	b, m := start(t), &sinktest.Maker{}
	s := b.claim(t, sink.Changes, "")
	s.MustCommit("p1", trial.Sets(m, 20)...)
	b.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		resp := r.ResponseKind().(*kmsg.ProduceResponse)
		for _, topic := range r.(*kmsg.ProduceRequest).Topics {
			reply := kmsg.ProduceResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, p := range topic.Partitions {
				answer := kmsg.NewProduceResponseTopicPartition()
				answer.Partition = p.Partition
				if len(resp.Topics)+len(reply.Partitions) == 0 {
					answer.ErrorCode, answer.LogStartOffset = kerr.UnknownProducerID.Code, 1000
				}
				reply.Partitions = append(reply.Partitions, answer)
			}
			resp.Topics = append(resp.Topics, reply)
		}
		return resp, nil, true
	})
	trial.WantError(t, s.Sink.Commit(t.Context(), trial.Sets(m, 20), "p2"), nil, "UNKNOWN_PRODUCER_ID")
	s.MustClaim("p1")
	if got := len(b.records(t, name)); got != 20 {
		t.Errorf("got %d records, want 20", got)
	}

	s.MustCommit("p2", trial.Sets(m, 20)...)
	if got := len(b.records(t, name)); got != 40 {
		t.Errorf("got %d records after the next commit, want 40", got)
	}
}

// TestBusyCluster has three brokers, leaders that move, and the answers of a real broker that is
// not ready.
func TestBusyCluster(t *testing.T) {
	for protocol, versions := range map[string]*kversion.Versions{"3.6": kversion.V3_6_0(), "newest": kversion.Stable()} {
		t.Run(protocol, func(t *testing.T) {
			b, m := start(t, kfake.NumBrokers(3), kfake.MaxVersions(versions)), &sinktest.Maker{}
			notReady := func(err *kerr.Error, keys ...kmsg.Key) {
				for _, key := range keys {
					b.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: 2})
				}
			}
			notReady(kerr.CoordinatorNotAvailable, kmsg.FindCoordinator)
			notReady(kerr.OffsetNotAvailable, kmsg.ListOffsets)
			notReady(kerr.ConcurrentTransactions, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.EndTxn)
			s := b.claim(t, sink.Changes, "")
			notReady(kerr.ConcurrentTransactions, kmsg.Produce)
			for i := range 5 {
				s.MustCommit(fmt.Sprint("p", i), trial.Sets(m, 20)...)
				b.ShufflePartitionLeaders()
				b.RehashCoordinators()
			}
			b.claim(t, sink.Changes, "p4")
			if got := len(b.records(t, name)); got != 100 {
				t.Errorf("got %d records, want 100", got)
			}
		})
	}
}

func TestOutboxTopics(t *testing.T) {
	b, m := start(t), &sinktest.Maker{}
	s := b.claim(t, sink.Outbox, "")
	message := func(topic string) sink.Event {
		headers := []sink.Header{{Name: []byte("ce_type"), Value: []byte("order.paid")}, {Name: []byte("a\r\nb")}}
		return m.Message(0, sink.Message{Topic: topic, Key: []byte("1"), Value: []byte{0xff, 0}, Headers: headers})
	}
	s.MustCommit("p1", message("orders"), message("a.b"), message("orders"))

	for _, topic := range []string{
		"a b", "..", "../x", "a\x00", "é", "a,b", strings.Repeat("x", 250), "a_b",
		"__consumer_offsets", positionTopic, "kevy-relay.other", "kevy-relay_other",
	} {
		err := s.Sink.Commit(t.Context(), []sink.Event{message("orders"), message(topic)}, "p2")
		trial.WantError(t, err, sink.ErrRejected, "topic")
	}
	s.MustCommit("p2", message("orders"))

	records := b.records(t, "orders")
	if len(records) != 3 || b.TopicInfo(name) != nil {
		t.Fatalf("got %d records, want 3, and no topic %s", len(records), name)
	}
	if r := records[0]; string(r.Key) != "1" || string(r.Value) != "\xff\x00" || len(r.Headers) != 6 ||
		header(r, "ce_type") != "order.paid" || r.Headers[5].Key != "a\r\nb" {
		t.Errorf("got %q %q %q", r.Key, r.Value, r.Headers)
	}
}

func TestSizeLimitOfTheTopic(t *testing.T) {
	b, m := start(t), &sinktest.Maker{}
	b.configure(t, name, "max.message.bytes", "3000000")
	large := m.Set(0, "k", strings.Repeat("v", 2_000_000))
	b.claim(t, sink.Changes, "").MustCommit("p1", large)

	// A commit is divided into batches that fit.
	b.configure(t, name, "max.message.bytes", "2000")
	s := b.claim(t, sink.Changes, "p1")
	s.MustCommit("p2", trial.Sets(m, 500)...)
	trial.WantError(t, s.Sink.Commit(t.Context(), []sink.Event{large}, "p3"), sink.ErrRejected, "max.message.bytes")
}

func TestCheckCreatesNothing(t *testing.T) {
	b := start(t, kfake.AllowAutoTopicCreation())
	_, err := open(t, b.url(""), sink.Changes).Sink.Check(t.Context())
	if err != nil || b.TopicInfo(name) != nil || b.TopicInfo(positionTopic) != nil {
		t.Errorf("Check returned %v, or has created a topic", err)
	}
	open(t, b.url("replicas=3"), sink.Changes).WantRefusal(nil, "INVALID_REPLICATION_FACTOR")
}

func TestNameBelongsToOneTopic(t *testing.T) {
	b := start(t)
	s := b.claim(t, sink.Changes, "")
	s.MustCommit("p1")
	open(t, b.url("topic=other"), sink.Changes).WantRefusal(sink.ErrPermanent, "in use for topic shop")
	s.MustCommit("p2")
}

// The messages of an outbox can all be in other topics than its own.
func TestLostPositionOfAnOutbox(t *testing.T) {
	b, m := start(t), &sinktest.Maker{}
	b.claim(t, sink.Outbox, "").MustCommit("p1", m.Message(0, sink.Message{Topic: "orders"}))
	check(t, b.DeleteTopic(positionTopic))
	open(t, b.url(""), sink.Outbox).MustCheck(sink.Lost).MustClaim(sink.Lost)
}

func TestPositionIsNeverLostSilently(t *testing.T) {
	for text, spoil := range map[string]func(*testing.T, *brokers){
		"cleanup.policy=compact": func(t *testing.T, b *brokers) {
			b.configure(t, positionTopic, "cleanup.policy", "compact,delete")
		},
		"the position is lost":   func(t *testing.T, b *brokers) { check(t, b.DeleteRecords(positionTopic, 0, 2)) },
		"topic shop was deleted": func(t *testing.T, b *brokers) { check(t, b.DeleteTopic(name)) },
	} {
		t.Run(text, func(t *testing.T) {
			b := start(t)
			b.claim(t, sink.Changes, "").MustCommit("p1")
			spoil(t, b)
			open(t, b.url(""), sink.Changes).WantRefusal(sink.ErrPermanent, text)
		})
	}

	// A running relay does not create the topic again.
	b := start(t)
	s := b.claim(t, sink.Changes, "")
	check(t, b.DeleteTopic(positionTopic))
	_, err := s.Sink.Claim(t.Context())
	trial.WantError(t, err, nil, "the position is missing")
	check(t, b.CreateTopic(positionTopic, 2, nil))
	_, err = s.Sink.Claim(t.Context())
	trial.WantError(t, err, sink.ErrPermanent, "was replaced")
}
