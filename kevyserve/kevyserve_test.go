package kevyserve_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/kevyserve"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, cfg kevy.Config) *kevy.Store {
	t.Helper()
	store, err := kevy.Open(cfg)
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return store
}

func onDisk(t *testing.T) kevy.Config {
	return kevy.DefaultConfig().WithDir(t.TempDir()).WithFeed(0).WithHistory(time.Hour)
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	return l
}

// client is a connection to a served store.
type client struct {
	*wire.Conn
	t      *testing.T
	addr   string
	server *kevyserve.Server
}

func serve(t *testing.T, store *kevy.Store, o kevyserve.Options) *client {
	t.Helper()
	l := listen(t)
	server, err := kevyserve.Start(store, l, o)
	must(t, err)
	c, err := wire.Dial(l.Addr().String())
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return &client{c, t, l.Addr().String(), server}
}

// want runs a command, whose reply must contain a text.
func (c *client) want(text string, args ...string) {
	c.t.Helper()
	r, err := c.Do(args...)
	if err != nil || !strings.Contains(r.String(), text) {
		c.t.Errorf("%q: got %s, %v; want %q", args, &r, err, text)
	}
}

func (c *client) send(args ...string) {
	c.t.Helper()
	c.Queue(wire.Bytes(args...))
	must(c.t, c.Flush())
}

func wantValue(t *testing.T, store *kevy.Store, key, want string) {
	t.Helper()
	if got, _, err := store.Get(key); string(got) != want || err != nil {
		t.Errorf("%s is %q, %v; want %q", key, got, err, want)
	}
}

func TestClientsAndProgramShareKeys(t *testing.T) {
	store := open(t, onDisk(t).WithShards(2))
	c := serve(t, store, kevyserve.Options{Password: "two words"})
	must(t, store.DB(1).Set("a", []byte("program")))
	c.want("NOAUTH", "GET", "a")
	c.want("WRONGPASS", "AUTH", "two")
	c.want("OK", "AUTH", "two words")
	c.want("OK", "SET", "b", "client")
	wantValue(t, store, "b", "client")
	c.want("OK", "SELECT", "1")
	c.want("program", "GET", "a")

	// A write of the program wakes a blocked client, and invalidates its cache.
	c.send("BLPOP", "jobs", "0")
	_, err := store.DB(1).Do("RPUSH", "jobs", "tea")
	must(t, err)
	if r, err := c.Read(); err != nil || !strings.Contains(r.String(), "tea") {
		t.Errorf("BLPOP: %s, %v", &r, err)
	}
	c.want("proto", "HELLO", "3")
	c.want("OK", "CLIENT", "TRACKING", "on")
	c.want("program", "GET", "a")
	must(t, store.DB(1).Set("a", []byte("new")))
	if r, err := c.Read(); err != nil || !strings.Contains(r.String(), "invalidate") {
		t.Errorf("no invalidation: %s, %v", &r, err)
	}
}

func TestProgramStaysInCharge(t *testing.T) {
	store := open(t, onDisk(t).WithMaxMemory(4<<20))
	c := serve(t, store, kevyserve.Options{})
	for _, line := range []string{
		"CONFIG SET history-keep-time 0", "SHUTDOWN", "REPLICAOF 127.0.0.1 1", "FAILOVER", "CLIENT PAUSE 1000",
		"ACL SETUSER default +@all",
	} {
		c.want("NOPERM", strings.Fields(line)...)
	}
	c.want("1h", "CONFIG", "GET", "history-keep-time")

	// MaxMemory counts the keys, whatever else the program has in its heap.
	large := strings.Repeat("x", 3<<20)
	c.want("OK", "SET", "a", large)
	c.want("OK", "SET", "b", large)
	c.want("OOM", "SET", "c", "x")
	if err := store.Set("c", nil); !errors.Is(err, kevy.ErrOutOfMemory) {
		t.Errorf("the program's write: %v", err)
	}
}

func TestOldValuesStayOn(t *testing.T) {
	store := open(t, onDisk(t).WithOldValues("session:"))
	must(t, store.Set("session:1", []byte("the former value")))
	c := serve(t, store, kevyserve.Options{})
	now, err := c.Must("FEED.FOLLOW", "$")
	must(t, err)
	c.want("1", "DEL", "session:1")
	c.want("the former value", "FEED.FOLLOW", now.Elems[0].Text(), "WITHOLD")
}

