package clusters

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/slotclient"
	"github.com/kevydb/kevy/internal/migrate/clustercopy"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/kevytest"
)

// importSide returns the side of an import that has a node at addr.
func importSide(addr, password string) clustercopy.Side {
	return clustercopy.Side{Addr: addr, Connect: func(ctx context.Context, addr string) (*client.Conn, error) {
		c, err := client.Dial(ctx, addr)
		if err == nil {
			err = c.Login(time.Minute, "", password)
		}
		return c, err
	}}
}

// importClient runs commands on the owners of their keys.
type importClient struct {
	*slotclient.Client
	t *testing.T
}

func newImportClient(t *testing.T, s clustercopy.Side) importClient {
	c := slotclient.New(s.Addr, s.Connect)
	t.Cleanup(c.Close)
	wait.For(t, "a layout", func() bool { _, err := c.Survey(t.Context()); return err == nil })
	return importClient{c, t}
}

// try runs a line whose second word is the key.
func (c importClient) try(db int, line string) (string, error) {
	var args [][]byte
	for word := range strings.FieldsSeq(line) {
		args = append(args, []byte(word))
	}
	jobs := []slotclient.Job{{Key: args[1], Commands: [][][]byte{args}}}
	if err := c.Run(context.Background(), db, jobs); err != nil {
		return "", err
	}
	return fmt.Sprint(jobs[0].Replies[0]), jobs[0].Err()
}

// route sends each line to the owner of its key, and returns the last reply.
func (c importClient) route(db int, lines ...string) (last string) {
	c.t.Helper()
	for _, line := range lines {
		var err error
		if last, err = c.try(db, line); err != nil {
			c.t.Fatal(err)
		}
	}
	return last
}

func (c importClient) want(db int, line, reply string) {
	c.t.Helper()
	if got := c.route(db, line); got != reply {
		c.t.Fatalf("%s: got %q, want %q", line, got, reply)
	}
}

// everyType writes a key of each type, some with a TTL.
var everyType = []string{
	"SET string v PX 3600000", "RPUSH list a b c", "SADD set 1 2 x", "ZADD zset 1.5 a -0 b", "HSET hash f 1 g 2",
	"HPEXPIRE hash 3600000 FIELDS 1 f", "XADD stream 1-1 f v", "XADD stream 2-1 f w",
}

// keepWriting changes keys of many slots until stop is called.
func keepWriting(t *testing.T, s clustercopy.Side) (stop func()) {
	c := newImportClient(t, s)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		forms := []string{
			"INCR n:%d", "RPUSH l:%d x", "DEL n:%d", "SADD {b}s:%d 1", "INCR {f}:%d", "LPOP l:%d", "INCR {b}:%d",
		}
		for i := 0; ctx.Err() == nil; i++ {
			_, _ = c.try(0, fmt.Sprintf(forms[i%len(forms)], i%50)) // a failover may refuse a write
			time.Sleep(time.Millisecond)
		}
	})
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	return stop
}

// following is an import that follows its source.
type following struct {
	*clustercopy.Copy
	t      *testing.T
	cancel func()
	done   chan struct{}
	result *clustercopy.Result
	err    error
}

func followImport(t *testing.T, source, target clustercopy.Side) *following {
	ctx, cancel := context.WithCancel(t.Context())
	f := &following{t: t, cancel: cancel, done: make(chan struct{}), Copy: &clustercopy.Copy{
		Source: source, Target: target, Follow: true,
	}}
	go func() { f.result, f.err = f.Run(ctx); close(f.done) }()
	f.catchUp()
	return f
}

// catchUp waits until the import says that it has all writes up to now.
func (f *following) catchUp() {
	f.t.Helper()
	now := time.Now()
	defer func() {
		if f.t.Failed() {
			f.t.Logf("%+v", f.Status())
		}
	}()
	wait.For(f.t, "the import", func() bool {
		select {
		case <-f.done:
			f.t.Fatalf("the import has ended: %v", f.err)
		default:
		}
		return f.Status().Complete.After(now)
	})
}

// finish interrupts the import, and compares the two sides.
func (f *following) finish() {
	f.t.Helper()
	f.cancel()
	if <-f.done; f.err != nil {
		f.t.Fatal(f.err)
	}
	c, err := clustercopy.Compare(f.t.Context(), &f.Options)
	if err != nil || !c.Equal || c.Keys == 0 || c.Keys != f.result.Keys {
		f.t.Fatalf("comparison %+v, %v after the import %+v", c, err, f.result)
	}
}

const importLibrary = "#!lua name=lib\nredis.register_function('one', function() return 1 end)"

