package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// offset returns the first offset of a partition, or its end. timestamp says which.
func (c *cluster) offset(
	ctx context.Context, topic string, partition int32, timestamp int64, upTo isolation,
) (int64, error) {
	wanted := kmsg.NewListOffsetsRequestTopicPartition()
	wanted.Partition, wanted.Timestamp = partition, timestamp
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = int8(upTo)
	req.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{wanted}},
	}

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
			return 0, fmt.Errorf("can't list the offsets of topic %s: %w", topic, err)
		}
	}
}

// read visits the committed records from one offset to at least another.
func (c *cluster) read(
	ctx context.Context, topic *kmsg.MetadataResponseTopic, partition int32, from, end int64, visit func(*kgo.Record),
) error {
	name := *topic.Topic
	for moved := time.Now(); from < end; {
		reply, err := c.fetch(ctx, topic, partition, from)
		if err != nil {
			return fmt.Errorf("can't read topic %s: %w", name, err)
		}

		// The library decodes the batches, and drops the records of aborted transactions.
		options := kgo.ProcessFetchPartitionOpts{
			Topic: name, Partition: partition, Offset: from, IsolationLevel: kgo.ReadCommitted(),
		}
		fetched, next := kgo.ProcessFetchPartition(options, reply, kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil {
			return fmt.Errorf("can't read topic %s: %w", name, fetched.Err)
		}
		for _, r := range fetched.Records {
			visit(r)
		}

		// A fetch stops at an open transaction, which may yet commit a newer record. So wait for its end.
		if next > from {
			from, moved = next, time.Now()
		} else if time.Since(moved) > callTimeout || pause(ctx) != nil {
			return fmt.Errorf("topic %s has an open transaction at offset %d", name, from)
		}
	}
	return nil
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
		{Topic: *topic.Topic, TopicID: topic.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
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
