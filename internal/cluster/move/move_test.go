package move

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replgroup/topology"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// fill writes keys of all types, in the hash tag {a}, which moves, and in {b}, which stays.
func (g *testGroup) fill() {
	for _, db := range []int{0, 3} {
		for _, line := range []string{
			"SET {a}s v EX 9000", "SET {b}s v", "HSET {a}h f 1 g 2", "HEXPIRE {a}h 9000 FIELDS 1 f", "RPUSH {a}l 1 2",
			"SADD {a}set 1 x", "ZADD {a}z 1 m", "PFADD {a}p x", "XADD {a}x 1-1 f v", "XGROUP CREATE {a}x g 0",
			"XREADGROUP GROUP g c STREAMS {a}x >", "XGROUP CREATE {a}empty g $ MKSTREAM",
		} {
			if reply := g.do(db, "%s", line); strings.HasPrefix(reply, "-") {
				g.t.Fatalf("%s: %s", line, reply)
			}
		}
	}
}

func TestSlotsMoveOnAndBackWithAllTheirKeys(t *testing.T) {
	c := startCluster(t)
	c.a.fill()
	for i := range 3 * scanKeys {
		c.a.do(0, "SET k%d v", i)
	}
	c.a.do(1, "SETRANGE {a}large %d x", importBytes+1)
	want := c.a.digest()

	var lastMS int64
	for _, pair := range [][2]*testGroup{{c.a, c.b}, {c.b, c.c}, {c.c, c.a}} {
		from, to := pair[0], pair[1]
		from.migrate(to)
		mv := c.settle()
		if got := to.digest(); mv.State != topology.Done || got != want {
			t.Fatalf("%s has %s, want %s; the move: %s %s", to.name, got, want, mv.State, mv.Why)
		}
		acquired := to.eng.Marker()
		if mv.Release.TimeMS <= lastMS || acquired.TimeMS <= mv.Release.TimeMS || len(acquired.Cursors) != from.eng.Shards() {
			t.Errorf("after %d came %+v and %s", lastMS, mv.Release, acquired.Encode())
		}
		lastMS = acquired.TimeMS
		for _, g := range pair {
			moves := g.mover.Moves()
			if p := moves[len(moves)-1].Progress; p.Keys != int64(mv.Release.Keys) || p.TotalKeys != p.Keys || p.Bytes == 0 {
				t.Errorf("%s reports %+v of %d keys", g.name, p, mv.Release.Keys)
			}
		}
	}
}

// APPEND and RPUSH show a change that is applied twice or never.
func TestEachChangeDuringAMoveArrivesOnce(t *testing.T) {
	c := startCluster(t)
	for i := range 3 * scanKeys {
		c.a.do(0, "SET {a}%d v", i)
	}
	var mu sync.Mutex
	writes := 0
	write := func(verb) {
		mu.Lock()
		defer mu.Unlock()
		if !strings.Contains(c.a.do(2, "RPUSH {a}list x"), engine.MsgSlotGone) {
			writes++
			c.a.do(0, "APPEND {a}%d x", writes*997%(3*scanKeys))
			c.a.do(0, "MSET {a}m%d 1 {a}n 2 {b}m 3 {b}n 4", writes)
		}
	}
	c.before.Store(&write)
	c.a.migrate(c.b)
	if mv := c.settle(); mv.State != topology.Done {
		t.Fatal(mv.Why)
	}
	mu.Lock()
	defer mu.Unlock()
	if got := c.b.do(2, "LLEN {a}list"); got != fmt.Sprint(":", writes) || writes < 5 {
		t.Errorf("the list has %s of %d elements", got, writes)
	}
}

func TestANewPrimaryEndsTheMove(t *testing.T) {
	for _, at := range []verb{verbScan, verbFreeze, verbRelease, verbAcquired} {
		for _, who := range []side{source, target} {
			t.Run(fmt.Sprint(who, " before ", at), func(t *testing.T) {
				c := startCluster(t)
				c.a.fill()
				want, g := c.a.digest(), map[side]*testGroup{source: c.a, target: c.b}[who]
				reached, proceed := c.holdAt(at)
				c.a.migrate(c.b)
				reached()

				// The target's Mover can end only when its request has left.
				if g.mover.stop(); who == source {
					g.mover.Stop()
				}
				proceed()
				g.mover.Stop()
				g.start()

				// After the release, a target that is stopping may still win the race for etcd.
				owner, mv := c.a, c.settle()
				if mv.State == topology.Done {
					owner = c.b
				}
				if got := owner.digest(); got != want || at != verbRelease && (owner == c.b) != (at == verbAcquired) {
					t.Errorf("%s has %s, want %s; the move: %s %s", owner.name, got, want, mv.State, mv.Why)
				}
			})
		}
	}
}

