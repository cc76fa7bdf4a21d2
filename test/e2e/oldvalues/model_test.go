package oldvalues

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/twin"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

const maxSize = 60_000

var seed = flag.Uint64("oldvalues.seed", 1, "seed of TestModel's random commands")

// TestModel: each event's old value is what its key had before. That holds on a replica, after a
// restart, in a compressed log and after a failover.
func TestModel(t *testing.T) {
	tier.Long(t)
	flags := []string{
		"--shards", "2", "--feed-old-values", "k:", "--feed-old-values-max-size", strconv.Itoa(maxSize),
		"--log-segment-size", "256kb",
	}
	a := start(t, t.TempDir(), flags...)
	b := start(t, t.TempDir(), append(flags, "--replicaof", strings.Replace(a.Addr, ":", " ", 1))...)
	b.awaitCopy(a)
	position, w := a.now(), workload{rand.New(rand.NewPCG(*seed, 2))}
	read := func(n *node) []feedclient.Event { return n.events(position, "ALLDBS", "SHORTMETA", "COUNT", "1000") }
	w.write(a, 3000)
	rarities(a)
	w.accidents(a)

	// Without keys nothing expires, so the log stands still.
	a.Lines("FLUSHDB", "SELECT 2", "FLUSHDB")
	b.awaitCopy(a)
	want := inLogOrder(read(a))
	if !reflect.DeepEqual(inLogOrder(read(b)), want) {
		t.Error("the replica has other events")
	}

	a.KillAndCheck(t)
	a = start(t, a.Dir, append(flags, "--log-seal-after", "0")...)
	wait.For(t, "the log is compressed", func() bool {
		sealed, _ := filepath.Glob(filepath.Join(a.Dir, "shard-*", "*.sealed"))
		return len(sealed) > 0
	})
	if !reflect.DeepEqual(inLogOrder(read(a)), want) {
		t.Error("the restarted server has other events")
	}

	b.Lines("REPLICAOF NO ONE")
	w.write(b, 1000)
	checkEvents(t, read(b))
}

// inLogOrder sorts events, whose order over several shards is not fixed.
func inLogOrder(events []feedclient.Event) []feedclient.Event {
	slices.SortStableFunc(events, func(a, b feedclient.Event) int { return cmp.Compare(a.Shard, b.Shard) })
	return events
}

// checkEvents runs the events on a store whose clock stands still. It compares each old value with
// what ordinary commands read there before the event.
func checkEvents(t *testing.T, events []feedclient.Event) {
	cfg := kevy.DefaultConfig()
	cfg.Now = func() int64 { return 1 }
	store, err := kevy.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	met := map[string]bool{}
	for _, e := range events {
		m, argv := model{t, store.DB(max(e.DB, 0)).Commands}, textsOf(e.Argv)
		if e.Reason == feed.ReasonGap {
			t.Fatal("the feed has a gap")
		}
		want := "not recorded"
		if strings.HasPrefix(string(e.Key), "k:") {
			before := m.read(string(e.Key))
			want = before.replacedBy(argv).String()
			met[argv[0]], met[e.Cause], met[e.Cause+" "+argv[0]] = true, true, true
			met[strings.Fields(want)[0]] = true
		}
		if got := show(e.Old); got != want {
			t.Fatalf("%.200q by %s %s:\n got %.500s\nwant %.500s", argv, e.Cause, e.Command, got, want)
		}
		twin.Must(m.t, m.db, argv...)
	}

	for _, name := range append(strings.Fields(`client script expired evicted restore omitted none string hash list set
		zset stream SET APPEND SETRANGE SETBIT BITFIELD PFADD PEXPIREAT PERSIST HSET HDEL HPEXPIREAT HPERSIST LPUSH RPUSH
		LPOP RPOP LSET LINSERT LREM LTRIM SADD SREM ZADD ZREM XADD XDEL XTRIM XGROUP XCLAIM`), "expired HDEL") {
		if !met[name] {
			t.Errorf("none of %d events has %s", len(events), name)
		}
	}
}

// value is a key, or the parts of it that a change replaces.
type value struct {
	kind    string
	expires int64
	parts   []part
}

// part is a string, or an element, member, field or entry.
type part struct {
	texts   []string // the first one is its name
	expires int64
}

// String returns a text that is equal for equal values.
func (v value) String() string {
	size, lines := 0, make([]string, len(v.parts))
	for i, p := range v.parts {
		lines[i] = fmt.Sprintf("%q %d", p.texts, p.expires)
		for _, text := range p.texts {
			size += max(len(text), 1)
		}
	}
	if size > maxSize {
		return fmt.Sprint("omitted ", size)
	}
	if v.kind == "hash" || v.kind == "set" || v.kind == "zset" || v.kind == "stream" {
		slices.Sort(lines)
	}
	return fmt.Sprint(v.kind, " ", v.expires, " ", lines)
}

