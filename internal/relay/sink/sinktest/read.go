package sinktest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// Text is bytes in an event's JSON: a string, or {"base64":"..."}.
type Text string

// UnmarshalJSON reads both forms.
func (s *Text) UnmarshalJSON(b []byte) error {
	switch {
	case b[0] == '"' && bytes.IndexByte(b, '\\') < 0:
		*s = Text(b[1 : len(b)-1])
		return nil
	case b[0] != '{':
		return json.Unmarshal(b, (*string)(s))
	}
	var binary struct{ Base64 []byte }
	err := json.Unmarshal(b, &binary)
	*s = Text(binary.Base64)
	return err
}

// Fields are the fields of an event's JSON that tests look at.
type Fields struct {
	ID      string
	Op      sink.Op
	DB      int // sink.NoDB if the event has none
	Key     Text
	Cmd     []Text
	Time    int64
	Copy    bool
	Reason  string
	Type    string
	Value   json.RawMessage
	Expires int64
	Epoch   int64
}

// Fields parses the record.
func (r Record) Fields(t testing.TB) Fields {
	f := Fields{DB: sink.NoDB}
	if r.Message != nil {
		f.ID, f.Op = r.ID, sink.OpMessage
	} else if err := json.Unmarshal(r.JSON, &f); err != nil {
		t.Fatalf("the sink holds an event that is not valid JSON: %v: %.300q", err, r.JSON)
	}
	return f
}

// ReadDocuments returns the documents of a destination.
func (d *Destination) ReadDocuments(t testing.TB) []Document {
	if d.Documents != nil {
		return d.Documents(t)
	}
	return Fold(t, d.Events(t))
}

// Fold returns the documents that a consumer has after these events. It folds each partition by
// itself. An event counts also if its id is known: a document is read again for each delivery.
func Fold(t testing.TB, records []Record) []Document {
	type name struct {
		partition, db int
		key           Text
	}

	// A reset or a sweep is in every partition, and concerns only the keys of its own.
	puts := map[name]Fields{}
	for _, r := range records {
		f := r.Fields(t)
		switch f.Op {
		case sink.OpPut:
			puts[name{r.Partition, f.DB, f.Key}] = f
		case sink.OpDelete, sink.OpRejected:
			delete(puts, name{r.Partition, f.DB, f.Key})
		case sink.OpReset:
			maps.DeleteFunc(puts, func(n name, _ Fields) bool {
				return n.partition == r.Partition && (f.DB == sink.NoDB || n.db == f.DB)
			})
		case sink.OpSweep:
			maps.DeleteFunc(puts, func(n name, put Fields) bool {
				return n.partition == r.Partition && put.Epoch != f.Epoch
			})
		default:
			t.Fatalf("the sink holds the event %.300s among documents", r.JSON)
		}
	}

	docs := make([]Document, 0, len(puts))
	for _, f := range puts {
		docs = append(docs, Document{DB: f.DB, Key: string(f.Key), Type: f.Type, Value: f.Value, ExpiresMS: f.Expires})
	}
	return docs
}

// canonical returns JSON with sorted fields and without white space.
func canonical(b []byte) string {
	var v any
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.UseNumber()
	if err := decoder.Decode(&v); err != nil {
		return fmt.Sprintf("not JSON: %q", b)
	}
	sorted, _ := json.Marshal(v) // what was decoded can be encoded
	return string(sorted)
}

// CompareDocuments returns the first difference between two sets of documents, or nil.
func CompareDocuments(got, want []Document) error {
	type name struct {
		db  int
		key string
	}
	held := make(map[name]Document, len(got))
	for _, d := range got {
		if _, twice := held[name{d.DB, d.Key}]; twice {
			return fmt.Errorf("key %.100q of database %d has two documents", d.Key, d.DB)
		}
		held[name{d.DB, d.Key}] = d
	}

	// Each wanted document is taken out of held, so only those that are not wanted remain.
	for _, w := range want {
		g, ok := held[name{w.DB, w.Key}]
		if !ok {
			return fmt.Errorf("key %.100q of database %d is missing", w.Key, w.DB)
		}
		if g.Type != w.Type || g.ExpiresMS != w.ExpiresMS || canonical(g.Value) != canonical(w.Value) {
			return fmt.Errorf("key %.100q of database %d is %s %.300s, expiry %d; want %s %.300s, expiry %d",
				w.Key, w.DB, g.Type, g.Value, g.ExpiresMS, w.Type, w.Value, w.ExpiresMS)
		}
		delete(held, name{w.DB, w.Key})
	}
	for n := range held {
		return fmt.Errorf("key %.100q of database %d should not be there", n.key, n.db)
	}
	return nil
}

