package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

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

// destination names what a position is for. Without it, a relay with another topic and the same
// name would continue there, and each topic would have a part of the events.
func (c *config) destination() string {
	if c.emit == sink.Outbox {
		return "an outbox"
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

func (c *cluster) readPosition(ctx context.Context, upTo isolation) (string, error) {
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
	return string(record.Value), nil
}

func (c *cluster) writeOwner(ctx context.Context, token string) error {
	// The library waits for a record that it has sent, also after the context has ended.
	done := make(chan error, 1)
	record := &kgo.Record{Topic: c.id, Partition: ownerPartition, Key: []byte("owner"), Value: []byte(token)}
	c.client.Produce(ctx, record, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// checkOwner returns ErrFenced if the name belongs to a relay with another token.
func (c *cluster) checkOwner(ctx context.Context, token string) error {
	record, err := c.lastRecord(ctx, ownerPartition, toEnd)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		// A broker that is starting says this too, so it does not end the relay.
		return fmt.Errorf("the position is missing; if its topic was deleted, restart the relay to start over: %w", err)
	case err != nil:
		return err
	case record == nil:
		return fmt.Errorf("%w: topic %s was replaced while the relay was running", sink.ErrPermanent, c.id)
	case string(record.Value) != token:
		return sink.ErrFenced
	}
	return nil
}

// lastRecord returns the last committed record in a partition of the position's topic, or nil.
func (c *cluster) lastRecord(ctx context.Context, partition int32, upTo isolation) (*kgo.Record, error) {
	const earliest, latest = -2, -1 // timestamps with a meaning of their own
	topic, err := c.describe(ctx, c.id)
	if err != nil {
		return nil, err
	}

	// Kafka can't read backwards, so the search needs both ends of the partition.
	start, err := c.offset(ctx, partition, earliest, upTo)
	if err != nil {
		return nil, err
	}
	end, err := c.offset(ctx, partition, latest, upTo)
	if err != nil {
		return nil, err
	}

	// The record is near the end, unless many transactions were aborted after it.
	for size := int64(16); end > start; size *= 4 {
		from := max(start, end-size)
		if record, err := c.lastBetween(ctx, topic, partition, from, end); err != nil || record != nil {
			return record, err
		}
		end = from
	}

	// No committed record is normal only in a partition that has never lost one.
	if start > 0 {
		return nil, fmt.Errorf("%w: the records of topic %s were deleted, so the position is lost; "+
			"delete the topic to start over", sink.ErrPermanent, c.id)
	}
	return nil, nil
}

// offset returns the first offset of a partition, or its end. timestamp says which.
func (c *cluster) offset(ctx context.Context, partition int32, timestamp int64, upTo isolation) (int64, error) {
	wanted := kmsg.NewListOffsetsRequestTopicPartition()
	wanted.Partition, wanted.Timestamp = partition, timestamp
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = int8(upTo)
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: c.id, Partitions: []kmsg.ListOffsetsRequestTopicPartition{wanted}}}

	for {
		resp, err := req.RequestWith(ctx, c.client)
		if err != nil {
			return 0, err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return 0, errIncompleteReply
		}
		got := resp.Topics[0].Partitions[0]
		if err = kerr.ErrorForCode(got.ErrorCode); err == nil {
			return got.Offset, nil
		}

		// A new leader gives no offset until its high watermark has reached that of the old one.
		if !errors.Is(err, kerr.OffsetNotAvailable) || pause(ctx) != nil {
			return 0, fmt.Errorf("can't list the offsets of topic %s: %w", c.id, err)
		}
	}
}

// lastBetween reads the committed records from one offset to at least another. It returns the last.
func (c *cluster) lastBetween(
	ctx context.Context, topic *kmsg.MetadataResponseTopic, partition int32, from, end int64,
) (last *kgo.Record, err error) {
	for from < end {
		reply, err := c.fetch(ctx, topic, partition, from)
		if err != nil {
			return nil, fmt.Errorf("can't read topic %s: %w", c.id, err)
		}

		// The library decodes the batches, and drops the records of aborted transactions.
		options := kgo.ProcessFetchPartitionOpts{
			Topic: c.id, Partition: partition, Offset: from, IsolationLevel: kgo.ReadCommitted(),
		}
		fetched, next := kgo.ProcessFetchPartition(options, reply, kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil {
			return nil, fmt.Errorf("can't read topic %s: %w", c.id, fetched.Err)
		}
		if n := len(fetched.Records); n > 0 {
			last = fetched.Records[n-1]
		}

		// A fetch stops at an open transaction, which may yet commit a newer record. So wait for its end.
		if next == from && pause(ctx) != nil {
			return nil, fmt.Errorf("topic %s has an open transaction at offset %d: %w", c.id, from, ctx.Err())
		}
		from = next
	}
	return last, nil
}

// fetch asks a partition's leader for the records from an offset up to the last stable offset.
func (c *cluster) fetch(
	ctx context.Context, topic *kmsg.MetadataResponseTopic, partition int32, offset int64,
) (*kmsg.FetchResponseTopicPartition, error) {
	// The library does not route a raw fetch, so the leader is looked up here.
	i := slices.IndexFunc(topic.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
		return p.Partition == partition
	})
	if i < 0 || topic.Partitions[i].Leader < 0 {
		return nil, kerr.LeaderNotAvailable
	}

	// Newer brokers know a topic by its id, and older ones by its name.
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.FetchOffset, wanted.PartitionMaxBytes = partition, offset, 1<<20
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel = int8(toStableOffset)
	req.Topics = []kmsg.FetchRequestTopic{
		{Topic: c.id, TopicID: topic.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}
	resp, err := req.RequestWith(ctx, c.client.Broker(int(topic.Partitions[i].Leader)))
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}

	// The partition's own error code is left to the caller.
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, errIncompleteReply
	}
	return &resp.Topics[0].Partitions[0], nil
}