// TestImportFollowsACluster changes the source in each way that its streams do not show key by key.
// The tag {b} has the slot 3300, {f} has 3168, and {a} has 15495.
//
// size: one story, so that each cluster is started only once
func TestImportFollowsACluster(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	for _, peer := range []string{"redis88", "valkey91"} {
		t.Run(peer, func(t *testing.T) {
			t.Parallel()
			flags, db := []string(nil), 0
			if peer == "valkey91" {
				flags, db = []string{"--cluster-databases", "4"}, 3
			}
			a, b, spare := startPeerCluster(t, peer, flags...)
			source, target := importSide(spare.Addr, peerPassword), importSide(kevytest.Start(t).Addr, "")
			from, to := newImportClient(t, source), newImportClient(t, target)
			from.route(0, everyType...)
			a.ask("XGROUP", "CREATE", "{b}jobs", "g", "0", "MKSTREAM")
			a.ask("XADD", "{b}jobs", "*", "f", "v")
			a.ask("XREADGROUP", "GROUP", "g", "c", "STREAMS", "{b}jobs", ">")
			from.route(0, "SET {b}moved 1", "SET {b}stays 1", "SET {a}flushed 1")
			from.route(db, "SET {f}cold 1")
			stop := keepWriting(t, source)
			f := followImport(t, source, target)
			to.want(0, "LRANGE list 0 -1", "[a b c]")

			// A migration key by key, which stays open for a while.
			b.ask("CLUSTER", "SETSLOT", "3300", "IMPORTING", a.id)
			a.ask("CLUSTER", "SETSLOT", "3300", "MIGRATING", b.id)
			migrate := []string{"MIGRATE", "127.0.0.1", strconv.Itoa(b.Port), "", "0", "60000", "AUTH", peerPassword, "KEYS"}
			a.ask(append(migrate, "{b}moved")...)
			from.route(0, "INCR {b}moved")
			f.catchUp()
			to.want(0, "MGET {b}moved {b}stays", "[2 1]")
			rest, _ := from.On(t.Context(), a.Addr, 0, "CLUSTER", "GETKEYSINSLOT", "3300", "1000")
			for _, key := range rest.([]any) {
				migrate = append(migrate, key.(string))
			}
			a.ask(migrate...)
			b.ask("CLUSTER", "SETSLOT", "3300", "NODE", b.id)
			a.ask("CLUSTER", "SETSLOT", "3300", "NODE", b.id)

			// A flush of one primary, and a library in one primary.
			b.ask("FLUSHALL")
			a.ask("FUNCTION", "LOAD", importLibrary)
			f.catchUp()
			to.want(0, "EXISTS {a}flushed {b}moved", "0")
			to.want(0, "FCALL one 0", "1")

			// An atomic migration, whose source deletes the keys without naming them.
			if peer == "valkey91" {
				a.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "3299", "NODE", b.id)
			} else {
				b.ask("CLUSTER", "MIGRATION", "IMPORT", "0", "3299")
			}
			a.owns("3301-8191")
			f.catchUp()
			to.want(db, "GET {f}cold", "1")

			// A link that can be continued, and a failover that loses a write which was already copied.
			a.ask("CLIENT", "KILL", "TYPE", "replica")
			spare.ask("CONFIG", "SET", "masterauth", "wrong")
			spare.ask("CLIENT", "KILL", "TYPE", "master")
			from.route(0, "SET {a}lost 1")
			f.catchUp()
			to.want(0, "GET {a}lost", "1")
			spare.await("connected 0-3300 8192-16383", "CLUSTER", "NODES")
			spare.ask("CLUSTER", "FAILOVER", "TAKEOVER")
			b.await("role:slave", "INFO", "replication")
			f.catchUp()
			to.want(0, "EXISTS {a}lost", "0")

			// What is written just before the interrupt is copied too.
			stop()
			from.route(0, everyType[:6]...)
			from.route(db, "SET last 1")
			f.finish()
			to.want(db, "GET last", "1")
		})
	}
}

// TestImportBetweenServers copies one kevy into another, and lets the comparison find each kind of
// difference.
func TestImportBetweenServers(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	source, target := importSide(kevytest.Start(t).Addr, ""), importSide(kevytest.Start(t).Addr, "")
	o := clustercopy.Options{Source: source, Target: target}
	from, to := newImportClient(t, source), newImportClient(t, target)
	from.route(0, everyType...)
	f := followImport(t, source, target)
	from.route(0, "COPY list copied DB 2", "SET moved 1", "MOVE moved 3", "SET swapped 1")
	f.catchUp()
	to.want(2, "LLEN copied", "3")
	to.want(3, "GET moved", "1")
	from.route(0, "SWAPDB 2 4")
	f.finish()

	for want, c := range map[string]*clustercopy.Copy{
		"keys already":                   {Options: o},
		"both the source and the target": {Options: clustercopy.Options{Source: source, Target: source}, Overwrite: true},
	} {
		if _, err := c.Run(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}

	to.route(0, "PERSIST string", "LSET list 0 z", "DEL set", "ZADD zset 2 a", "HPERSIST hash FIELDS 1 f",
		"XDEL stream 1-1")
	to.route(5, "SET extra 1")
	c, err := clustercopy.Compare(t.Context(), &o)
	want := `key "hash" has another value
key "list" has another value
key "set" is missing in the target
key "stream" has another value
key "string" has another TTL
key "zset" has another value
key "extra" of database 5 is only in the target`
	if err != nil || c.Equal || strings.Join(c.Differences, "\n") != want {
		t.Fatalf("got %+v, %v", c, err)
	}

	if _, err := (&clustercopy.Copy{Options: o, Overwrite: true}).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if c, err := clustercopy.Compare(t.Context(), &o); err != nil || !c.Equal {
		t.Fatalf("after --overwrite: %+v, %v", c, err)
	}
}
