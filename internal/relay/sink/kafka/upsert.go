package kafka

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/zeebo/xxh3"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// An upsert topic has only documents and tombstones, so a consumer needs no code for kevy's events.
// A reset or a sweep does not name the keys that it removes. The sink learns them by reading the
// topic, one partition at a time, and keeps nothing else.
//
// The tombstones can be more than a transaction may have. So they go ahead of the commit, in
// transactions without a position. If the commit then fails, the relay sends the reset or the sweep
// again, and the sink finds the keys that are left.

const (
	// epochHeader has the epoch of a document in an upsert topic.
	epochHeader = "kevy_epoch"
	// maxTombstones is how many tombstones of a reset or a sweep one transaction has.
	maxTombstones = 10_000
)

// removes reports whether an event removes a document, if the event is a reset or a sweep.
func removes(e *sink.Event, db int, epoch int64) bool {
	return e.Op == sink.OpReset && (e.DB == sink.NoDB || e.DB == db) || e.Op == sink.OpSweep && e.Document.Epoch != epoch
}

// lastOfEachKey returns the last event of each key, and no others. A document that a later reset or
// sweep removes becomes a deletion.
func lastOfEachKey(events []sink.Event) (last []sink.Event) {
	var removals []*sink.Event
	seen := map[sink.Key]bool{}
	for i, e := range slices.Backward(events) {
		key := sink.Key{DB: e.DB, Name: string(e.Key)}
		switch {
		case sink.AboutMany(e):
			removals = append(removals, &events[i])
		case !seen[key]:
			seen[key] = true
			gone := func(removal *sink.Event) bool { return removes(removal, e.DB, e.Document.Epoch) }
			if e.Op == sink.OpPut && slices.ContainsFunc(removals, gone) {
				e.Op = sink.OpDelete
			}
			last = append(last, e)
		}
	}
	slices.Reverse(last)
	return last
}

// bury writes tombstones for the documents in the topic that a reset or a sweep among the events
// removes. It leaves out the keys that have an event of their own.
func (s *kafkaSink) bury(ctx context.Context, events []sink.Event) error {
	var removals []*sink.Event
	own := map[string]bool{}
	for i := range events {
		if e := &events[i]; sink.AboutMany(*e) {
			removals = append(removals, e)
		} else {
			own[string(s.appendKey(nil, e))] = true
		}
	}

	topic, err := s.cluster.describe(ctx, s.topic)
	if err != nil {
		return err
	}
	for _, p := range topic.Partitions {
		start, err := s.cluster.offset(ctx, s.topic, p.Partition, earliest, toEnd)
		if err != nil {
			return err
		}
		end, err := s.cluster.offset(ctx, s.topic, p.Partition, latest, toEnd)
		if err != nil {
			return err
		}

		// The last record of a key decides. doomed has the event that removes the key.
		doomed := map[string]*sink.Event{}
		err = s.cluster.read(ctx, topic, p.Partition, start, end, func(r *kgo.Record) {
			if cause := s.remover(r, removals); cause != nil && !own[string(r.Key)] {
				doomed[string(r.Key)] = cause
			} else {
				delete(doomed, string(r.Key))
			}
		})
		if err == nil {
			err = s.writeTombstones(ctx, p.Partition, doomed)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// remover returns the event that removes a record, or nil. Only this relay's documents are removed.
func (s *kafkaSink) remover(r *kgo.Record, removals []*sink.Event) *sink.Event {
	epoch, err := strconv.ParseInt(string(headerOf(r, epochHeader)), 10, 64)
	if err != nil || !bytes.Equal(headerOf(r, "ce_source"), s.producer.source) {
		return nil
	}

	// A relay of one database gets only the resets of that database.
	before, _, _ := bytes.Cut(r.Key, []byte(":"))
	db, _ := strconv.Atoi(string(before))
	for _, e := range removals {
		if s.bareKeys {
			db = e.DB
		}
		if removes(e, db, epoch) {
			return e
		}
	}
	return nil
}

func headerOf(r *kgo.Record, name string) []byte {
	if i := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == name }); i >= 0 {
		return r.Headers[i].Value
	}
	return nil
}

// writeTombstones commits a tombstone for each record key of a partition.
func (s *kafkaSink) writeTombstones(ctx context.Context, partition int32, doomed map[string]*sink.Event) (err error) {
	var records []kgo.Record
	left := len(doomed)
	for key, cause := range doomed {
		// Consumers may drop the ids that they know, so each tombstone gets its own.
		e := sink.Event{Op: sink.OpDelete, TimeMS: cause.TimeMS}
		e.ID = fmt.Appendf(nil, "%s-%x", cause.ID, xxh3.HashString(key))
		records = append(records,
			kgo.Record{Topic: s.topic, Partition: partition, Key: []byte(key), Headers: s.producer.recordHeaders(&e)})
		if left--; len(records) < maxTombstones && left > 0 {
			continue
		}

		limited, cancel := context.WithTimeout(ctx, callTimeout)
		if _, err = s.producer.limits(limited, s.topic); err == nil {
			if s.unended, err = s.producer.transact(limited, records); err != nil {
				err = s.explain(limited, err)
			}
		}
		cancel()
		if err != nil {
			return err
		}
		records = nil
		s.producer.reset()
	}
	return nil
}
