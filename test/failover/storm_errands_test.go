package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

const probeKey = "probe"

// errands are the single commands that a storm sends while its faults last.
type errands struct {
	running sync.WaitGroup
	erasing sync.Mutex // a flush or an undo is under way

	forgets   atomic.Int32 // that this round has sent
	forgotten string       // the point of PAST.FORGET at the end of the last round
	answers   sync.Map     // of PAST.AT in this round: the value by the time
}

// errandKinds are the errands. send reports whether the command has succeeded.
var errandKinds = []struct {
	name     string
	needs    traits
	anywhere bool // it also goes to replicas
	send     func(s *storm, c *wire.Conn, rng *rand.Rand) bool
}{
	{"FAILOVER", 0, false, plainErrand("FAILOVER")},
	{"BGSAVE", 0, true, plainErrand("BGSAVE")},
	{"a large bitmap", 0, false, plainErrand("SETBIT", "bitmap", strconv.Itoa(64<<20), "1")},
	{"a large value", 0, false, func(_ *storm, c *wire.Conn, rng *rand.Rand) bool {
		value := make([]byte, 1+rng.IntN(1<<20))
		_, _ = rand.NewChaCha8([32]byte{byte(rng.Uint32())}).Read(value) // it never fails
		_, err := c.Must("SET", "large", string(value))
		return err == nil
	}},
	{"PAST.UNDO", 0, false, undoDeletion},
	{"PAST.AT", erasing, true, askThePast},
	{"FLUSHALL", erasing, false, func(s *storm, c *wire.Conn, _ *rand.Rand) bool {
		if !s.erasing.TryLock() {
			return false
		}
		defer s.erasing.Unlock()
		return s.history.flush(c)
	}},
	{"PAST.FORGET", erasing, false, func(s *storm, c *wire.Conn, rng *rand.Rand) bool {
		s.forgets.Add(1)
		return plainErrand("PAST.FORGET", "BEFORE", "latest")(s, c, rng)
	}},
}

func plainErrand(args ...string) func(*storm, *wire.Conn, *rand.Rand) bool {
	return func(_ *storm, c *wire.Conn, _ *rand.Rand) bool {
		_, err := c.Must(args...)
		return err == nil
	}
}

// primary returns the node that has acknowledged the probe's last write, or any node before that.
func (s *storm) primary() *group.Node { return cmp.Or(s.judge.writerSince(time.Time{}), s.Nodes[0]) }

// sendErrand sends a random command, unless the world does not have that command.
func (s *storm) sendErrand() {
	e, n, rng := oneOf(s.rng, errandKinds), s.victim(), rand.New(rand.NewPCG(s.rng.Uint64(), 0))
	if !s.traits.has(e.needs) {
		return
	}
	if !e.anywhere {
		n = s.primary()
	}
	s.step("%s to node %s", e.name, n.Name)
	s.errand(n, func(c *wire.Conn) {
		if e.send(s, c, rng) {
			s.count(e.name + " done")
		}
	})
}

// errand runs f in the background, with a connection to a node if the node takes one.
func (s *storm) errand(n *group.Node, f func(*wire.Conn)) {
	s.running.Go(func() {
		c, err := proc.DialFrom(s.clients, n.Addr())
		if err != nil {
			return
		}
		defer c.Close()
		defer context.AfterFunc(s.t.Context(), c.Close)()
		c.Timeout = group.Patience
		f(c)
	})
}

// undoDeletion deletes a key and takes that back.
func undoDeletion(s *storm, c *wire.Conn, rng *rand.Rand) bool {
	if !s.erasing.TryLock() {
		return false
	}
	defer s.erasing.Unlock()
	key := fmt.Sprint("undo:", rng.Uint64())
	var r wire.Reply
	for _, args := range [][]string{{"SET", key, "value"}, {"DEL", key}, {"PAST.UNDO", "COMMAND", "DEL", "KEY", key}} {
		var err error
		if r, err = c.Must(args...); err != nil {
			return false
		}
	}

	// After a PAST.FORGET there is nothing to undo.
	if keys, ok := r.Field("keys"); !ok || keys.Text() != "1" {
		return false
	}
	got, err := c.Must("GET", key)
	if err == nil && got.Text() != "value" {
		s.t.Errorf("PAST.UNDO has answered %s, and the key is %s", flatten(&r), &got)
	}
	return err == nil
}

// askThePast notes what the probe had written a moment ago.
func askThePast(s *storm, c *wire.Conn, _ *rand.Rand) bool {
	at := strconv.FormatInt(time.Now().UnixMilli()-20, 10)
	r, err := c.Must("PAST.AT", at, "GET", probeKey)
	if err == nil {
		s.answers.Store(at, fmt.Sprintf("%.12q", r.Text()))
	}
	return err == nil
}

// checkErrands checks that the past has not changed, and that no node forgets by itself.
func (s *storm) checkErrands() {
	s.t.Helper()
	for at, then := range s.answers.Range {
		r, err := s.WaitPrimary().Do("PAST.AT", at.(string), "GET", probeKey)
		if now := fmt.Sprintf("%.12q", r.Text()); err == nil && !r.IsError() && !s.lost && now != then {
			s.t.Errorf("PAST.AT %s has answered %s, and now answers %s", at, then, now)
		}
	}
	s.answers.Clear()

	// A node that has taken a full copy has nothing to forget, and may know no point.
	var points []string
	s.Wait("all nodes to forget the same", func() error {
		points = nil
		for _, n := range s.Nodes {
			r, err := n.Do("INFO", "persistence")
			if err = errors.Join(err, r.Err()); err != nil {
				return err
			}
			if _, rest, found := strings.Cut(r.Text(), "forget_before:"); found {
				points = append(points, strings.Fields(rest)[0])
			}
		}
		if points = slices.Compact(points); len(points) > 1 {
			return fmt.Errorf("their points are %q", points)
		}
		return nil
	})
	if len(points) > 0 && points[0] != s.forgotten {
		if s.forgets.Load() == 0 && !s.lost {
			s.t.Errorf("the nodes have forgotten up to %s unasked; the point was %q", points[0], s.forgotten)
		}
		s.forgotten = points[0]
	}
	s.forgets.Store(0)
}
