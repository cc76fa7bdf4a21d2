package kafka

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// An upsert topic is a table only while it keeps the last record of every key. Commits still
// succeed when it does not, so the position says which topic it belongs to, and the relay compares.

const (
	// shapeHeader of a position's record has a topicShape as JSON. Older positions lack it.
	shapeHeader = "shape"
	// inspectEvery is how often a running relay looks at its upsert topic.
	inspectEvery = 10 * time.Second

	copyAgain = "run the relay once with --start-over, which copies all documents again"
)

// topicShape describes an upsert topic. The zero value means that nothing is known.
type topicShape struct {
	ID         string `json:"id,omitempty"` // brokers before Kafka 2.8 have none
	Partitions int    `json:"partitions"`
	// Expires says that retention removes records. In a position it says that this was ever so.
	Expires bool `json:"expires,omitempty"`
}

func shapeIn(position *kgo.Record) (shape topicShape) {
	_ = json.Unmarshal(headerOf(position, shapeHeader), &shape) // without the header nothing is known
	return shape
}

// addTo stores the shape in the record of a position.
func (t topicShape) addTo(position *kgo.Record) {
	if t != (topicShape{}) {
		text, _ := json.Marshal(t) // cannot fail
		position.Headers = append(position.Headers, kgo.RecordHeader{Key: shapeHeader, Value: text})
	}
}

// topicWatch is what a relay knows about its upsert topic.
type topicWatch struct {
	stored    topicShape // in the last position that was read or written
	next      topicShape // for the next position
	hazard    error
	inspected time.Time
	blind     bool // the user may not read the topic's configuration, and the log has said so
}

// Hazard implements sink.Inspector.
func (s *kafkaSink) Hazard() error { return s.watch.hazard }

// presentShape asks the brokers about the upsert topic.
func (s *kafkaSink) presentShape(ctx context.Context) (shape topicShape, err error) {
	topic, err := s.cluster.describe(ctx, s.topic)
	if err != nil {
		return shape, err
	}
	shape.Partitions = len(topic.Partitions)
	if topic.TopicID != [16]byte{} {
		shape.ID = hex.EncodeToString(topic.TopicID[:])
	}

	shape.Expires, err = s.expires(ctx)
	if isAny(err, kerr.TopicAuthorizationFailed, errIncompleteReply) {
		if !s.watch.blind {
			s.log.Warn("can't check that the upsert topic has cleanup.policy=compact", "error", err)
		}
		s.watch.blind = true
		return shape, nil
	}
	return shape, err
}

// expires reports whether retention removes records of the upsert topic.
func (s *kafkaSink) expires(ctx context.Context) (bool, error) {
	policy, err := s.cluster.setting(ctx, s.topic, "cleanup.policy")
	if err != nil || policy == "compact" {
		return false, err
	}

	// "delete" and "compact,delete" expire records, unless both limits are known to be off.
	for _, name := range []string{"retention.ms", "retention.bytes"} {
		limit, err := s.cluster.setting(ctx, s.topic, name)
		if err != nil && !errors.Is(err, errIncompleteReply) {
			return false, err
		}
		if limit != "-1" {
			return true, nil
		}
	}
	return false, nil
}

// inspect compares an upsert topic with the shape in the position, and sets the hazard.
func (s *kafkaSink) inspect(ctx context.Context) error {
	if !s.upsert {
		return nil
	}
	now, err := s.presentShape(ctx)
	if err != nil {
		return err
	}

	// A new copy fills a replaced or expired topic. It does not help against added partitions: the
	// tombstone for a key's record in its previous partition would delete the key.
	was := s.watch.stored
	replaced := was.ID != now.ID && was.ID != "" && now.ID != ""
	copyRepairs := replaced || now.ID == "" || was.Partitions == now.Partitions
	if was == (topicShape{}) || (s.startOver && copyRepairs) {
		was, replaced = now, false
	}
	was.Expires = was.Expires || now.Expires
	s.watch.next, s.watch.inspected = was, time.Now()

	var problem string
	switch {
	case now.Expires:
		problem = "loses documents through retention: set its cleanup.policy=compact. If a relay has written there, then"
	case replaced:
		problem = "was deleted and created again, so it lacks the older documents:"
	case was.Partitions != now.Partitions:
		problem = fmt.Sprintf("had %d partitions and has %d, so a key can be in two: delete the topic, create it "+
			"with cleanup.policy=compact, and", was.Partitions, now.Partitions)
	case was.Expires:
		problem = "was not always compacted, so it may lack documents:"
	default:
		s.watch.hazard = nil
		return nil
	}
	s.watch.hazard = fmt.Errorf("the upsert topic %s %s %s", s.topic, problem, copyAgain)
	return nil
}

// admitTopic refuses a new beginning in an upsert topic with a hazard. A relay that has a position
// goes on, because the topic's consumers still need the new changes.
func (s *kafkaSink) admitTopic(ctx context.Context, position string) error {
	err := s.inspect(ctx)
	begins := position == "" || position == sink.Lost || s.startOver
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition): // the relay will create the topic
		return nil
	case err == nil && begins && s.watch.hazard != nil:
		return fmt.Errorf("%w: %w", sink.ErrPermanent, s.watch.hazard)
	}
	return err
}
