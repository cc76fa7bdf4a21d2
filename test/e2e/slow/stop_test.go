package slow

import (
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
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
