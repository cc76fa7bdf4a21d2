package kafka_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/kafka"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	relaytest "github.com/kevydb/kevy/test/relay"
)

// upsertSystem is the sink with format=upsert, on the brokers that begin starts.
func upsertSystem(begin func(testing.TB) *brokers) sinktest.System {
	kind := kafka.Kind
	kind.Emits = []sink.Emit{sink.Documents}
	return sinktest.System{Kind: kind, New: func(t testing.TB, name string, _ sink.Emit) *sinktest.Destination {
		b := begin(t)
		d := b.destination(name)
		d.URL += "&format=upsert"
		d.Events, d.Documents = nil, func(t testing.TB) []sinktest.Document { return b.table(t, name) }
		return d
	}}
}

var upsert = upsertSystem(func(t testing.TB) *brokers { return startLinked(t) })

// table folds a topic as a stock consumer does: the last value of a key counts, and null deletes.
func (b *brokers) table(t testing.TB, topic string) []sinktest.Document {
	rows := map[string]sinktest.Document{}
	b.each(t, topic, func(r *kgo.Record) {
		if r.Value == nil {
			delete(rows, string(r.Key))
			return
		}
		f := sinktest.Record{JSON: r.Value}.Fields(t)
		if f.Op != sink.OpPut || string(r.Key) != fmt.Sprint(f.DB, ":", f.Key) {
			t.Fatalf("the topic has the record %q: %s", r.Key, r.Value)
		}
		rows[string(r.Key)] = sinktest.Document{
			DB: f.DB, Key: string(f.Key), Type: f.Type, Value: f.Value, ExpiresMS: f.Expires,
		}
	})
	return slices.Collect(maps.Values(rows))
}

func TestUpsertConformance(t *testing.T) { sinktest.Run(t, upsert) }

func TestUpsertKill(t *testing.T) { relaytest.Kill(t, upsert, relaytest.Mode{Emit: sink.Documents}) }

// TestUpsertRemovals kills the relay when a FLUSHALL, a SWAPDB and a new copy have written their
// first records, and again after its next start. kcat reads the result.
func TestUpsertRemovals(t *testing.T) {
	b := start(t)
	s := relaytest.NewScenario(t, upsertSystem(func(testing.TB) *brokers { return b }), sink.Documents)
	fill := func(prefix string) {
		mset := []string{"MSET"}
		for i := range 1500 {
			mset = append(mset, prefix+strconv.Itoa(i), prefix)
		}
		s.Do(strings.Join(mset, " "))
	}
	written := func() (n int64) {
		for _, p := range b.PartitionInfos(s.Name) {
			n += p.HighWatermark
		}
		return n
	}
	withKills := func(step func(), flags ...string) {
		before := written()
		step()
		s.Await("the first records", func() bool { return written() > before })
		s.Start(flags...)
		s.Start(flags...)
	}

	fill("flushed:")
	s.Start()
	s.AwaitKeys()
	withKills(func() { s.Do("FLUSHALL"); fill("a:"); s.Do("SELECT 1"); fill("b:") })
	s.AwaitKeys()
	withKills(func() { s.Do("SWAPDB 0 1") })
	s.AwaitKeys()

	// The relay misses the deletion, so only the sweep of the new copy can remove these keys.
	s.Kill()
	s.Do("FLUSHDB")
	s.Launch("--start-over")
	if code := s.AwaitExit(); code != 0 {
		t.Fatalf("--start-over has exit code %d", code)
	}
	withKills(func() { s.Launch() })
	s.AwaitKeys()

	rows := map[string]string{}
	for _, line := range b.kcat(t, s.Name, "read_committed", "%p %o %k %s") {
		// kcat's lines are sorted as text, so the offsets decide which record is the last.
		fields := strings.SplitN(line, " ", 4)
		if numbered := fmt.Sprintf("%10s %s", fields[1], fields[3]); numbered > rows[fields[2]] {
			rows[fields[2]] = numbered
		}
	}
	maps.DeleteFunc(rows, func(_, row string) bool { return strings.HasSuffix(row, " NULL") })
	var doc struct{ Value string }
	if len(rows) != 1500 || json.Unmarshal([]byte(rows["0:b:7"][11:]), &doc) != nil || doc.Value != "b:" {
		t.Errorf("kcat gives %d rows, among them %q", len(rows), rows["0:b:7"])
	}
}

// With one database the record key is the plain key. Records of other producers stay, and a flush
// can be larger than a transaction.
func TestUpsertOfOneDatabase(t *testing.T) {
	b, m := start(t), &sinktest.Maker{Emit: sink.Documents, Epoch: 1}
	target := (&sinktest.Destination{URL: b.url("format=upsert&partitions=1")}).Target(t, name, sink.Documents)
	target.OneDB = true
	s, err := kafka.Kind.Open(target)
	check(t, err)
	defer s.Close()
	_, err = s.Claim(t.Context())
	check(t, err)
	client := b.client(t)
	defer client.Close()
	theirs := &kgo.Record{Topic: name, Key: []byte("theirs"), Value: []byte("v")}
	check(t, client.ProduceSync(t.Context(), theirs).FirstErr())

	events := []sink.Event{m.Set(3, "", "v")}
	for i := range 10_500 {
		events = append(events, m.Set(3, fmt.Sprint(i, ":k"), "v"))
	}
	check(t, s.Commit(t.Context(), events, "p1"))
	check(t, s.Commit(t.Context(), []sink.Event{m.Reset(3), m.Set(3, "new", "v"), m.Rejected(3, "large")}, "p2"))

	rows := map[string]*kgo.Record{}
	b.each(t, name, func(r *kgo.Record) { rows[string(r.Key)] = r })
	if r := rows["large"]; header(r, "ce_type") != "kevy.rejected" || header(r, "kevy_reason") == "" {
		t.Errorf("a rejected document has the headers %q", r.Headers)
	}
	maps.DeleteFunc(rows, func(_ string, r *kgo.Record) bool { return r.Value == nil })
	if keys := slices.Sorted(maps.Keys(rows)); !slices.Equal(keys, []string{"new", "theirs"}) {
		t.Errorf("%d keys are left: %.200s", len(keys), fmt.Sprint(keys))
	}
}
