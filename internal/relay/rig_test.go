package relay

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/kevytest"
	"github.com/kevydb/kevy/log"
)

// text is a value of the schema's type "bytes".
type text string

func (t *text) UnmarshalJSON(b []byte) error {
	var binary struct{ Base64 string }
	if json.Unmarshal(b, (*string)(t)) == nil {
		return nil
	}
	err := json.Unmarshal(b, &binary)
	raw, _ := base64.StdEncoding.DecodeString(binary.Base64)
	*t = text(raw)
	return err
}

// event is the JSON of an event.
type event struct {
	ID, Op, Reason, Type string
	Slots                string
	DB                   *int
	Key                  text
	Cmd                  []text
	Value                json.RawMessage
	Expires              int64
	Epoch                int64
	Copy                 bool
	Lost                 []struct{ Shard, Generation, From, To int64 }

	json string
}

func (e *event) command() (argv []string) {
	for _, a := range e.Cmd {
		argv = append(argv, string(a))
	}
	return argv
}

// String returns what most tests compare.
func (e *event) String() string {
	db := "*"
	if e.DB != nil {
		db = fmt.Sprint(*e.DB)
	}
	what := strings.Join(e.command(), " ")
	if e.Op == "reset" {
		what = e.Reason
	} else if what == "" {
		what = string(e.Key) + " " + string(e.Value)
	}
	return strings.TrimSpace(e.Op + " " + db + " " + what)
}

// schema has the fields of each op, from the published JSON schema.
var schema = sync.OnceValue(func() map[string]fieldSet {
	var s struct{ OneOf []fieldSet }
	raw, err := os.ReadFile("../../docs/relay-event.schema.json")
	if err = errors.Join(err, json.Unmarshal(raw, &s)); err != nil {
		panic(err)
	}
	ops := map[string]fieldSet{}
	for _, f := range s.OneOf {
		ops[string(f.Properties["op"].Const)] = f
	}
	return ops
})

type fieldSet struct {
	Required   []string
	Properties map[string]struct{ Const json.RawMessage }
}

// decode parses the JSON of an event, and compares it with the schema and the event's other fields.
func decode(t *testing.T, from *sink.Event) event {
	e := event{json: string(from.JSON)}
	var fields map[string]json.RawMessage
	if err := errors.Join(json.Unmarshal(from.JSON, &e), json.Unmarshal(from.JSON, &fields)); err != nil {
		t.Errorf("%s: %v", from.JSON, err)
	}
	want := schema()[string(fields["op"])]
	for name := range fields {
		if _, ok := want.Properties[name]; !ok {
			t.Errorf("%s: the schema lacks %q", from.JSON, name)
		}
	}
	if slices.ContainsFunc(want.Required, func(name string) bool { return fields[name] == nil }) {
		t.Errorf("%s: the schema requires %q", from.JSON, want.Required)
	}
	if e.ID != string(from.ID) || e.Op != string(from.Op) || string(e.Key) != string(from.Key) ||
		(e.DB == nil) != (from.DB == sink.NoDB) || e.Op == "put" && string(e.Value) != string(from.Document.Value) {
		t.Errorf("%s: the fields are %+v", from.JSON, from)
	}
	return e
}

// memory is a sink in memory.
type memory struct {
	t *testing.T

	mu       sync.Mutex
	events   []event
	position string
	claims   int
	// onCommit, if set, makes the commit, by calling store or not.
	onCommit func(events []sink.Event, store func()) error
}

func (m *memory) Close() error { return nil }

func (m *memory) Check(context.Context) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.position, nil
}

func (m *memory) Claim(context.Context) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.claims++
	return m.position, nil
}

func (m *memory) Commit(_ context.Context, events []sink.Event, position string) error {
	if strings.ContainsFunc(position, func(r rune) bool { return r < ' ' || r > '~' }) {
		m.t.Errorf("the position %q is not printable ASCII", position)
	}
	store := func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		for i := range events {
			m.events = append(m.events, decode(m.t, &events[i]))
		}
		m.position = position
	}
	if m.onCommit != nil {
		return m.onCommit(events, store)
	}
	store()
	return nil
}

func (m *memory) all() []event {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.events)
}

// rig is a server, a relay and its sink.
type rig struct {
	t      *testing.T
	server *kevytest.Server
	conn   *wire.Conn
	addr   atomic.Pointer[string] // to which the relay connects
	cfg    Config
	sink   *memory
	seen   int // events that expect has compared

	relay  *Relay
	cancel context.CancelFunc
	ended  chan error
}

// newRig starts a server with three shards. The relay does not run yet.
func newRig(t *testing.T, emit sink.Emit, flags ...string) *rig {
	t.Helper()
	t.Parallel()
	g := &rig{t: t, sink: &memory{t: t}}
	g.use(kevytest.Start(t, append([]string{"--shards", "3"}, flags...)...))
	g.cfg = Config{
		Emit: emit, DB: AllDBs, OnGap: GapStop, MaxValue: DefaultMaxValue, Log: slog.New(slog.DiscardHandler),
		Dial: func(ctx context.Context) (*client.Conn, error) { return client.Dial(ctx, *g.addr.Load()) },
	}
	return g
}

