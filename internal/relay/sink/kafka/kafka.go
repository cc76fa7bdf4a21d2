// Package kafka is the relay's sink for Apache Kafka.
//
//	kafka[+tls]://[user:password@]broker:9092[,broker:9092]...[?option=value&...]
//
//	topic       the sink's own topic; default: the relay's name
//	partitions  of a topic that the sink creates; default: the broker's num.partitions
//	replicas    of a topic that the sink creates; default: the broker's default.replication.factor
//	format      events, or upsert for a topic that has only documents and tombstones; see upsert.go
//	sasl        plain, scram-sha-256 or scram-sha-512; needed with a user
//
// # Records
//
// An event is a record with the key "database:key" and the event's JSON as its value. A delete is a
// tombstone. An event about many keys goes to every partition. A message of an outbox has its own
// topic, key, value and headers. Every record has CloudEvents attributes in its headers.
//
// # Position and fence
//
// A commit is one transaction, so a consumer with isolation.level=read_committed gets each event
// once. The transactional.id is kevy-relay.NAME. The compacted topic of the same name has two
// partitions. The last committed record of partition 0 is the position. The last record of
// partition 1 is the random token of the relay that owns the name.
//
// Kafka's producer epoch is the fence. A relay gets a new epoch, reads the position, and commits
// only under that epoch. The epoch alone can't tell who should continue, because a timeout also
// ends it, and any relay can get the next one. So a new relay first writes its token, outside a
// transaction. A relay that has lost its epoch gets another only if the last token is its own.
//
// # Limits
//
//   - The relay creates missing topics. With --emit documents the topic is compacted. A compacted
//     topic keeps the keys that a reset or a sweep has removed, so its consumers must apply these
//     two events. The relay uses added partitions after a restart.
//   - In an upsert topic, a flush or a sweep becomes tombstones in several commits. The relay reads
//     the topic to find the keys, and holds those of one partition in memory. It leaves records of
//     other producers alone.
//   - A rejected document is a tombstone there, of the ce_type kevy.rejected, with a kevy_reason.
//   - If the position's topic is deleted, an outbox whose messages all name topics notices that
//     only with Kafka 3.0 or later, and only until the transactional ID expires.
//   - A record above the topic's max.message.bytes is a rejected event. So is an outbox message
//     with an invalid topic name, or with a topic that has the prefix "__" or "kevy-relay.". A
//     missing permission is never a rejected event: the relay exits.
//   - If the relay is killed inside a transaction, consumers of those partitions wait. The relay's
//     next start aborts the transaction. Otherwise the broker aborts it after 40 seconds.
//   - A cluster of one or two brokers needs a lower transaction.state.log.replication.factor and
//     transaction.state.log.min.isr.
//   - Kerberos, OAuth and AWS IAM are not supported.
package kafka

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// Kind describes the sink.
var Kind = sink.Kind{
	Schemes:   []string{"kafka", "kafka+tls"},
	Emits:     []sink.Emit{sink.Changes, sink.Keys, sink.Documents, sink.Outbox},
	HostLists: true,
	Open:      open,
}

const (
	// callTimeout bounds each method of the sink.
	callTimeout = 30 * time.Second

	// transactionTimeout is when the broker aborts the transaction of a relay that was killed and not
	// restarted. Consumers wait until then.
	transactionTimeout = callTimeout + 10*time.Second
)

type kafkaSink struct {
	config
	token string // identifies this relay

	cluster  *cluster  // nil after a failure
	producer *producer // nil until Claim, and after a failure

	claimed  bool   // Claim has succeeded once
	ownedAt  int64  // the offset of this relay's token in the position's topic
	lost     bool   // the first Claim has found that the position is lost
	position string // of the last Claim or Commit
	unended  *epoch // of a transaction that a failed Commit may have left open

	watch     topicWatch
	startOver bool
	log       *slog.Logger
}

func open(t sink.Target) (sink.Sink, error) {
	cfg, err := parseConfig(t)
	if err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	}
	return &kafkaSink{config: cfg, token: rand.Text(), startOver: t.StartOver, log: t.Log}, nil
}

// call runs the work of a method. After a failure the next call has new connections.
func (s *kafkaSink) call(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return s.callWithoutLimit(ctx, work)
}

// callWithoutLimit is call for work that has its own timeouts.
func (s *kafkaSink) callWithoutLimit(ctx context.Context, work func(context.Context) error) (err error) {
	if s.cluster == nil {
		if s.cluster, err = connect(&s.config); err != nil {
			return fmt.Errorf("kafka: %w: %w", sink.ErrPermanent, err)
		}
	}
	if err = work(ctx); err == nil {
		return nil
	}

	// After refused events the relay commits again at once, and needs its producer for that.
	if err = s.classify(err); !errors.Is(err, sink.ErrRejected) {
		s.disconnect()
	}
	return fmt.Errorf("kafka: %w", err)
}

