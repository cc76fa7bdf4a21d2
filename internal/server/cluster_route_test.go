package server

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/cluster/route"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// The key a is in the slot that the tests move, and b stays.
const (
	slotOfA = 15495
	movedA  = "-MOVED 15495 there:1"
)

// fixedMap is a topology.Source that never changes.
type fixedMap struct {
	topology.Source
	m *topology.Map
}

func (f fixedMap) Map() *topology.Map       { return f.m }
func (f fixedMap) Changed() <-chan struct{} { return nil }

// startRouted starts the group "kevy" with all slots. Its map names it as the owner of all slots,
// whatever its markers say. The map also has the group "other".
func startRouted(t *testing.T, nodes int, failoverTime string) *testGroup {
	t.Helper()
	g := startGroup(t, nodes, testOptions{
		set: map[string]string{"cluster-enabled": "yes", "cluster-failover-time": failoverTime},
	})
	for _, n := range g.nodes {
		n.SetTopology(fixedMap{m: &topology.Map{
			Topology: &topology.Topology{Groups: []topology.Group{{Name: "kevy", Slots: slot.All()}, {Name: "other"}}},
			Records: map[string]*replgroup.Record{
				"other": {Primary: "x", Nodes: []replgroup.Peer{{ID: "x", Host: "there", Port: 1}}},
			},
		}})
	}
	g.nodes[0].markSlotOfA(slot.Joined)
	return g
}

// markSlotOfA logs a marker.
func (s *testServer) markSlotOfA(event slot.Event) {
	s.t.Helper()
	_, err := s.eng.Mark(func(now *slot.Marker, ms int64) (*slot.Marker, error) {
		if event == slot.Joined {
			return &slot.Marker{Event: event, Cluster: "c", Group: "kevy", Slots: slot.All(), Owned: slot.All()}, nil
		}
		return now.Next(event, 1, slot.SetOf(slot.Range{First: slotOfA, Last: slotOfA}), "other", ms), nil
	}, 0)
	if err != nil {
		s.t.Fatal(err)
	}
}

// awaitBlocked waits until n clients wait for something.
func (s *testServer) awaitBlocked(n int) {
	s.t.Helper()
	wait.For(s.t, fmt.Sprint(n, " clients wait"), func() bool { return s.blocked.Load() == int64(n) })
}

func TestClusterOfOne(t *testing.T) {
	s := start(t, testOptions{databases: 2, set: map[string]string{"cluster-enabled": "yes"}})
	c := s.client()
	id, addr := c.do("CLUSTER MYID"), strings.Replace(s.addr, ":", " :", 1)
	c.want("CLUSTER SLOTS", "*[*[:0 :16383 *["+addr+" "+id+" *[]]]]")
	c.want("CLUSTER NODES", id+" "+s.addr+"@0 myself,master - 0 0 0 connected 0-16383\n")
	c.want("CLUSTER INFO", "cluster_state:ok*")
	c.want("CLUSTER SETSLOT 1 STABLE", "-ERR CLUSTER SETSLOT is not supported: move slots with*")
	if c.field("cluster", "cluster_enabled") != "1" || c.field("server", "redis_mode") != "cluster" {
		t.Error("INFO does not show cluster mode")
	}

	c.want("MSET a 1 {a}b 2", "+OK")
	c.want("MGET a b", "-"+route.MsgCrossSlot)
	c.want("MOVE {a}b 1", ":1")
	c.want("CLUSTER GETKEYSINSLOT 15495 9", "*[a]")
	c.want("MULTI", "+OK")
	c.want("CLUSTER COUNTKEYSINSLOT 15495", "+QUEUED")
	c.want("SWAPDB 0 1", "+QUEUED")
	c.want("EXEC", "*[:1 -ERR SWAPDB is not allowed in cluster mode]")

	// Permissions are checked first, so a redirect tells nothing to a user who lacks them.
	c.want("ACL SETUSER u on nopass +@all -cluster ~a* ~c*", "+OK")
	c.want("AUTH u x", "+OK")
	c.want("MGET a b", "-NOPERM*")
	c.want("MGET a c", "-"+route.MsgCrossSlot)
	c.want("CLUSTER SLOTS", "-NOPERM*")
	c.want("MULTI", "+OK")
	c.want("SORT a GET #", "+QUEUED")
	c.want("EXEC", "*[-ERR GET option of SORT denied due to insufficient ACL permissions.]")
}

