package feedclient

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// fake is a server at the end of a pipe. Its fields may change between requests.
type fake struct {
	role   string        // as HELLO shows it
	shards string        // the reply to FEED.SHARDS
	takes  time.Duration // before that reply
	paused atomic.Bool
}

func (f *fake) dial(context.Context, string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		for lines := bufio.NewScanner(far); lines.Scan(); {
			reply := ""
			switch word := lines.Text(); {
			case f.paused.Load():
			case word == "HELLO":
				reply = "*2\r\n+role\r\n+" + f.role
			case word == "PING":
				reply = "-NOAUTH Authentication required."
			case word == "FEED.SHARDS":
				time.Sleep(f.takes)
				reply = f.shards
			}
			if reply != "" {
				_, _ = io.WriteString(far, reply+"\r\n")
			}
		}
	}()
	return near, nil
}

func clientOf(t *testing.T, fakes ...*fake) *Client {
	var servers Servers
	for i, f := range fakes {
		servers.List = append(servers.List, client.Endpoint{Addr: string(rune('a' + i)), Dial: f.dial})
	}
	c := &Client{Dial: servers.Dial}
	t.Cleanup(c.Close)
	return c
}

func wantShards(t *testing.T, c *Client, want int) {
	t.Helper()
	if got, err := c.Shards(t.Context()); got != want || err != nil {
		t.Fatalf("got %d, %v; want the reply %d", got, err, want)
	}
}

// TestLeavesAServerThatCannotServe: a primary that is cut off still has its role for a while.
func TestLeavesAServerThatCannotServe(t *testing.T) {
	for _, refusal := range []string{"-CLUSTERDOWN no primary", "-TRYAGAIN behind"} {
		synctest.Test(t, func(t *testing.T) {
			old := &fake{role: "master", shards: ":1"}
			c := clientOf(t, &fake{role: "replica", shards: ":3"}, old, &fake{role: "master", shards: ":2"})
			wantShards(t, c, 1)
			c.Close()
			wantShards(t, c, 1)

			old.shards = refusal
			if _, err := c.Shards(t.Context()); !Temporary(err) {
				t.Fatalf("%s is not tried again: %v", refusal, err)
			}
			wantShards(t, c, 2)
		})
	}
}

func TestLeavesAPausedServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := &fake{role: "master", shards: ":1"}
		c := clientOf(t, old, &fake{role: "master", shards: ":2"})
		wantShards(t, c, 1)

		old.paused.Store(true)
		began := time.Now()
		if _, err := c.Shards(t.Context()); !errors.Is(err, errSilent) || !Temporary(err) {
			t.Fatal(err)
		}
		wantShards(t, c, 2)
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("the change took %s", took)
		}
	})
}

func TestWaitsForASlowReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &fake{role: "master", shards: ":1", takes: 20 * time.Second}
		wantShards(t, clientOf(t, slow, &fake{role: "master", shards: ":2"}), 1)
	})
}

func TestNoPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paused := &fake{role: "master"}
		paused.paused.Store(true)
		_, err := clientOf(t, paused, &fake{role: "replica"}).Shards(t.Context())
		if !Temporary(err) || !strings.Contains(err.Error(), "no primary: a does not answer; b is a replica") {
			t.Fatal(err)
		}
	})
}
