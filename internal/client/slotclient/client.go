// Package slotclient sends commands to the primaries of a cluster by the slots of their keys. It
// uses only the protocol of Redis Cluster, so it works with Redis, Valkey and kevy. A server
// without cluster mode counts as one primary with all slots.
package slotclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/client"
)

const (
	askLimit   = 10 * time.Second // for a reply about the server itself
	batchLimit = 5 * time.Minute  // of silence before a reply of a batch, which may have large values
	maxHops    = 16               // redirects of one job
	hopPause   = 20 * time.Millisecond
)

// Connect connects to a node and logs in.
type Connect func(ctx context.Context, addr string) (*client.Conn, error)

// Client has connections to the nodes of one cluster. It is not safe for concurrent use: Fork makes
// a Client for another goroutine.
type Client struct {
	seed    string
	connect Connect
	layout  *Layout
	moved   map[int]string // the owners that MOVED has named since the last survey
	conns   map[string]*conn
}

// conn is a connection with its selected database.
type conn struct {
	*client.Conn
	db int
}

// New returns a client for the cluster that has a node at addr. Call Survey before Run.
func New(addr string, connect Connect) *Client {
	return &Client{seed: addr, connect: connect, moved: map[int]string{}, conns: map[string]*conn{}}
}

// Fork returns a client with the same layout and connections of its own.
func (c *Client) Fork() *Client {
	fork := New(c.seed, c.connect)
	fork.layout = c.layout
	return fork
}

// Layout returns the result of the last successful Survey, or nil.
func (c *Client) Layout() *Layout { return c.layout }

// Close closes all connections. The next command opens a new one.
func (c *Client) Close() {
	for addr := range c.conns {
		c.drop(addr)
	}
}

func (c *Client) drop(addr string) {
	if n := c.conns[addr]; n != nil {
		n.Close()
		delete(c.conns, addr)
	}
}

// open returns the connection to a node, with a database selected.
func (c *Client) open(ctx context.Context, addr string, db int) (*conn, error) {
	n := c.conns[addr]
	if n == nil {
		opened, err := c.connect(ctx, addr)
		if err != nil {
			return nil, err
		}
		n = &conn{Conn: opened}
		c.conns[addr] = n
	}

	// SELECT is not pipelined: if it failed, the commands after it would run in another database.
	if n.db != db {
		if _, err := n.Do(askLimit, "SELECT", strconv.Itoa(db)); err != nil {
			c.drop(addr)
			return nil, fmt.Errorf("%s: database %d: %w", addr, db, err)
		}
		n.db = db
	}
	return n, nil
}

// On runs a command on one node. The reply has the types of client.Conn.Do.
func (c *Client) On(ctx context.Context, addr string, db int, args ...string) (any, error) {
	n, err := c.open(ctx, addr, db)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, n.Close)()
	v, err := n.Do(askLimit, args...)
	if err == nil {
		return v, nil
	}
	if !errors.As(err, new(client.Error)) {
		c.drop(addr)
	}
	return nil, fmt.Errorf("%s: %s: %w", addr, args[0], err)
}

// Job is a few commands for one key. A redirect sends all of them again, so they must be
// repeatable.
type Job struct {
	Key      []byte
	Commands [][][]byte
	// Run sets Replies, with the types of client.Conn.Skip, and Addr, the node that has replied.
	Replies []any
	Addr    string

	asking bool
}

// Err returns the first error among the replies, or nil.
func (j *Job) Err() error {
	for i, v := range j.Replies {
		if bad, ok := v.(client.Error); ok {
			return fmt.Errorf("%s: %s %.60q: %w", j.Addr, j.Commands[i][0], j.Key, bad)
		}
	}
	return nil
}