// show returns value.String for the old value of an event.
func show(old *oldvalue.Value) string {
	if old == nil {
		return "not recorded"
	}
	if old.Omitted > 0 {
		return fmt.Sprint("omitted ", old.Omitted)
	}
	v := value{kind: old.Type.String(), expires: old.Expires}
	v.setParts(textsOf(old.Elements))
	for _, f := range old.FieldExpires {
		v.parts[slices.IndexFunc(v.parts, func(p part) bool { return p.texts[0] == string(f.Name) })].expires = f.MS
	}
	for _, e := range old.Entries {
		v.parts = append(v.parts, part{texts: append([]string{string(e.ID)}, textsOf(e.Fields)...)})
	}
	return v.String()
}

func (v *value) setParts(texts []string) {
	for chunk := range slices.Chunk(texts, max(1, map[string]int{"hash": 2, "zset": 2}[v.kind])) {
		v.parts = append(v.parts, part{texts: chunk})
	}
}

// replacedBy returns what a command of the feed replaces or removes in the key v.
func (v value) replacedBy(argv []string) value {
	number := func(text string) int {
		n, _ := strconv.Atoi(text)
		return n
	}
	index := func(text string) int { return number(text) + len(v.parts)*strings.Count(text, "-") }
	names := func(from, step int) func(int, string) bool {
		named := map[string]bool{}
		for i := from; i < len(argv); i += step {
			named[argv[i]] = true
		}
		return func(_ int, name string) bool { return named[name] }
	}

	goes, last := func(int, string) bool { return false }, argv[len(argv)-1]
	switch verb := argv[0]; {
	case verb == "SET", verb == "DEL", v.kind == "string", verb == "XTRIM" && argv[2] == "MAXLEN":
		return v
	case verb == "HDEL", verb == "SREM", verb == "ZREM", verb == "XDEL":
		goes = names(2, 1)
	case verb == "HSET":
		goes = names(2, 2)
	case verb == "ZADD":
		goes = names(3, 2)
	case verb == "HPEXPIREAT", verb == "HPERSIST":
		goes = names(slices.Index(argv, "FIELDS")+2, 1)
	case verb == "XTRIM":
		goes = func(_ int, id string) bool { return idNumber(id) < idNumber(last) }
	case verb == "LPOP":
		goes = func(i int, _ string) bool { return i < max(number(last), 1) }
	case verb == "RPOP":
		goes = func(i int, _ string) bool { return i >= len(v.parts)-max(number(last), 1) }
	case verb == "LSET":
		goes = func(i int, _ string) bool { return i == index(argv[2]) }
	case verb == "LTRIM":
		goes = func(i int, _ string) bool { return i < index(argv[2]) || i > index(argv[3]) }
	case verb == "LREM":
		most, found := max(number(argv[2]), -number(argv[2])), 0
		goes = func(_ int, element string) bool {
			if element == last {
				found++
			}
			return element == last && (most == 0 || found <= most)
		}
	}

	replaced := value{kind: v.kind, expires: v.expires}
	for i, p := range v.parts {
		if goes(i, p.texts[0]) {
			replaced.parts = append(replaced.parts, p)
		}
	}
	return replaced
}

// idNumber returns a number that orders the small IDs of the workload.
func idNumber(id string) int {
	var ms, seq int
	_, _ = fmt.Sscanf(id, "%d-%d", &ms, &seq)
	return ms<<20 + seq
}

// model is a database of the store that the events run on.
type model struct {
	t  *testing.T
	db kevy.Commands
}

// readers has for each type the command that reads a whole key, without the key.
var readers = map[string][]string{
	"string": {"GET"}, "hash": {"HGETALL"}, "list": {"LRANGE", "0", "-1"}, "set": {"SMEMBERS"},
	"zset": {"ZRANGE", "0", "-1", "WITHSCORES"}, "stream": {"XRANGE", "-", "+"},
}

// read returns a whole key.
func (m model) read(key string) value {
	v := value{kind: twin.Must(m.t, m.db, "TYPE", key).(string)}
	v.expires = max(twin.Must(m.t, m.db, "PEXPIRETIME", key).(int64), 0)
	if v.kind == "none" {
		return v
	}
	reply := twin.Must(m.t, m.db, slices.Insert(slices.Clone(readers[v.kind]), 1, key)...)
	if v.kind == "stream" {
		for _, entry := range reply.([]any) {
			v.parts = append(v.parts, part{texts: flatten(entry)})
		}
		return v
	}

	v.setParts(flatten(reply))
	for i := 0; v.kind == "hash" && i < len(v.parts); i++ {
		ms := twin.Must(m.t, m.db, "HPEXPIRETIME", key, "FIELDS", "1", v.parts[i].texts[0]).([]any)[0].(int64)
		v.parts[i].expires = max(ms, 0)
	}
	return v
}

// flatten returns all strings of a reply.
func flatten(reply any) (texts []string) {
	if text, ok := reply.(string); ok {
		return []string{text}
	}
	for _, element := range reply.([]any) {
		texts = append(texts, flatten(element)...)
	}
	return texts
}

func textsOf(list [][]byte) (texts []string) {
	for _, text := range list {
		texts = append(texts, string(text))
	}
	return texts
}
