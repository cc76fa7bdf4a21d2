package failover

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// session returns a connection to a node's primary port on which the primary has answered.
func (w *world) session(n *group.Node) (c *wire.Conn) {
	w.t.Helper()
	w.Wait("a session through node "+n.Name, func() error {
		c = w.dial(n.PrimaryAddr())
		_, err := c.Must("PING")
		return err
	})
	return c
}

func TestWorkersOfALostNodeTakeNoJobs(t *testing.T) {
	t.Parallel()
	w, primary, relay, _ := startWorld(t, setup{failoverTime: steadyTime()})
	const workers = 5
	for range workers {
		w.send(w.session(relay), []string{"BRPOP", "jobs", "0"})
	}
	w.waitFor("the workers to block", func() bool { return w.number(primary, "blocked_clients") == workers })

	w.isolate(relay)
	w.waitFor("the primary to end their sessions", func() bool { return w.number(primary, "blocked_clients") == 0 })
	w.ask("RPUSH", "jobs", "1", "2", "3", "4", "5")
	if left := w.ask("LLEN", "jobs").Text(); left != strconv.Itoa(workers) {
		t.Errorf("%s of %d jobs are left", left, workers)
	}
}

// A client sends a write to a node that has a fault, gives up, and writes through another node.
func TestAbandonedWriteNeverLands(t *testing.T) {
	t.Parallel()
	w, _, _, _ := startWorld(t, setup{})
	for _, c := range []struct {
		name    string
		primary bool
		fault   gust
	}{
		{"a paused replica", false, pauseGust},
		{"a replica that is cut off", false, isolateGust},
		{"a paused primary", true, pauseGust},
	} {
		primary, n, _ := w.roles()
		if c.primary {
			n = primary
		}
		w.step("%s: node %s", c.name, n.Name)

		// One connection has a session. The other one begins during the fault.
		before := w.session(n)
		end := c.fault.begin(w, n, nil)
		during, err := proc.DialFrom(w.clients, n.PrimaryAddr())
		must(t, err)
		var keys []string
		for i, conn := range []*wire.Conn{before, during} {
			keys = append(keys, fmt.Sprintf("%s, connection %d", c.name, i))
			w.send(conn, []string{"SET", keys[i], "old"})
			conn.Close()
		}

		w.endure(1)
		w.Wait("the newer write", func() error {
			r, err := w.WaitPrimary(w.Others(n)...).Do("MSET", keys[0], "new", keys[1], "new")
			if err != nil {
				return err
			}
			return r.Err()
		})

		// TCP sends again after about as long as the fault has lasted.
		end()
		w.roles()
		w.endure(2)
		for _, key := range keys {
			if got := w.ask("GET", key).Text(); got != "new" {
				t.Errorf("%s: the value is %q", key, got)
			}
		}
	}
}