func TestReadOnly(t *testing.T) {
	store := open(t, onDisk(t))
	c := serve(t, store, kevyserve.Options{ReadOnly: true})
	must(t, store.Set("k", []byte("old")))
	must(t, store.Set("k", []byte("v")))
	for _, line := range []string{
		"SET k x", "FLUSHALL", "EVAL redis.call('DEL','k') 0", "FUNCTION FLUSH", "PAST.UNDO COMMAND SET",
		"PAST.RESTORE latest KEY k", "BLPOP k 1", "MIGRATE 127.0.0.1 1 k 0 1",
	} {
		c.want("READONLY", strings.Fields(line)...)
	}
	c.want("NOPERM", "PAST.FORGET", "BEFORE", "latest")
	c.want("conflicts", "PAST.UNDO", "COMMAND", "SET", "DRYRUN")
	c.want("old", "PAST.LOG", "k")
	wantValue(t, store, "k", "v")
}

func TestReplicaOfServedStore(t *testing.T) {
	store := open(t, onDisk(t))
	must(t, store.Set("before", []byte("1")))
	c := serve(t, store, kevyserve.Options{Password: "secret", ReadOnly: true})
	replica := open(t, onDisk(t).WithReplicaOf(c.addr).WithReplicaLogin("", "secret"))
	must(t, store.Set("after", []byte("2")))
	wait.For(t, "the replica has the last write", func() bool {
		_, ok, _ := replica.Get("after")
		return ok
	})
	wantValue(t, replica, "before", "1")

	_, err := kevyserve.Start(replica, listen(t), kevyserve.Options{})
	if err == nil || !strings.Contains(err.Error(), "connect to its primary") {
		t.Errorf("serving the replica: %v", err)
	}
}

func TestStoreInMemoryRefusesReplicas(t *testing.T) {
	c := serve(t, open(t, kevy.DefaultConfig().WithFeed(0)), kevyserve.Options{})
	replica := open(t, onDisk(t).WithShards(1).WithReplicaOf(c.addr))
	wait.For(t, "the replica is refused", func() bool { return strings.Contains(replica.Replica().Err, "NOPERM") })
}

func TestConsoleAndUnixSocket(t *testing.T) {
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	must(t, err)
	console := listen(t)
	_, err = kevyserve.Start(open(t, onDisk(t)), l, kevyserve.Options{Console: console})
	must(t, err)

	nc, err := net.Dial("unix", l.Addr().String())
	must(t, err)
	defer nc.Close()
	_, err = io.WriteString(nc, "PING\r\nQUIT\r\n")
	must(t, err)
	if got, _ := io.ReadAll(nc); string(got) != "+PONG\r\n+OK\r\n" {
		t.Errorf("on the socket: %q", got)
	}

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+console.Addr().String(), nil)
	must(t, err)
	page, err := http.DefaultClient.Do(request)
	must(t, err)
	defer page.Body.Close()
	if text, _ := io.ReadAll(page.Body); page.StatusCode != http.StatusOK || !strings.Contains(string(text), "kevy") {
		t.Errorf("the console: %s: %.100s", page.Status, text)
	}
}

// Servers come and go while the program writes. The last one ends with the store.
func TestStartAndClose(t *testing.T) {
	store := open(t, onDisk(t))
	var writer sync.WaitGroup
	writer.Go(func() {
		for store.Set("program", nil) == nil {
			time.Sleep(100 * time.Microsecond)
		}
	})

	var c *client
	for i := range 3 {
		if c != nil {
			must(t, c.server.Close())
		}
		c = serve(t, store, kevyserve.Options{})
		c.want("OK", "CLIENT", "TRACKING", "on", "BCAST")
		c.want(strconv.Itoa(i+1), "INCR", "servers")
	}
	_, err := kevyserve.Start(store, listen(t), kevyserve.Options{})
	if err == nil || !strings.Contains(err.Error(), "served already") {
		t.Errorf("a second server: %v", err)
	}

	c.send("BLPOP", "never", "0")
	must(t, store.Close())
	writer.Wait()
	if r, err := c.Read(); err == nil {
		t.Errorf("after the store's end: %s", &r)
	}
	if _, err := kevyserve.Start(store, listen(t), kevyserve.Options{}); !errors.Is(err, kevy.ErrClosed) {
		t.Errorf("serving a closed store: %v", err)
	}
}