// Run runs jobs in a database, each on the owner of its key, and follows MOVED and ASK. Other error
// replies are left in the jobs.
func (c *Client) Run(ctx context.Context, db int, jobs []Job) error {
	open := make([]*Job, len(jobs))
	for i := range jobs {
		j := &jobs[i]
		j.Addr, j.asking, open[i] = c.owner(slot.Of(j.Key)), false, j
	}
	for hop := 0; len(open) > 0; hop++ {
		if hop == maxHops {
			return unsettled("the nodes do not agree on the owner of the key %.60q", open[0].Key)
		}
		if hop > 1 {
			time.Sleep(hopPause) // the nodes need time to agree
		}
		if err := c.exchange(ctx, db, open); err != nil {
			c.Close() // replies may be left on any connection
			return err
		}
		open = slices.DeleteFunc(open, func(j *Job) bool { return !c.redirect(j) })
	}
	return nil
}

func (c *Client) owner(s int) string {
	if addr, ok := c.moved[s]; ok {
		return addr
	}
	return c.layout.Owner(s).Addr
}

// exchange sends each job to its node and reads the replies. All nodes work at the same time.
func (c *Client) exchange(ctx context.Context, db int, jobs []*Job) error {
	byNode := map[string][]*Job{}
	for _, j := range jobs {
		byNode[j.Addr] = append(byNode[j.Addr], j)
	}
	for addr, own := range byNode {
		n, err := c.open(ctx, addr, db)
		if err != nil {
			return err
		}
		defer context.AfterFunc(ctx, n.Close)()
		if err := n.send(own); err != nil {
			return fmt.Errorf("%s: %w", addr, err)
		}
	}
	for addr, own := range byNode {
		if err := c.conns[addr].receive(own); err != nil {
			return fmt.Errorf("%s: %w", addr, err)
		}
	}
	return nil
}

func (n *conn) send(jobs []*Job) error {
	for _, j := range jobs {
		for _, args := range j.Commands {
			if j.asking { // ASKING counts for one command
				n.Queue([]byte("ASKING"))
			}
			n.Queue(args...)
		}
	}
	return n.Flush(batchLimit)
}

func (n *conn) receive(jobs []*Job) error {
	for _, j := range jobs {
		j.Replies = j.Replies[:0]
		for range j.Commands {
			if j.asking {
				if _, err := n.Line(); err != nil {
					return err
				}
			}
			v, err := n.Skip()
			if err != nil {
				return err
			}
			j.Replies = append(j.Replies, v)
		}
	}
	return nil
}

// redirect reports whether a reply of a job is MOVED or ASK, and gives the job its next node.
func (c *Client) redirect(j *Job) bool {
	for _, v := range j.Replies {
		bad, _ := v.(client.Error)
		words := strings.Fields(string(bad))
		if len(words) != 3 || words[0] != "MOVED" && words[0] != "ASK" {
			continue
		}
		j.Addr, j.asking = nodeAddr(words[2], "", j.Addr), words[0] == "ASK"
		if !j.asking {
			c.moved[slot.Of(j.Key)] = j.Addr
		}
		return true
	}
	return false
}

// unsettledError says that a cluster is in a state that usually ends by itself, such as a failover.
type unsettledError string

// Error implements error.
func (e unsettledError) Error() string { return string(e) }

func unsettled(format string, args ...any) error { return unsettledError(fmt.Sprintf(format, args...)) }

// temporaryCodes are the errors with which a server refuses a command for the time being.
var temporaryCodes = []string{
	"CLUSTERDOWN", "TRYAGAIN", "LOADING", "MASTERDOWN", "NOMASTERLINK", "READONLY", "BUSY", "NOREPLICAS",
}

// Temporary reports whether a later attempt may succeed after this error.
func Temporary(err error) bool {
	if bad, ok := errors.AsType[client.Error](err); ok {
		code, _, _ := strings.Cut(string(bad), " ")
		return slices.Contains(temporaryCodes, code)
	}
	return errors.As(err, new(unsettledError)) || errors.As(err, new(net.Error)) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF)
}