// Check tests the permissions, and reads the position. It creates no topic.
func (s *kafkaSink) Check(ctx context.Context) (position string, err error) {
	err = s.call(ctx, func(ctx context.Context) error {
		if err := s.cluster.checkCoordinator(ctx); err != nil {
			return err
		}

		// The topics of an outbox are known only from its entries.
		if s.emit != sink.Outbox {
			if err := s.cluster.checkTopic(ctx, s.topic); err != nil {
				return err
			}
		}

		if err := s.cluster.checkTopic(ctx, s.id); err != nil {
			return err
		}
		if position, err = s.positionOrLoss(ctx); err != nil {
			return err
		}
		return s.admitTopic(ctx, position)
	})
	return position, err
}

// positionOrLoss is storedPosition, but returns sink.Lost if there are traces of earlier commits.
func (s *kafkaSink) positionOrLoss(ctx context.Context) (string, error) {
	position, err := s.storedPosition(ctx)
	if position != "" || err != nil {
		return position, err
	}
	used, err := s.cluster.wasUsed(ctx)
	if !used {
		return "", err
	}

	// The traces may be those of a relay that has just begun.
	position, err = s.storedPosition(ctx)
	return cmp.Or(position, sink.Lost), err
}

// storedPosition returns the position without fencing, if a relay can continue from there.
func (s *kafkaSink) storedPosition(ctx context.Context) (string, error) {
	if _, err := s.cluster.describe(ctx, s.id); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return "", nil
	}
	if err := s.cluster.checkPositionTopic(ctx); err != nil {
		return "", err
	}
	position, err := s.readPosition(ctx, toStableOffset)
	if err != nil || position == "" || s.emit == sink.Outbox {
		return position, err
	}

	// A new topic would lack all events before the position.
	if _, err = s.cluster.describe(ctx, s.topic); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return "", fmt.Errorf("%w: topic %s was deleted; create it to continue, or also delete topic %s to start over",
			sink.ErrPermanent, s.topic, s.id)
	}
	return position, err
}

// Claim returns the position under a new epoch. Only the first Claim takes the name from another
// relay.
func (s *kafkaSink) Claim(ctx context.Context) (string, error) {
	err := s.call(ctx, func(ctx context.Context) (err error) {
		if !s.claimed {
			if err := s.announce(ctx); err != nil {
				return err
			}
		}
		if s.position, err = s.fence(ctx); err != nil {
			return err
		}
		return s.inspect(ctx)
	})
	if err != nil {
		return "", err
	}
	s.claimed = true
	return s.position, nil
}

// announce creates the topics, and makes this relay the owner of the name. It first tests what it
// can, so that a relay with a wrong configuration does not stop one that works.
func (s *kafkaSink) announce(ctx context.Context) error {
	if err := s.cluster.checkCoordinator(ctx); err != nil {
		return err
	}

	// The loss is remembered, because a new topic for the position hides one of its traces.
	position, err := s.positionOrLoss(ctx)
	if err != nil {
		return err
	}
	s.lost = s.lost || position == sink.Lost
	if err := s.admitTopic(ctx, position); err != nil {
		return err
	}

	// s.id also names the topic that holds the position.
	if _, err := s.cluster.ensureTopic(ctx, s.id); err != nil {
		return err
	}
	if err := s.cluster.checkPositionTopic(ctx); err != nil {
		return err
	}

	// The topic of the events is created only now, or storedPosition could not notice its deletion.
	if s.emit != sink.Outbox {
		if _, err := s.cluster.ensureTopic(ctx, s.topic); err != nil {
			return err
		}
	}
	s.ownedAt, err = s.cluster.writeOwner(ctx, s.token)
	return err
}

// checkOwner returns ErrFenced if the name belongs to a newer relay.
func (s *kafkaSink) checkOwner(ctx context.Context) error {
	record, err := s.cluster.readOwner(ctx)
	switch {
	case err != nil || string(record.Value) == s.token:
		return err
	case record.Offset < s.ownedAt:
		// The topic has lost this relay's token, as after a restore. The next Claim writes it again.
		s.claimed = false
		return sink.ErrMoved
	}
	return sink.ErrFenced
}