// Each kind of request waits while its slot is released. Then it runs once, or is redirected.
func TestRequestsWaitForReleasedSlots(t *testing.T) {
	requests := []struct{ before, line, kept string }{
		{"", "INCR a", ":1"},
		{"", "MSET {a}1 x {a}2 y", "+OK"},
		{"", "EVAL return(redis.call('incr',KEYS[1])) 1 {a}3", ":1"},
		{"", "SORT {a}4", "*[]"},
		{"", tooLongForLoop("{a}4"), "*[]"},
		{"", "WATCH {a}5", "+OK"},
		{"", "SPUBLISH a x", ":0"},
		{"", "PAST.LOG {a}6", "*"},
		{"MULTI,INCR {a}7", "EXEC", "*[:1]"},
		{"CLIENT REPLY SKIP", "INCR {a}8", ""},
	}
	for _, end := range []slot.Event{slot.Kept, slot.Ceded} {
		s := startRouted(t, 1, "1m").nodes[0]
		var clients []*client
		for _, r := range requests {
			c := s.client()
			clients = append(clients, c)
			for line := range strings.FieldsFuncSeq(r.before, func(r rune) bool { return r == ',' }) {
				if c.send(line); r.kept != "" {
					c.read()
				}
			}
		}

		s.markSlotOfA(slot.Released)
		for i, r := range requests {
			clients[i].send(r.line)
			clients[i].send("PING")
		}
		s.awaitBlocked(len(requests))
		s.client().want("SET b 1", "+OK")

		s.markSlotOfA(end)
		for i, r := range requests {
			want := []string{r.kept, "+PONG"}
			if r.kept == "" {
				want = want[1:]
			} else if end == slot.Ceded {
				want[0] = movedA
			}
			for _, want := range want {
				if got := clients[i].read(); !fits(got, want) {
					t.Errorf("%s after %s: got %s, want %s", r.line, end, got, want)
				}
			}
		}
	}
}

// A marker may be logged between the server's check and the engine's. The test gets there by
// turning the server's check off.
func TestEngineHasTheLastWord(t *testing.T) {
	s := startRouted(t, 1, "1m").nodes[0]
	s.markSlotOfA(slot.Released)
	s.markSlotOfA(slot.Ceded)
	c := s.client()
	s.setGate(gateCluster, false)
	for _, line := range []string{
		"MGET a {a}1", "SORT a", tooLongForLoop("a"), "BLPOP a {a}1 0", "EVAL return(1) 1 a",
		"MULTI,INCR a,EXEC", "MULTI,SORT a,EXEC", "MULTI,EVAL return(1) 1 a,EXEC",
	} {
		var got string
		for line := range strings.SplitSeq(line, ",") {
			got = c.do(line)
		}
		if got != movedA {
			t.Errorf("%s: got %s", line, got)
		}
	}

	// A script that has run is not run again, whatever it replies.
	s.setGate(gateCluster, true)
	c.want("EVAL return(redis.call('get','a')) 0", "-ERR Script attempted to access a non local key in a cluster node*")
	if r, err := c.Do("EVAL", "redis.call('incr', 'b') return {err = ARGV[1]}", "0", engine.MsgSlotGone); err != nil ||
		!r.IsError() {
		t.Errorf("got %v, %v", r, err)
	}
	c.want("GET b", "1")
}

func TestCededSlotsEndWaitsAndSubscriptions(t *testing.T) {
	s := startRouted(t, 1, "1m").nodes[0]
	blocked, subscriber := s.client(), s.client()
	blocked.send("BLPOP a 0")
	subscriber.want("SSUBSCRIBE a", "*[ssubscribe a :1]")
	subscriber.want("SSUBSCRIBE b", "*[ssubscribe b :2]")
	s.awaitBlocked(1)

	s.markSlotOfA(slot.Released)
	s.markSlotOfA(slot.Ceded)
	if got := blocked.read(); got != movedA {
		t.Errorf("BLPOP: %s", got)
	}
	if got := subscriber.read(); got != "*[sunsubscribe a :1]" {
		t.Errorf("the subscriber: %s", got)
	}
	subscriber.want("SSUBSCRIBE a", movedA)
	blocked.want("SPUBLISH b x", ":1")
}

func TestHeldRequestsGiveUp(t *testing.T) {
	s := startRouted(t, 1, "100ms").nodes[0]
	s.eng.SetCommitPatience(time.Minute)
	s.markSlotOfA(slot.Released)
	c := s.client()
	c.want("SET a 1", "-"+route.MsgMoving)
	s.markSlotOfA(slot.Kept)
	c.want("GET a", "nil")
}

// A held request could wait for longer than shutdown-timeout, so a stop refuses it.
func TestStopRefusesHeldRequests(t *testing.T) {
	s := startRouted(t, 1, "1m").nodes[0]
	s.markSlotOfA(slot.Released)
	c := s.client()
	c.send("SET a 1")
	s.awaitBlocked(1)

	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit/4)
	defer cancel()
	if err := s.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	if got := c.read(); got != "-"+route.MsgMoving {
		t.Errorf("got %s", got)
	}
}

func TestReplicasRedirect(t *testing.T) {
	const moved = "-MOVED 15495 primary:2"
	g := startRouted(t, 2, "1m")
	g.nodes[0].client().want("SET a 1", "+OK")
	replica := g.nodes[1]
	c := replica.client()

	// Without a primary that serves there is nobody to name.
	c.send("GET a")
	replica.awaitBlocked(1)
	replica.routing.primary.Store(&replgroup.Peer{Host: "primary", Port: 2})
	if got := c.read(); got != moved {
		t.Errorf("GET: %s", got)
	}

	c.want("SPUBLISH a x", ":0")
	c.want("READONLY", "+OK")
	c.want("GET a", "1")
	c.want("EVAL_RO return(redis.call('get',KEYS[1])) 1 a", "1")
	c.want("SET a 2", moved)
	c.want("FLUSHALL", "-READONLY*")
	c.want("MULTI", "+OK")
	c.want("SET a 2", moved)
	c.want("EXEC", "-EXECABORT*")
	c.want("READWRITE", "+OK")
	c.want("GET a", moved)
}
