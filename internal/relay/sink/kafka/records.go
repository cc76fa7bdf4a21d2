package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/broker"
)

// topicLimits is what records have to fit.
type topicLimits struct {
	partitions int
	batchBytes int32
}

// encoder turns events into records. It uses its buffers again for each commit.
type encoder struct {
	*config
	limitsOf func(ctx context.Context, topic string) (topicLimits, error)
	murmur2  kgo.TopicPartitioner // the Java client's choice for a key
	clock    broker.Clock
	source   []byte
	commits  int // selects the partition of messages without a key

	records []kgo.Record
	headers []kgo.RecordHeader
	text    []byte // keys, and values of headers
}

var specVersion, contentType = []byte(broker.SpecVersion), []byte(broker.ContentType)

func newEncoder(cfg *config, limitsOf func(context.Context, string) (topicLimits, error)) encoder {
	return encoder{
		config: cfg, limitsOf: limitsOf,
		murmur2: kgo.StickyKeyPartitioner(nil).ForTopic(""), source: []byte(broker.SourcePrefix + cfg.name),
		text: []byte{}, // an empty key must not be nil
	}
}

// reset frees the buffers for the next transaction.
func (c *encoder) reset() {
	clear(c.records) // they keep the events of an earlier commit in memory
	clear(c.headers)
	c.records, c.headers, c.text = c.records[:0], c.headers[:0], c.text[:0]
}

// encode returns the records of a commit, with the position as the last one. They are valid until
// the next call.
func (c *encoder) encode(ctx context.Context, events []sink.Event, position string) ([]kgo.Record, error) {
	c.reset()
	c.commits++

	for i := range events {
		r := c.record(&events[i])
		limits, err := c.limitsOf(ctx, r.Topic)
		if err != nil {
			return nil, err
		}

		// This spares the broker a transaction that can't succeed. The library has the exact test.
		if size := len(r.Key) + len(r.Value); size > int(limits.batchBytes) {
			return nil, fmt.Errorf("%w: a record has %d bytes, and max.message.bytes of topic %s allows %d",
				sink.ErrTooLarge, size, r.Topic, limits.batchBytes)
		}

		// Each consumer of a partition needs the events about many keys. Messages without a key take the
		// partitions in turn. All others go by their key, which keeps the order of a key.
		switch {
		case !events[i].Op.HasKey():
			for r.Partition = range int32(limits.partitions) {
				c.records = append(c.records, r)
			}
		case r.Key == nil:
			r.Partition = int32(c.commits % limits.partitions)
			c.records = append(c.records, r)
		default:
			c.records = append(c.records, r)
			added := &c.records[len(c.records)-1]
			added.Partition = int32(c.murmur2.Partition(added, limits.partitions))
		}
	}
	c.records = append(c.records, c.positionRecord(position))
	return c.records, nil
}

// record returns the record of an event, without its partition.
func (c *encoder) record(e *sink.Event) kgo.Record {
	r := kgo.Record{Topic: c.topic, Value: e.JSON}
	start := len(c.text)
	switch {
	case e.Op == sink.OpMessage:
		r = kgo.Record{Topic: cmp.Or(e.Message.Topic, c.topic), Key: e.Message.Key, Value: e.Message.Value}
	case e.Op.HasKey():
		c.text = c.appendKey(c.text, e)
		r.Key = c.text[start:]
	default:
		// A compacted topic refuses a record without a key, and keeps one whose key is unique.
		c.text = append(append(append(c.text, e.Op...), ':'), e.ID...)
		r.Key = c.text[start:]
	}

	// A record without a value is a tombstone: compaction removes the key.
	if c.isTombstone(e) {
		r.Value = nil
	}
	r.Headers = c.recordHeaders(e)
	return r
}

// appendKey appends the record key of an event about one key.
func (c *config) appendKey(b []byte, e *sink.Event) []byte {
	if !c.bareKeys {
		b = append(strconv.AppendInt(b, int64(e.DB), 10), ':')
	}
	return append(b, e.Key...)
}

func (c *config) isTombstone(e *sink.Event) bool {
	return e.Op == sink.OpDelete || c.upsert && e.Op == sink.OpRejected
}

// recordHeaders returns the CloudEvents attributes of an event, and the headers of a message.
func (c *encoder) recordHeaders(e *sink.Event) []kgo.RecordHeader {
	start := len(c.headers)
	c.headers = append(c.headers,
		kgo.RecordHeader{Key: "ce_specversion", Value: specVersion},
		kgo.RecordHeader{Key: "ce_id", Value: e.ID},
		kgo.RecordHeader{Key: "ce_source", Value: c.source},
		kgo.RecordHeader{Key: "ce_type", Value: c.join(broker.TypePrefix, string(e.Op))},
		kgo.RecordHeader{Key: "ce_time", Value: c.join(c.clock.Format(e.TimeMS), "")},
	)

	// The value of a message is the user's, and a tombstone has none. All other values are JSON.
	if e.Op != sink.OpMessage && !c.isTombstone(e) {
		c.headers = append(c.headers, kgo.RecordHeader{Key: "content-type", Value: contentType})
	}

	// An upsert topic has no events that could say these two things.
	if c.upsert && e.Op == sink.OpPut {
		epoch := strconv.FormatInt(e.Document.Epoch, 10)
		c.headers = append(c.headers, kgo.RecordHeader{Key: epochHeader, Value: c.join(epoch, "")})
	}
	if c.upsert && e.Op == sink.OpRejected {
		c.headers = append(c.headers, kgo.RecordHeader{Key: "kevy_reason", Value: c.join(e.Reason, "")})
	}

	// A message's header replaces the attribute of the same name.
	attributes := c.headers[start:]
	for _, h := range e.Message.Headers {
		same := func(a kgo.RecordHeader) bool { return a.Key == string(h.Name) }
		if i := slices.IndexFunc(attributes, same); i >= 0 {
			c.headers[start+i].Value = h.Value
		} else {
			c.headers = append(c.headers, kgo.RecordHeader{Key: string(h.Name), Value: h.Value})
		}
	}
	return c.headers[start:]
}

func (c *encoder) join(a, b string) []byte {
	start := len(c.text)
	c.text = append(append(c.text, a...), b...)
	return c.text[start:]
}
