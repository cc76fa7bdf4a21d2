package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// defaultBatchBytes is the lowest default of max.message.bytes in any version of Kafka.
const defaultBatchBytes = 1_000_012

// epoch is the right to write under a transactional.id.
type epoch struct {
	producerID int64
	number     int16
}

// producer writes transactions. It is closed after its first failure: the library would recover
// with a new epoch, and under a new epoch the position has to be read again.
type producer struct {
	encoder
	cluster *cluster
	client  *kgo.Client
	listed  map[string]bool // the topics that awaitNewTopics has seen in the library's list

	mu      sync.Mutex // for the library's goroutines
	topics  map[string]topicLimits
	failure error // of the first record that has failed
}

// newProducer returns a producer that has a new epoch.
func newProducer(ctx context.Context, cfg *config, c *cluster) (_ *producer, err error) {
	p := &producer{cluster: c, listed: map[string]bool{}, topics: map[string]topicLimits{}}
	p.encoder = newEncoder(cfg, p.limits)
	p.client, err = newClient(cfg,
		kgo.TransactionalID(cfg.id),
		kgo.TransactionTimeout(transactionTimeout),

		// A broker confirms a commit before it has marked the partitions. Until then it answers the
		// next transaction with CONCURRENT_TRANSACTIONS, so a busy relay waits for this at each commit.
		kgo.ConcurrentTransactionsBackoff(2*time.Millisecond),

		// Records leave when the commit is complete, in as few requests as possible.
		kgo.ManualFlushing(),
		kgo.MaxBufferedRecords(math.MaxInt32),
		kgo.ProducerBatchMaxBytesFn(p.batchBytes),
	)
	if err != nil {
		return nil, err
	}

	// The first question for the epoch makes the broker grant a new one, which fences older producers.
	if _, err := p.epoch(ctx); err != nil {
		p.client.Close()
		return nil, fmt.Errorf("transactional.id %s: %w", cfg.id, err)
	}
	return p, nil
}

func (p *producer) epoch(ctx context.Context) (e epoch, err error) {
	e.producerID, e.number, err = p.client.ProducerID(ctx)
	if err == nil && e.producerID < 0 {
		err = fmt.Errorf("%w: the broker has no transactions", sink.ErrPermanent)
	}
	return e, err
}

// limits returns what the encoder has to know about a topic.
func (p *producer) limits(ctx context.Context, topic string) (l topicLimits, err error) {
	if l, ok := p.topics[topic]; ok { // only this goroutine changes the map
		return l, nil
	}
	if err := checkTopicName(topic); err != nil {
		return l, fmt.Errorf("%w: topic %.300q: %w", sink.ErrRejected, topic, err)
	}

	// Claim has created the topic, unless it is one of an outbox.
	find := p.cluster.describe
	if p.emit == sink.Outbox {
		find = p.cluster.ensureTopic
	}
	metadata, err := find(ctx, topic)
	if errors.Is(err, kerr.InvalidTopicException) && topic != p.topic {
		return l, fmt.Errorf("%w: %w", sink.ErrRejected, err) // the name collides with another
	}
	if err != nil {
		return l, err
	}

	// The limits are kept for the life of the producer.
	l.partitions = len(metadata.Partitions)
	if l.batchBytes, err = p.cluster.maxBatchBytes(ctx, topic); err != nil {
		return l, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.topics[topic] = l
	return l, nil
}

func (p *producer) batchBytes(topic string) int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l, ok := p.topics[topic]; ok {
		return l.batchBytes
	}
	return defaultBatchBytes
}

// transact writes the records in one transaction. If that transaction may still be open, it returns
// the epoch with the error.
func (p *producer) transact(ctx context.Context, records []kgo.Record) (unended *epoch, err error) {
	began, err := p.epoch(ctx)
	if err != nil {
		return nil, err
	}
	if err := p.client.BeginTransaction(); err != nil {
		return nil, err
	}
	if err := p.send(ctx, records); err != nil {
		return &began, err
	}
	if err := p.awaitNewTopics(ctx, records); err != nil {
		return &began, err
	}

	// After some errors the library gets a new epoch by itself, and sends the remaining records. The
	// broker has then aborted the others, so a commit would store only a part.
	if now, err := p.epoch(ctx); err != nil {
		return &began, err
	} else if now != began {
		return &now, fmt.Errorf("the epoch has changed during a transaction: %w", kerr.InvalidProducerEpoch)
	}

	if err := p.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return &began, err
	}
	return nil, nil
}

// send returns when the brokers have all records, or when one has failed.
func (p *producer) send(ctx context.Context, records []kgo.Record) error {
	// The first record that fails ends the wait, because the transaction is lost anyway.
	flush, stop := context.WithCancel(ctx)
	defer stop()
	done := func(r *kgo.Record, err error) {
		if err != nil {
			p.fail(fmt.Errorf("topic %s: %w", r.Topic, err))
			stop()
		}
	}

	// A record has the time of its commit, not of its change. Brokers limit how old a timestamp may
	// be, and count retention from it.
	now := time.Now()
	for i := range records {
		records[i].Timestamp = now
		p.client.Produce(ctx, &records[i], done)
	}
	if err := p.client.Flush(flush); err != nil {
		p.fail(fmt.Errorf("the brokers have not confirmed the records: %w", err))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failure
}

// awaitNewTopics waits until the library lists the partitions of each topic of the records.
//
// The library sends the first records of a topic before it lists that topic's partitions. A commit
// in between overlooks the topic. It then reports success without committing, or leaves a state in
// which the broker refuses the next transaction.
func (p *producer) awaitNewTopics(ctx context.Context, records []kgo.Record) error {
	for i := range records {
		for r := &records[i]; !p.listed[r.Topic]; {
			if leader, _, _ := p.client.PartitionLeader(r.Topic, r.Partition); leader >= 0 {
				p.listed[r.Topic] = true
			} else if err := retry.Sleep(ctx, time.Millisecond); err != nil {
				return fmt.Errorf("topic %s has no leader: %w", r.Topic, err)
			}
		}
	}
	return nil
}

func (p *producer) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failure == nil {
		p.failure = err
	}
}