func TestReleasedSlotsWaitForEtcd(t *testing.T) {
	c := startCluster(t)
	c.a.fill()
	want := c.a.digest()
	reached, proceed := c.holdAt(verbRelease)
	c.a.migrate(c.b)
	reached()
	c.etcd.SetDown(true)
	proceed()

	wait.For(c.t, "the source to give up", func() bool { return c.a.mover.currentExport() == nil })
	if a, b := c.a.eng.Marker(), c.b.eng.Marker(); a.Event != slot.Released || b.Event != slot.Importing {
		t.Fatalf("without etcd the markers are %s and %s", a.Event, b.Event)
	}
	c.etcd.SetDown(false)
	if mv := c.settle(); mv.State != topology.Failed || !strings.Contains(mv.Why, "etcd") || c.a.digest() != want {
		t.Errorf("the move: %s %s", mv.State, mv.Why)
	}
}

func (m *Mover) currentExport() *export {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.export
}

func TestWhatAbortsAMove(t *testing.T) {
	for why, happen := range map[string]func(c *testCluster){
		"on the source: a database was flushed": func(c *testCluster) { c.a.do(3, "FLUSHDB") },
		"flushed":                               func(c *testCluster) { c.a.do(0, "FLUSHALL") },
		"maxmemory":                             func(c *testCluster) { c.b.limit.Store(1); c.a.do(0, "SET {a}more v") },
		"with the digest": func(c *testCluster) {
			c.must(c.b.eng.Import(setEffect("{a}s", "damaged"), new(engine.Ticket)))
		},
		"the replica group b was flushed": func(c *testCluster) {
			ctx, cancel := context.WithCancel(c.t.Context())
			defer cancel()
			go c.b.mover.MakeWayForFlush(ctx)
			wait.For(c.t, "the abort", func() bool { return !c.b.mover.Moves()[0].Undecided() })
		},
	} {
		t.Run(why, func(t *testing.T) {
			c := startCluster(t)
			c.a.fill()
			reached, proceed := c.holdAt(verbFreeze)
			c.a.migrate(c.b)
			reached()
			happen(c)
			want := c.a.digest()
			proceed()
			if mv := c.settle(); mv.State != topology.Failed || !strings.Contains(mv.Why, why) || c.a.digest() != want {
				t.Errorf("the move: %s %s", mv.State, mv.Why)
			}
		})
	}
}

// A busy source has frames in memory that its log files do not have yet.
func TestAMoveBeginsWhileFramesAreUnwritten(t *testing.T) {
	c := startCluster(t)
	c.a.fill()
	write := func(v verb) {
		if v == verbStream {
			c.a.run(0, "SET {a}unwritten v", new(engine.Ticket))
		}
	}
	c.before.Store(&write)
	c.a.migrate(c.b)
	if mv := c.settle(); mv.State != topology.Done {
		t.Fatal(mv.Why)
	}
	if got := c.b.do(0, "GET {a}unwritten"); got != "$1 v" {
		t.Errorf("GET on the target: %s", got)
	}
}

func TestARefusedStreamGivesTheReasonOfTheAbort(t *testing.T) {
	c := startCluster(t)
	refuse := func(conn net.Conn) {
		l := newLink(conn)
		_, _ = receive[request](l)
		_ = l.answer(nil, nil, errors.New("no further stream"))
	}
	refuseLaterStreams := func(v verb) {
		if v == verbStream {
			c.a.serve.Store(&refuse)
		}
	}
	c.before.Store(&refuseLaterStreams)
	c.a.migrate(c.b)
	if mv := c.settle(); mv.State != topology.Failed || mv.Why != "on the source: no further stream" {
		t.Errorf("the move: %s %s", mv.State, mv.Why)
	}
}

func TestMovesOfOneGroupTakeTurns(t *testing.T) {
	c := startCluster(t)
	both := words("SLOTSRANGE 1 2 7 7 NODE " + c.b.peer.ID + " slotsrange 3 4 node " + c.c.peer.ID)
	reached, proceed := c.holdAt(verbFreeze)
	c.must(c.a.mover.Migrate(t.Context(), both))
	reached()
	if moves := c.a.mover.Moves(); moves[0].State != topology.Copying || moves[1].State != topology.Queued {
		t.Errorf("the moves are %s and %s", moves[0].State, moves[1].State)
	}
	if err := c.b.mover.Cancel(t.Context()); err != ErrNoMoves {
		t.Errorf("the target cancels: %v", err)
	}
	c.must(c.a.mover.Cancel(t.Context()))
	proceed()

	var w resp.Writer
	c.a.mover.WriteMigrations(&w)
	if text := string(w.Buf); strings.Count(text, "cancelled") != 2 || !strings.Contains(text, "\r\n1-2 7-7\r\n") {
		t.Errorf("GETSLOTMIGRATIONS: %q", text)
	}
	c.must(c.a.mover.Migrate(t.Context(), both))
	c.settle()
	if b, c := c.b.eng.Marker().Owned.String(), c.c.eng.Marker().Owned.String(); b != "1-2,7" || c != "3-4" {
		t.Errorf("the targets have %s and %s", b, c)
	}
}

