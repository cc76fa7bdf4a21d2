package undos

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/rounds"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/undomodel"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var flags = rounds.Register("undos", "of each test")

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// ballast is the number of further keys that each bad client deletes. They make the undo long
// enough to be hit.
const ballast = 10_000

// round is one run of a model test.
type round struct {
	t      *testing.T
	prefix string
	nodes  []*group.Node
}

// dial connects to the node that takes writes of the round's keys.
func (r *round) dial() (c *wire.Conn, err error) {
	for _, n := range r.nodes {
		if c, err = n.Dial(); err != nil {
			continue
		}
		if _, err = c.Must("DEL", r.prefix); err == nil {
			return c, nil
		}
		c.Close()
	}
	return nil, err
}

// primary returns a client that waits for a node that takes writes.
func (r *round) primary() wire.Client {
	return wire.Redial(r.t, func() (c *wire.Conn, err error) {
		wait.NoError(r.t, "a node that takes writes", func() error {
			c, err = r.dial()
			return err
		})
		return c, err
	})
}

// ballastOf returns the keys that a bad client deletes.
func (r *round) ballastOf(client string) (keys []string) {
	for i := range ballast {
		keys = append(keys, r.prefix+client+":"+strconv.Itoa(i))
	}
	return keys
}

// badClients are the ends of the client names that the model undoes.
var badClients = []string{"bad1", "bad2"}

func (r *round) deleteBallast() {
	for _, client := range badClients {
		keys, mset := r.ballastOf(client), []string{"MSET"}
		for _, key := range keys {
			mset = append(mset, key, "v")
		}
		r.primary().Lines(strings.Join(mset, " "), "CLIENT SETNAME "+r.prefix+client, "DEL "+strings.Join(keys, " "))
	}
}

// keysBack returns how many keys of the ballast exist.
func (r *round) keysBack(c *wire.Conn) (n int64, err error) {
	reply, err := c.Must("PREFIX.STATS", r.prefix+"bad")
	if err != nil {
		return 0, err
	}
	field, _ := reply.Field("keys")
	return strconv.ParseInt(field.Text(), 10, 64)
}

// awaitWriting waits until the undo has brought back some of the ballast. It returns an error if
// that can't be seen.
func (r *round) awaitWriting() error {
	c, err := r.dial()
	if err != nil {
		return err
	}
	defer c.Close()
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); {
		n, err := r.keysBack(c)
		if err != nil || n > 0 {
			r.t.Logf("the undo is disturbed after %d keys of the ballast", n)
			return err
		}
	}
	return errors.New("the undo does not begin to write")
}

// eachRound runs the model tests in turn. change changes the options of a round. Its Disturb is
// called as soon as the undo writes.
func eachRound(t *testing.T, own int, nodes []*group.Node, change func(i int, r *round, o *undomodel.Options)) {
	seed := flags.Seed(t)
	for i := range flags.Rounds(own) {
		r := &round{t: t, prefix: fmt.Sprintf("{a}%d:", i), nodes: nodes}
		o := undomodel.Options{Dial: r.dial, Seed: seed + uint64(i), Prefix: r.prefix, BeforeUndo: r.deleteBallast}
		change(i, r, &o)
		if disturb := o.Disturb; disturb != nil {
			o.Disturb = func() {
				if err := r.awaitWriting(); err != nil {
					t.Error(err)
				}
				disturb()
			}
		}

		switch i % 5 {
		case 2:
			undomodel.Transfers(t, o, []string{"KEEP", "MERGE"}[o.Seed%2], 20)
		case 3:
			undomodel.Commute(t, o, nil)
		default:
			undomodel.Merge(t, o)
		}
		for _, client := range badClients {
			if n := r.primary().Lines("DEL " + strings.Join(r.ballastOf(client), " ")); n != strconv.Itoa(ballast) {
				t.Fatalf("round %d: %s of the %d keys that %s had deleted are back", i, n, ballast, client)
			}
		}
	}
}

func TestKillDuringUndo(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	alone := []string{"--cluster-nodes", "", "--shards", "2", "--appendfsync", "always"}
	g := group.New(t, group.Options{Nodes: 1, Flags: alone})
	g.StartAll()
	eachRound(t, 4, g.Nodes, func(_ int, _ *round, o *undomodel.Options) {
		o.Disturb = func() {
			g.Nodes[0].Kill()
			g.Nodes[0].Start()
		}
	})
}

func TestFailoverDuringUndo(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	g := group.Start(t, group.Options{Flags: []string{"--shards", "2"}})
	eachRound(t, 3, g.Nodes, func(_ int, _ *round, o *undomodel.Options) {
		primary := g.WaitInSync(g.Nodes...)
		o.Disturb = func() {
			primary.Kill()
			g.WaitPrimary(g.Others(primary)...)
			primary.Start()
		}
	})
}

// TestMoveAndUndo moves the keys back and forth between two groups: between the accident and the
// undo, and during the undo.
func TestMoveAndUndo(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	c := group.StartCluster(t, group.Options{Nodes: 1, Flags: []string{"--shards", "2", "--cluster-failover-time", "10s"}})
	nodes := []*group.Node{c.Groups[0].Nodes[0], c.AddGroup("g2", 1).Nodes[0]}
	eachRound(t, 4, nodes, func(i int, r *round, o *undomodel.Options) {
		move := func() {
			args := [][]string{{"cluster", "rebalance", "--include", "g2"}, {"cluster", "drain", "g2"}}[i%2]
			if code, out, errs := proc.Run(t, append(args, "--yes", "--addr", nodes[0].Addr())...); code != 0 {
				t.Errorf("%q: exit code %d\n%s%s", args, code, out, errs)
			}

			// The former group would answer a further undo too, for the slots that it has left.
			nodes[i%2].Must("CLIENT", "KILL", "TYPE", "normal")
		}
		if i%3 == 1 {
			o.Disturb = move
		} else {
			o.BeforeUndo = func() { r.deleteBallast(); move() }
		}
	})
}
