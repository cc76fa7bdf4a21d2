package fromredis

import (
	"context"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/slotclient"
	"github.com/kevydb/kevy/log"
)

// cluster is a target that sends each key to the primary that owns its slot, and each function
// library to all primaries.
type cluster struct {
	ctx context.Context
	c   *slotclient.Client

	waiting []request
	bytes   int // of these
}

// inCluster reports whether a server says that it is a node of a cluster.
func inCluster(c *client.Conn) bool {
	v, _ := c.Do(serverLimit, "INFO", "server") // a user without this permission imports into one server
	return client.ParseInfo(v).InCluster()
}

// newCluster connects to the cluster of the node o.Addr, and checks each primary as newServer does.
func newCluster(ctx context.Context, o *Options, databases int) (*cluster, error) {
	t := &cluster{ctx: ctx, c: slotclient.New(o.Addr, o.ConnectTo)}
	layout, err := t.c.Survey(ctx)
	for i := 0; err == nil && i < len(layout.Primaries); i++ {
		var c *client.Conn
		addr := layout.Primaries[i].Addr
		if c, err = o.ConnectTo(ctx, addr); err == nil {
			err = checkServer(c, addr, o, databases)
			c.Close()
		}
	}
	if err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *cluster) close() { t.c.Close() }

// apply collects commands that restore keys or load libraries, so that many share a round trip.
func (t *cluster) apply(_ log.FrameCause, cmds []request) error {
	t.waiting = append(t.waiting, cmds...)
	for i := range cmds {
		t.bytes += sizeOf(cmds[i].args)
	}
	if len(t.waiting) < serverCommands && t.bytes < serverBytes {
		return nil
	}
	return t.settle()
}

// settle runs the commands that wait.
func (t *cluster) settle() error {
	cmds := t.waiting
	t.waiting, t.bytes = nil, 0
	byDB := map[int][]slotclient.Job{}
	for _, q := range cmds {
		if !strings.EqualFold(string(q.args[0]), "FUNCTION") {
			byDB[q.db] = append(byDB[q.db], slotclient.Job{Key: q.args[1], Commands: [][][]byte{q.args}})
		} else if err := t.onAll(q.args); err != nil {
			return err
		}
	}
	for db, jobs := range byDB {
		if err := t.c.Run(t.ctx, db, jobs); err != nil {
			return err
		}
		for i := range jobs {
			if err := jobs[i].Err(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *cluster) onAll(args [][]byte) error {
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = string(a)
	}
	for _, p := range t.c.Layout().Primaries {
		if _, err := t.c.On(t.ctx, p.Addr, 0, words...); err != nil {
			return err
		}
	}
	return nil
}