func TestAGroupThatIsGoneBlocksNoOther(t *testing.T) {
	c := startCluster(t)
	c.b.mover.Stop()
	c.a.migrate(c.b)
	c.must(c.a.mover.Cancel(t.Context()))
	c.a.migrate(c.c)
	wait.For(c.t, "the second move", func() bool { return c.c.eng.Marker().Owned == upperHalf })
}

// The texts are those of Valkey 9.1.
func TestOrdersThatAreRefused(t *testing.T) {
	c := startCluster(t)
	m := *c.a.source.Map()
	m.Topology = &topology.Topology{
		Groups: []topology.Group{
			{Name: "a", Slots: slot.SetOf(slot.Range{Last: 99})}, {Name: "b", Slots: upperHalf.Union(slot.SetOf(slot.Range{
				First: 100, Last: 199,
			}))},
		},
		Moves: []topology.Move{{State: topology.Copying, Slots: slot.SetOf(slot.Range{First: 50, Last: 60})}},
	}
	for line, want := range map[string]string{
		"slotsrange 1 2":                                  "syntax error",
		"foo 1 2 node B":                                  "syntax error",
		"slotsrange 1 2 node B foo":                       "syntax error",
		"slotsrange 1 node B x":                           "Invalid or out of range slot",
		"slotsrange 1 16384 node B":                       "Invalid or out of range slot",
		"slotsrange 1 2 3":                                "No end slot for final slot range",
		"slotsrange 2 1 node B":                           "Start slot number 2 is greater than end slot number 1.",
		"slotsrange a 1 node B":                           "No slot ranges specified",
		"slotsrange 1 2 node abc":                         "Invalid node name: abc",
		"slotsrange 1 2 node C":                           "Unknown node name: " + c.c.peer.ID,
		"slotsrange 1 2 node A":                           "Target node can not be this node.",
		"slotsrange 200 201 node B":                       "Slot 200 has no node served.",
		"slotsrange 99 100 node B":                        "Requested slots span multiple shards",
		"slotsrange 100 101 node B":                       "Slots are not served by this node.",
		"slotsrange 1 5 3 7 node B":                       "Slot range 3-7 overlaps with previous range 1-5.",
		"slotsrange 1 5 node B slotsrange 3 7 node B":     "Slot ranges in migrations overlap",
		"slotsrange 1 5 node B slotsrange 40 70 node abc": "I am already migrating slot 50.",
	} {
		args := words(strings.NewReplacer("A", c.a.peer.ID, "B", c.b.peer.ID, "C", c.c.peer.ID).Replace(line))
		if orders, err := ParseOrders(args, &m, "a"); orders != nil || fmt.Sprint(err) != want {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}

// The source's clients write ten times as fast as the target follows, unless they are braked.
func TestTheBrakeMakesACopyConverge(t *testing.T) {
	const write, follow = time.Microsecond, 10 * time.Microsecond // for each frame
	var p pace
	var now time.Time
	s := copyState{at: []log.Cursor{{Generation: 1}}}
	tail := s.at[0]
	pass := func(d time.Duration) {
		now = now.Add(d)
		tail.Offset += uint64(d / (write + p.brake))
		s.at[0].Offset = min(tail.Offset, s.at[0].Offset+uint64(d/follow))
		p.steer(&s, []log.Cursor{tail}, now)
	}

	var most uint64
	for range 600 {
		pass(pollEvery)
		most = max(most, p.behind)
	}
	if limit := uint64(3 * tolerance / write); most > limit {
		t.Errorf("during the scan the target was %d frames behind, more than %d", most, limit)
	}

	for laps := 0; ; laps++ {
		frames := p.behind + 1000
		lap := time.Duration(frames) * follow
		tail.Offset += 1000
		if pass(lap); p.closeEnough(lap, int64(frames)*100) {
			if lap > 2*shortLap {
				t.Errorf("the slots are released after %d laps, the last of %s", laps, lap)
			}
			return
		}
	}
}
