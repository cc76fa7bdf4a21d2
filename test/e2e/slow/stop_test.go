package slow

import (
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func dial(t testing.TB, addr string) wire.Client { return wire.DialT(t, addr).For(t) }

// freeze sends a request, and reads nothing.
func freeze(t *testing.T, addr, request string) net.Conn {
	c, err := net.Dial("tcp", addr)
	must(t, err)
	t.Cleanup(func() { c.Close() })
	_, err = c.Write([]byte(request))
	must(t, err)
	return c
}

func TestStopWaitsForNoClient(t *testing.T) {
	tier.Long(t)
	port, err := proc.FreePort()
	must(t, err)
	flags := []string{
		"--archive-url", "file://" + t.TempDir(), "--archive-interval", "1h", "--archive-restore-on-start",
		"--metrics-port", strconv.Itoa(port),
	}
	s := proc.ForTest(t, flags...)
	c, large := dial(t, s.Addr), strings.Repeat("x", 1<<20)
	c.Do("SET", "large", large)
	for _, request := range []string{
		"SUBSCRIBE news\r\n", "MONITOR\r\n", "SYNC\r\n", strings.Repeat("GET large\r\n", 20),
		strings.Repeat("FEED.FOLLOW @0\r\n", 20), "*2\r\n$3\r\nGET",
	} {
		freeze(t, s.Addr, request)
	}
	freeze(t, "127.0.0.1:"+strconv.Itoa(port), "POST /metrics HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n")
	for range 12 {
		c.Do("PUBLISH", "news", large)
	}
	for range 100 {
		c.Do("INCR", "n")
	}

	if err := s.Stop(); err != nil {
		t.Errorf("%v\n%s", err, s.Log())
	}
	if got := dial(t, proc.ForTest(t, flags...).Addr).Do("GET", "n").Text(); got != "100" {
		t.Errorf("the next server has %q of 100 writes", got)
	}
}

// stopUnderWrites stops a primary while clients count, and returns their last acknowledged number.
func stopUnderWrites(t *testing.T, primary *proc.Server) int64 {
	var last [8]int64
	var writers sync.WaitGroup
	for i := range last {
		c := wire.DialT(t, primary.Addr)
		writers.Go(func() {
			for r, err := c.Must("INCR", "count"); err == nil; r, err = c.Must("INCR", "count") {
				last[i], _ = strconv.ParseInt(string(r.Str), 10, 64)
			}
		})
	}
	c := dial(t, primary.Addr)
	wait.For(t, "writes", func() bool { return len(c.Lines("GET count")) > len("999") })
	must(t, primary.Stop())
	writers.Wait()
	return slices.Max(last[:])
}

// replicaBehind makes a server a replica behind a link, and waits until it follows.
func replicaBehind(t *testing.T, primary, server *proc.Server) (wire.Client, *far.Proxy) {
	link := far.New(t, primary.Addr, far.Link{RTT: 20 * time.Millisecond})
	replica := dial(t, server.Addr)
	replica.Lines("REPLICAOF " + strings.Replace(link.Addr, ":", " ", 1))
	c := dial(t, primary.Addr)
	c.Lines("SET k v")
	wait.For(t, "the replica", func() bool { return c.Lines("WAIT 1 100") == "1" })
	return replica, link
}

func TestStopWaitsForReplicas(t *testing.T) {
	tier.Long(t)
	for _, kind := range []string{"kevy", "redis88"} {
		t.Run(kind, func(t *testing.T) {
			primary := proc.ForTest(t, "--shutdown-timeout", "60")
			var server *proc.Server
			if kind == "kevy" {
				server = proc.ForTest(t)
			} else {
				server = proc.PeerForTest(t, kind)
			}
			replica, _ := replicaBehind(t, primary, server)
			acknowledged := stopUnderWrites(t, primary)
			replica.Lines("REPLICAOF NO ONE")
			if n, _ := strconv.ParseInt(replica.Lines("GET count"), 10, 64); n < acknowledged {
				t.Errorf("the replica has %d of %d writes", n, acknowledged)
			}
		})
	}
}

// redis-cli --replica never acknowledges, and can't take over.
func TestStopIgnoresAListener(t *testing.T) {
	tier.Long(t)
	primary := proc.ForTest(t, "--shutdown-timeout", "3600")
	freeze(t, primary.Addr, "SYNC\r\n")
	c := dial(t, primary.Addr)
	wait.For(t, "the copy", func() bool { return strings.Contains(c.Lines("INFO replication"), "state=online") })
	c.Lines("SET n 7")
	must(t, primary.Stop())
}

func TestStopBesideAFrozenReplica(t *testing.T) {
	tier.Long(t)
	const warning = "a replica lacks the newest writes"
	archive := "file://" + t.TempDir()
	primary := proc.ForTest(t, "--shutdown-timeout", "3600", "--archive-url", archive, "--archive-interval", "1h")
	_, link := replicaBehind(t, primary, proc.ForTest(t))
	link.Freeze()
	c := dial(t, primary.Addr)
	c.Lines("SET n 7")

	// The archive gets the write while the stop waits.
	stopped := make(chan error, 1)
	go func() { stopped <- primary.Stop() }()
	wait.For(t, "the archive", func() bool {
		dir := t.TempDir() + "/data"
		code, _, _ := proc.Run(t, "restore", "--from", archive, "--to", dir)
		return code == 0 && dial(t, proc.StartIn(t, dir).Addr).Lines("GET n") == "7"
	})
	if len(stopped) > 0 {
		t.Error("the stop has not waited")
	}
	link.Thaw()
	must(t, <-stopped)

	for command, timeout := range map[string]string{"SHUTDOWN": "2", "SHUTDOWN NOW": "3600"} {
		primary := proc.ForTest(t, "--shutdown-timeout", timeout)
		_, link := replicaBehind(t, primary, proc.ForTest(t))
		link.Freeze()
		freeze(t, primary.Addr, "SET n 1\r\n"+command+"\r\n")
		wait.For(t, "the stop", func() bool { return strings.Contains(primary.Log(), "stopped cleanly") })
		if strings.Contains(primary.Log(), warning) != (command == "SHUTDOWN") {
			t.Errorf("%s:\n%s", command, primary.Log())
		}
	}
}