func dial(t *testing.T, s *kevytest.Server) *wire.Conn {
	t.Helper()
	c, err := wire.Dial(s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// use makes a server that of the test, and of the relay's next connection.
func (g *rig) use(s *kevytest.Server) {
	g.server, g.conn = s, dial(g.t, s)
	g.addr.Store(&s.Addr)
}

// do runs commands, each given as one string, and returns the last reply.
func (g *rig) do(commands ...string) (reply wire.Reply) {
	g.t.Helper()
	for _, c := range commands {
		reply = g.must(strings.Fields(c)...)
	}
	return reply
}

func (g *rig) must(args ...string) wire.Reply {
	g.t.Helper()
	reply, err := g.conn.Must(args...)
	if err != nil {
		g.t.Errorf("%.100q: %v", args, err)
	}
	return reply
}

// launch starts a relay.
func (g *rig) launch() {
	ctx, cancel := context.WithCancel(g.t.Context())
	relay, ended := New(g.cfg, g.sink), make(chan error, 1)
	relay.heartbeat = 6 * time.Millisecond
	g.relay, g.cancel, g.ended = relay, cancel, ended
	go func() { ended <- relay.Run(ctx); close(ended) }()
	g.t.Cleanup(func() { cancel(); <-ended })
}

// start starts a relay, and waits until the sink has everything.
func (g *rig) start() {
	g.t.Helper()
	g.launch()
	g.await()
}

func (g *rig) stop() {
	g.t.Helper()
	g.cancel()
	if err := <-g.ended; err != nil {
		g.t.Fatal(err)
	}
}

// until waits for a condition while the relay runs.
func (g *rig) until(what string, holds func() bool) {
	g.t.Helper()
	wait.NoError(g.t, what, func() error {
		if holds() {
			return nil
		}
		if len(g.ended) > 0 {
			g.t.Fatalf("waiting until %s: the relay has ended: %v", what, <-g.ended)
		}
		return fmt.Errorf("%+v", g.relay.Status())
	})
}

// tails returns the cursors of a server's next changes, or nil if the server does not tell.
func tails(c *wire.Conn) []log.Cursor {
	r, err := c.Must("FEED.FOLLOW", "$")
	if err != nil {
		return nil
	}
	return feed.Cursors(r.Elems[0].Str)
}

// await waits until the running relay has committed everything.
func (g *rig) await() {
	g.t.Helper()
	g.until("the sink has everything", func() bool {
		tails := tails(g.conn)
		position, _ := g.sink.Check(g.t.Context())
		s, _ := parseState(position)
		return g.relay.Status().Commits > 0 && slices.Equal(s.cursors(), tails) && s.Copy == nil && s.Read == "" &&
			s.Marks == nil
	})
}

// fails waits for the relay to end, and checks its error.
func (g *rig) fails(class error, words ...string) {
	g.t.Helper()
	select {
	case err := <-g.ended:
		lacks := func(word string) bool { return !strings.Contains(fmt.Sprint(err), word) }
		if err == nil || class != nil && !errors.Is(err, class) || slices.ContainsFunc(words, lacks) {
			g.t.Fatalf("the relay has ended with %v, want %v and %q", err, class, words)
		}
	case <-time.After(time.Minute):
		g.t.Fatalf("the relay has not ended: %+v", g.relay.Status())
	}
}

// news waits for the relay, and returns the events since the last call.
func (g *rig) news() []event {
	g.t.Helper()
	g.await()
	all := g.sink.all()
	defer func() { g.seen = len(all) }()
	return all[g.seen:]
}

// expect compares the new events. Those between two resets may have any order.
func (g *rig) expect(want ...string) {
	g.t.Helper()
	var got []string
	for _, e := range g.news() {
		got = append(got, e.String())
	}
	for _, list := range [][]string{got, want} {
		from := 0
		for i, e := range append(slices.Clone(list), "") {
			if op, _, _ := strings.Cut(e, " "); !sink.Op(op).HasKey() {
				slices.Sort(list[from:i])
				from = i + 1
			}
		}
	}
	if !slices.Equal(got, want) {
		g.t.Fatalf("got  %q\nwant %q", got, want)
	}
}

// table returns the documents that a table would hold after the events.
func (g *rig) table() map[dbKey]event {
	rows := map[dbKey]event{}
	for _, e := range g.sink.all() {
		switch e.Op {
		case "put":
			rows[dbKey{*e.DB, string(e.Key)}] = e
		case "delete", "rejected":
			delete(rows, dbKey{*e.DB, string(e.Key)})
		case "reset":
			maps.DeleteFunc(rows, func(k dbKey, _ event) bool { return e.DB == nil || k.db == *e.DB })
		case "sweep":
			maps.DeleteFunc(rows, func(_ dbKey, row event) bool { return row.Epoch != e.Epoch })
		}
	}
	return rows
}

// expectTable compares the table with rows such as `0 key "value"`.
func (g *rig) expectTable(want ...string) {
	g.t.Helper()
	g.await()
	var got []string
	for _, e := range g.table() {
		got = append(got, strings.TrimPrefix(e.String(), "put "))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		g.t.Fatalf("got  %q\nwant %q", got, want)
	}
}

// replica starts a replica of the server, and returns a function that promotes it and makes it the
// rig's server. The replica has what the server has now, and nothing later.
func (g *rig) replica() (failOver func()) {
	g.t.Helper()
	primary := g.server
	replica := kevytest.Start(g.t, "--shards", "3")
	c := dial(g.t, replica)
	host, port, _ := strings.Cut(primary.Addr, ":")
	if _, err := c.Must("REPLICAOF", host, port); err != nil {
		g.t.Fatal(err)
	}
	g.until("the replica has everything", func() bool { return slices.Equal(tails(c), tails(g.conn)) })
	if _, err := c.Must("REPLICAOF", "NO", "ONE"); err != nil {
		g.t.Fatal(err)
	}
	return func() {
		g.use(replica)
		primary.Stop()
	}
}
