package group

import (
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// Node is one server of a group, over all its restarts. Methods that return an error are safe for
// concurrent use. The others fail the test, and are for the test's goroutine.
type Node struct {
	Name string // a, b, c, ...
	Host proc.Host
	Port int

	// The next start uses these.
	Dir    string
	Binary string
	Flags  []string // follow the flags of the group

	group   *Group
	process atomic.Pointer[proc.Server] // nil after Kill and Stop
	paused  atomic.Bool
	ended   []*proc.Server
}

// Addr returns the node's address for clients.
func (n *Node) Addr() string { return n.addr(0) }

// PrimaryAddr returns the address of the node's default primary-port.
func (n *Node) PrimaryAddr() string { return n.addr(1000) }

// SentinelAddr returns the address of the node's default sentinel-port.
func (n *Node) SentinelAddr() string { return n.addr(20000) }

func (n *Node) addr(offset int) string {
	return net.JoinHostPort(n.Host.IP(), strconv.Itoa(n.Port+offset))
}

// Process returns the node's process, or nil if none is started.
func (n *Node) Process() *proc.Server { return n.process.Load() }

// Running reports whether the node has a process, which may be paused.
func (n *Node) Running() bool {
	p := n.Process()
	return p != nil && !p.Exited()
}

// Awake reports whether the node runs and is not paused.
func (n *Node) Awake() bool { return n.Running() && !n.paused.Load() }

// crashed reports whether the process has ended without Kill or Stop.
func (n *Node) crashed() bool {
	p := n.Process()
	return p != nil && p.Exited()
}

// Start starts the node, and waits until it has loaded its data and answers.
func (n *Node) Start() {
	n.group.t.Helper()
	n.Launch()
	n.waitReady()
}

// Launch starts the node and does not wait.
func (n *Node) Launch() {
	n.group.t.Helper()
	n.Kill()
	p, err := proc.LaunchBinaryOn(n.Binary, n.Host, n.Port, n.Dir, append(n.group.flags(n.Host), n.Flags...)...)
	if err != nil {
		n.group.t.Fatal(err)
	}
	n.process.Store(p)
}

func (n *Node) waitReady() {
	n.group.t.Helper()
	n.group.Wait("node "+n.Name+" to answer", func() error {
		r, err := n.Do("PING")
		if err != nil {
			return err
		}
		return r.Err()
	})
}

// Kill ends the node with SIGKILL, if it runs.
func (n *Node) Kill() {
	n.group.t.Helper()
	if p := n.release(); p != nil {
		p.KillAndCheck(n.group.t)
	}
}

// Stop ends the node with SIGTERM, and waits until it has exited with status 0.
func (n *Node) Stop() {
	n.group.t.Helper()
	p := n.release()
	if err := p.Stop(); err != nil {
		n.group.t.Fatalf("node %s: %v", n.Name, err)
	}
	p.KillAndCheck(n.group.t)
}

// release returns the process, of which the node keeps only the log.
func (n *Node) release() *proc.Server {
	p := n.process.Swap(nil)
	if p != nil {
		n.ended = append(n.ended, p)
	}
	n.paused.Store(false)
	return p
}

// Pause stops the process with SIGSTOP.
func (n *Node) Pause() {
	n.group.t.Helper()
	n.paused.Store(true)
	if err := n.Process().Freeze(); err != nil {
		n.group.t.Fatal(err)
	}
}

// Resume ends a pause.
func (n *Node) Resume() {
	n.group.t.Helper()
	if err := n.Process().Thaw(); err != nil {
		n.group.t.Fatal(err)
	}
	n.paused.Store(false)
}

// Log returns what the node has printed: the last part of each of its processes.
func (n *Node) Log() string {
	var b strings.Builder
	for _, p := range n.ended {
		fmt.Fprintf(&b, "%s(process %d has ended)\n", p.Log(), p.Pid())
	}
	if p := n.Process(); p != nil {
		b.WriteString(p.Log())
	}
	return b.String()
}

// end runs when the test ends.
func (n *Node) end() {
	const shown = 32 << 10
	n.Kill()
	if n.group.t.Failed() {
		log := n.Log()
		n.group.t.Logf("log of node %s at %s:\n%s", n.Name, n.Addr(), log[max(0, len(log)-shown):])
	}
}

// Dial connects to the node from its own host, which no fault of the network affects, and logs in.
func (n *Node) Dial() (*wire.Conn, error) {
	c, err := proc.DialFrom(n.Host, n.Addr())
	if err != nil {
		return nil, err
	}
	c.Timeout = Patience / 3
	if password := n.group.options.Password; password != "" {
		if _, err := c.Must("AUTH", "default", password); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

// Do runs one command on a new connection. An error reply is a reply, not an error.
func (n *Node) Do(args ...string) (wire.Reply, error) {
	c, err := n.Dial()
	if err != nil {
		return wire.Reply{}, err
	}
	defer c.Close()
	return c.Do(args...)
}

// Must is Do that fails the test after an error or an error reply.
func (n *Node) Must(args ...string) *wire.Reply {
	n.group.t.Helper()
	r, err := n.Do(args...)
	if err == nil {
		err = r.Err()
	}
	if err != nil {
		n.group.t.Fatalf("node %s: %.200s: %v", n.Name, wire.QuoteArgs(wire.Bytes(args...)), err)
	}
	return &r
}

// Status returns the group as the node sees it.
func (n *Node) Status() (replgroup.Status, error) {
	var s replgroup.Status
	r, err := n.Do("CLUSTER.STATUS")
	if err == nil {
		err = r.Err()
	}
	if err == nil {
		err = json.Unmarshal(r.Str, &s)
	}
	if err != nil {
		return s, fmt.Errorf("node %s: CLUSTER.STATUS: %w", n.Name, err)
	}
	return s, nil
}

// Info returns a field of INFO, or "" if there is no such field.
func (n *Node) Info(field string) string {
	n.group.t.Helper()
	_, rest, _ := strings.Cut(n.Must("INFO", "all").Text(), "\n"+field+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}