// compareEvents returns the first difference between the records and the events that were sent.
// An event about a key is in one partition, the same for each event of the key. The other events
// are in every partition. Each partition has the order of sending.
func compareEvents(t testing.TB, got []Record, sent []sink.Event, partitions int, repeats bool) error {
	index := map[string]int{}
	for i, e := range sent {
		index[string(e.ID)] = i
	}
	holders := make([][]int, len(sent)) // the partitions that have each event
	next, partitionOf := map[int]int{}, map[string]int{}

	// Each record must be an event that was sent, and come in order. With repeats it may come again.
	for _, r := range got {
		id := r.Fields(t).ID
		i, ok := index[id]
		if !ok {
			return fmt.Errorf("event %q was not committed: %.300s", id, r.JSON)
		}
		if err := compareRecord(r, sent[i]); err != nil {
			return fmt.Errorf("event %s: %w", id, err)
		}
		switch repeated := slices.Contains(holders[i], r.Partition); {
		case repeated && repeats:
			continue
		case repeated:
			return fmt.Errorf("event %s is there twice", id)
		case i < next[r.Partition]:
			return fmt.Errorf("event %s comes after the newer %s", id, sent[next[r.Partition]-1].ID)
		}
		holders[i], next[r.Partition] = append(holders[i], r.Partition), i+1

		// The order of a key holds only if the key stays in one partition.
		if key, ok := routingKey(sent[i]); ok {
			if p, known := partitionOf[key]; known && p != r.Partition {
				return fmt.Errorf("key %.100q is in the partitions %d and %d", key, p, r.Partition)
			}
			partitionOf[key] = r.Partition
		}
	}

	// No event may be missing.
	for i, e := range sent {
		if n := len(holders[i]); n != 1 && e.Op.HasKey() || n != max(partitions, 1) && !e.Op.HasKey() {
			return fmt.Errorf("event %d of %d is in %d partitions: %.300s", i+1, len(sent), n, e.JSON)
		}
	}
	return nil
}

// routingKey returns what decides about the partition of an event, if anything does.
func routingKey(e sink.Event) (key string, ok bool) {
	if e.Op == sink.OpMessage {
		return "message " + string(e.Message.Key), len(e.Message.Key) > 0
	}
	return fmt.Sprintf("%d %s", e.DB, e.Key), e.Op.HasKey()
}

// compareRecord returns how a record differs from the event that was sent, or nil.
func compareRecord(r Record, e sink.Event) error {
	// A sink may store the JSON in another form, such as with sorted fields.
	if r.Message == nil {
		if !bytes.Equal(r.JSON, e.JSON) && canonical(r.JSON) != canonical(e.JSON) {
			return fmt.Errorf("got %.300s, want %.300s", r.JSON, e.JSON)
		}
		return nil
	}

	// A message may have more headers than were sent, because the sink adds its own.
	got, want := r.Message, e.Message
	if got.Topic != want.Topic || !bytes.Equal(got.Key, want.Key) || !bytes.Equal(got.Value, want.Value) {
		return fmt.Errorf("got topic %q, key %.100q, value %.100q; want %q, %.100q, %.100q",
			got.Topic, got.Key, got.Value, want.Topic, want.Key, want.Value)
	}
	for _, h := range want.Headers {
		same := func(g sink.Header) bool { return bytes.Equal(g.Name, h.Name) && bytes.Equal(g.Value, h.Value) }
		if !slices.ContainsFunc(got.Headers, same) {
			return fmt.Errorf("the header %q is not among %q", h, got.Headers)
		}
	}
	return nil
}
