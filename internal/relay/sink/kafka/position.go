package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// The partitions of the position's topic.
const (
	positionPartition = iota
	ownerPartition
	positionTopicPartitions
)

// isolation is Kafka's isolation level. For ListOffsets it selects the end of a partition.
type isolation int8

const (
	toEnd          isolation = 0 // the high watermark: a reader waits for open transactions
	toStableOffset isolation = 1 // the last stable offset, where the first open transaction begins
)

// Timestamps with a meaning of their own.
const earliest, latest = -2, -1

// destination names what a position is for. Without it, a relay with another topic and the same
// name would continue there, and each topic would have a part of the events.
func (c *config) destination() string {
	if c.emit == sink.Outbox {
		return "an outbox"
	}
	if c.upsert {
		return "the upsert topic " + c.topic
	}
	return "topic " + c.topic
}

func (c *config) positionRecord(position string) kgo.Record {
	return kgo.Record{
		Topic: c.id, Partition: positionPartition, Key: []byte("position"), Value: []byte(position),
		Headers: []kgo.RecordHeader{{Key: "for", Value: []byte(c.destination())}},
	}
}

// checkPositionTopic returns an error if the topic could lose the position.
func (c *cluster) checkPositionTopic(ctx context.Context) error {
	topic, err := c.describe(ctx, c.id)
	if err != nil {
		return err
	}
	policy, err := c.setting(ctx, c.id, "cleanup.policy")
	if err == nil && (policy != "compact" || len(topic.Partitions) < positionTopicPartitions) {
		return fmt.Errorf("%w: topic %s holds the position, and needs cleanup.policy=compact and %d partitions; "+
			"it has %s and %d", sink.ErrPermanent, c.id, positionTopicPartitions, policy, len(topic.Partitions))
	}
	return err
}

// readPosition returns the last position, and notes the shape of the topic that it belongs to.
func (s *kafkaSink) readPosition(ctx context.Context, upTo isolation) (string, error) {
	c := s.cluster
	record, err := c.lastRecord(ctx, positionPartition, upTo)
	if err != nil || record == nil {
		return "", err
	}
	if len(record.Headers) == 0 || string(record.Key) != "position" {
		return "", fmt.Errorf("%w: the record at offset %d of topic %s is not a relay's position",
			sink.ErrPermanent, record.Offset, c.id)
	}
	if used := string(record.Headers[0].Value); used != c.destination() {
		return "", fmt.Errorf("%w: the name %s is in use for %s; choose another --name for %s",
			sink.ErrPermanent, c.name, used, c.destination())
	}
	s.watch.stored = shapeIn(record)
	return string(record.Value), nil
}

// wasUsed reports whether there are traces of a relay's commits, apart from the position.
func (c *cluster) wasUsed(ctx context.Context) (bool, error) {
	if c.emit == sink.Outbox && c.knowsOnlyTheID(ctx) {
		return true, nil
	}

	// An outbox need not have a topic of its own, or the permission for one.
	topic, err := c.describe(ctx, c.topic)
	unneeded := c.emit == sink.Outbox && errors.Is(err, kerr.TopicAuthorizationFailed)
	if unneeded || errors.Is(err, kerr.UnknownTopicOrPartition) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	for _, p := range topic.Partitions {
		if end, err := c.offset(ctx, c.topic, p.Partition, latest, toEnd); end > 0 || err != nil {
			return end > 0, err
		}
	}
	return false, nil
}

// knowsOnlyTheID reports whether the cluster knows the relay's transactional.id, and lacks the
// topic of its position. Brokers before Kafka 3.0 can't tell, and an idle id expires.
func (c *cluster) knowsOnlyTheID(ctx context.Context) bool {
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{c.id}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil || len(resp.TransactionStates) != 1 || resp.TransactionStates[0].ErrorCode != 0 {
		return false
	}
	_, err = c.describe(ctx, c.id)
	return errors.Is(err, kerr.UnknownTopicOrPartition)
}

// writeOwner writes a relay's token, and returns its offset.
func (c *cluster) writeOwner(ctx context.Context, token string) (int64, error) {
	// The library waits for a record that it has sent, also after the context has ended.
	done := make(chan error, 1)
	record := &kgo.Record{Topic: c.id, Partition: ownerPartition, Key: []byte("owner"), Value: []byte(token)}
	c.client.Produce(ctx, record, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		return record.Offset, err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// readOwner returns the record with the token of the relay that owns the name.
func (c *cluster) readOwner(ctx context.Context) (*kgo.Record, error) {
	record, err := c.lastRecord(ctx, ownerPartition, toEnd)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		// A broker that is starting says this too, so it does not end the relay.
		return nil, fmt.Errorf("the position is missing; if its topic was deleted, restart the relay: %w", err)
	case err == nil && record == nil:
		return nil, fmt.Errorf("%w: topic %s was replaced while the relay was running", sink.ErrPermanent, c.id)
	}
	return record, err
}

// lastRecord returns the last committed record in a partition of the position's topic, or nil.
func (c *cluster) lastRecord(ctx context.Context, partition int32, upTo isolation) (*kgo.Record, error) {
	topic, err := c.describe(ctx, c.id)
	if err != nil {
		return nil, err
	}

	// Kafka can't read backwards, so the search needs both ends of the partition.
	start, err := c.offset(ctx, c.id, partition, earliest, upTo)
	if err != nil {
		return nil, err
	}
	end, err := c.offset(ctx, c.id, partition, latest, upTo)
	if err != nil {
		return nil, err
	}

	// The record is near the end, unless many transactions were aborted after it.
	for size := int64(16); end > start; size *= 4 {
		from := max(start, end-size)
		var last *kgo.Record
		if err := c.read(ctx, topic, partition, from, end, func(r *kgo.Record) { last = r }); err != nil || last != nil {
			return last, err
		}
		end = from
	}

	// No committed record is normal only in a partition that has never lost one.
	if start > 0 {
		return nil, fmt.Errorf("%w: the records of topic %s were deleted, so the position is lost; "+
			"delete the topic, and --on-gap says how to continue", sink.ErrPermanent, c.id)
	}
	return nil, nil
}
