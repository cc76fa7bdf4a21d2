package slow

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/s3"
	"github.com/kevydb/kevy/internal/testkit/slowdisk"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// world is a server or a group with a writer, consumers, a relay, a replica and an archive. The
// writer counts, and whoever reads the feed must see every number.
type world struct {
	t       *testing.T
	addr    string // of the primary
	archive string

	single, replica *proc.Server
	group           *group.Group
	disk            *slowdisk.Disk // of the first server; nil for an ordinary one
	links           map[string]*far.Proxy

	written, sunk atomic.Int64
	seen          [7]atomic.Int64 // by consumer
	heard         atomic.Int64
	clients       sync.WaitGroup
}

// newWorld starts the servers. All of them get the flags for memory.
func newWorld(t *testing.T, isGroup bool, memory ...string) *world {
	w := &world{t: t, links: map[string]*far.Proxy{}, archive: s3.Start(t).URL("kevy")}
	dir := t.TempDir()
	if tier.InFull(t) {
		w.disk = slowdisk.New(t, "ext4")
		dir = filepath.Join(w.disk.Path, "data")
	}

	plain, err := url.QueryUnescape(w.archive)
	must(t, err)
	bucket := regexp.MustCompile(`127\.0\.0\.1:\d+`).FindString(plain)
	flags := []string{
		"--archive-url", strings.Replace(plain, bucket, w.behindLink("bucket", bucket), 1), "--log-segment-size", "1mb",
		"--shards", "16",
	}
	flags = append(flags, memory...)
	if isGroup {
		w.group = group.New(t, group.Options{Flags: flags})
		w.group.Nodes[0].Dir = dir
		w.group.StartAll()
		w.group.WaitInSync()
		w.addr = w.group.Nodes[0].PrimaryAddr()
	} else {
		w.single = proc.StartIn(t, dir, flags...)
		w.addr = w.single.Addr
	}
	source := strings.Replace(w.behindLink("replica", w.addr), ":", " ", 1)
	w.replica = proc.ForTest(t, append([]string{"--shards", "16", "--replicaof", source}, memory...)...)

	var start wire.Reply
	wait.NoError(t, "the first keys", func() (err error) {
		if _, err = ask(w.addr, "MSET", "quiet", "1", "large", strings.Repeat("x", 100<<10), "n", "#0#"); err == nil {
			start, err = ask(w.addr, "FEED.FOLLOW", "$")
		}
		return err
	})
	t.Cleanup(w.clients.Wait)
	w.startRelay()
	position := start.Elems[0].Text()
	w.consume(w.addr, position, &w.seen[0], "BLOCK", "1000")
	w.consume(w.addr, position, &w.seen[1]) // polls
	distant := w.behindLink("consumers", w.addr)
	for i := 2; i < len(w.seen); i++ {
		w.consume(distant, position, &w.seen[i], "BLOCK", "1000")
	}
	w.subscribe()
	w.write()
	return w
}

func (w *world) behindLink(part, addr string) string {
	w.links[part] = far.New(w.t, addr, far.Link{})
	return w.links[part].Addr
}

func (w *world) first() *proc.Server {
	if w.group != nil {
		return w.group.Nodes[0].Process()
	}
	return w.single
}

// restart demands a clean stop.
func (w *world) restart(node int) {
	w.t.Log("restart of server", node)
	switch {
	case w.group != nil:
		w.group.WaitInSync()
		w.group.Nodes[node].Stop()
		w.group.Nodes[node].Start()
	case node == 1:
		must(w.t, w.replica.Stop())
		w.replica = w.replica.Again(w.t)
	default:
		must(w.t, w.single.Stop())
		w.single = w.single.Again(w.t)
	}
}

// repeat runs a request until the test ends, on a new connection after each error.
func (w *world) repeat(addr string, request func(*wire.Conn) error) {
	const pause = 50 * time.Millisecond
	ctx := w.t.Context()
	w.clients.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(pause) {
			if c, err := wire.Dial(addr); err == nil {
				for c.Timeout = 5 * time.Second; ctx.Err() == nil && request(c) == nil; {
					time.Sleep(pause)
				}
				c.Close()
			}
		}
	})
}

func (w *world) write() {
	filler := strings.Repeat("x", 8<<10)
	w.repeat(w.addr, func(c *wire.Conn) error {
		n := w.written.Load() + 1
		text := fmt.Sprintf("#%d#", n)
		replies, err := c.Pipeline([][][]byte{
			wire.Bytes("MULTI"), wire.Bytes("MSET", "n", text, fmt.Sprint("filler", n%50), filler),
			wire.Bytes("PUBLISH", "written", text), wire.Bytes("EXEC"),
		})
		if err == nil && len(replies[3].Elems) == 2 {
			w.written.Store(n)
		}
		return err
	})
}

func (w *world) consume(addr, position string, seen *atomic.Int64, options ...string) {
	w.repeat(addr, func(c *wire.Conn) error {
		r, err := c.Must(append([]string{"FEED.FOLLOW", position, "PREFIX", "n"}, options...)...)
		if err == nil {
			position = r.Elems[0].Text()
			w.count(r.Elems[1].Flat(), seen)
		}
		return err
	})
}

// subscribe notes the newest number that the writer has published.
func (w *world) subscribe() {
	w.repeat(w.addr, func(c *wire.Conn) error {
		r, err := c.Must("SUBSCRIBE", "written")
		for ; err == nil && w.t.Context().Err() == nil; r, err = c.Read() {
			if n := parse(number.FindString(r.Flat())); n > 0 {
				w.heard.Store(n)
			}
		}
		return err
	})
}

func (w *world) startRelay() {
	var oneAtATime sync.Mutex
	var began atomic.Bool
	sink := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			oneAtATime.Lock()
			defer oneAtATime.Unlock()
			w.count(string(body), &w.sunk)
			began.Store(true)
		}
	}))
	w.t.Cleanup(sink.Close)

	kevy, err := proc.Kevy()
	must(w.t, err)
	relay := exec.CommandContext(w.t.Context(), kevy, "feed", "relay",
		"--from", w.addr, "--emit", "changes", "--prefix", "n",
		"--to", "http://"+w.behindLink("sink", sink.Listener.Addr().String()), "--state-dir", w.t.TempDir())
	relay.Stderr = w.t.Output()
	must(w.t, relay.Start())
	w.clients.Go(func() { relay.Wait() })
	wait.For(w.t, "the relay's first event", func() bool {
		_, err := ask(w.addr, "SET", "n", "#0#")
		return err == nil && began.Load()
	})
}

var number = regexp.MustCompile(`#\d+#`)

// count takes the numbers in some events. A repeated request may bring one again.
func (w *world) count(events string, seen *atomic.Int64) {
	for _, text := range number.FindAllString(events, -1) {
		if parse(text) > seen.Load()+1 {
			w.t.Errorf("%s comes after %d", text, seen.Load())
		}
		seen.Store(max(parse(text), seen.Load()))
	}
}

func parse(text string) int64 {
	n, _ := strconv.ParseInt(strings.Trim(text, "#"), 10, 64)
	return n
}

// numberOn returns the newest number that a server has, or 0.
func numberOn(addr string) int64 {
	r, _ := ask(addr, "GET", "n")
	return parse(r.Text())
}

func ask(addr string, args ...string) (wire.Reply, error) {
	c, err := wire.Dial(addr)
	if err != nil {
		return wire.Reply{}, err
	}
	defer c.Close()
	return c.Must(args...)
}