// fence starts a new producer epoch, and returns the position. The broker completes or aborts the
// open transaction of an older epoch before it grants the new one.
func (s *kafkaSink) fence(ctx context.Context) (position string, err error) {
	s.closeProducer()
	if err := s.checkOwner(ctx); err != nil {
		return "", err
	}
	if s.producer, err = newProducer(ctx, &s.config, s.cluster); err != nil {
		return "", err
	}
	s.unended = nil

	// A newer relay may have come in between. It finds its epoch gone, and gets another.
	if err := s.checkOwner(ctx); err != nil {
		return "", err
	}
	if position, err = s.readPosition(ctx, toEnd); position == "" && s.lost {
		return sink.Lost, err
	}
	return position, err
}

// Commit writes the events and the position in one transaction.
func (s *kafkaSink) Commit(ctx context.Context, events []sink.Event, position string) error {
	// An upsert topic gets tombstones in place of a reset or a sweep.
	if s.upsert && s.producer != nil && slices.ContainsFunc(events, sink.AboutMany) {
		if err := s.callWithoutLimit(ctx, func(ctx context.Context) error { return s.bury(ctx, events) }); err != nil {
			return err
		}
		events = lastOfEachKey(events)
	}

	return s.call(ctx, func(ctx context.Context) error {
		// Only Claim makes a producer, because a new epoch needs the position to be read again.
		if s.producer == nil {
			return cmp.Or(s.checkOwner(ctx), errors.New("the connection was lost"))
		}

		if time.Since(s.watch.inspected) > inspectEvery {
			if err := s.inspect(ctx); err != nil {
				return err
			}
		}

		// An idle relay writes nothing, but must notice that it is fenced.
		if len(events) == 0 && position == s.position && s.watch.next == s.watch.stored {
			return s.checkOwner(ctx)
		}

		// Close aborts a transaction that a failure has left open.
		records, err := s.producer.encode(ctx, events, position)
		if err != nil {
			return err
		}
		s.watch.next.addTo(&records[len(records)-1])
		if s.unended, err = s.producer.transact(ctx, records); err != nil {
			return s.explain(ctx, err)
		}
		s.position, s.watch.stored = position, s.watch.next
		return nil
	})
}

// explain finds out what the failure of a transaction means for the relay.
func (s *kafkaSink) explain(ctx context.Context, failure error) error {
	// A new epoch aborts the refused transaction, and lets the next Commit work.
	if isRefusal(failure) {
		position, err := s.fence(ctx)
		if err != nil {
			return err
		}
		if position != s.position {
			return fmt.Errorf("the position has moved during a failed commit: %w", failure)
		}
		if isAny(failure, kerr.MessageTooLarge, kerr.RecordListTooLarge) {
			return fmt.Errorf("%w: %w", sink.ErrTooLarge, failure)
		}
		return fmt.Errorf("%w: %w", sink.ErrRejected, failure)
	}

	// Brokers have several errors for an epoch that has ended, and none of them gives the cause.
	if _, answered := errors.AsType[*kerr.Error](failure); answered {
		if err := s.checkOwner(ctx); errors.Is(err, sink.ErrFenced) {
			return err
		}
	}
	return failure
}

// Close aborts the transaction of an interrupted Commit, because consumers would wait for it.
func (s *kafkaSink) Close() error {
	if s.unended != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		// If this fails, the next relay or the transaction's timeout aborts it.
		_ = s.call(ctx, func(ctx context.Context) error { return s.cluster.abort(ctx, *s.unended) })
		s.unended = nil
	}
	s.disconnect()
	return nil
}

func (s *kafkaSink) closeProducer() {
	if s.producer != nil {
		s.producer.client.Close()
		s.producer = nil
	}
}

func (s *kafkaSink) disconnect() {
	s.closeProducer()
	if s.cluster != nil {
		s.cluster.client.Close()
		s.cluster = nil
	}
}

// newClient returns a client that gives up soon. The relay reports the failure and tries again.
func newClient(cfg *config, more ...kgo.Opt) (*kgo.Client, error) {
	options := []kgo.Opt{
		kgo.SeedBrokers(cfg.brokers...),
		kgo.ClientID(cfg.id),
		kgo.DisableClientMetrics(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RequestRetries(max(5, 2*len(cfg.brokers))),
		kgo.RetryBackoffFn(func(failures int) time.Duration { return 10 * time.Millisecond << min(failures, 6) }),
		kgo.MetadataMinAge(100 * time.Millisecond), // how soon records follow a new leader
	}
	if cfg.tls != nil {
		options = append(options, kgo.DialTLSConfig(cfg.tls))
	}
	if cfg.sasl != nil {
		options = append(options, kgo.SASL(cfg.sasl))
	}
	return kgo.NewClient(append(options, more...)...)
}
