package failover

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/netns"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// publisher sends the numbers from 1 on to a channel of its own.
type publisher struct {
	channel string
	node    *group.Node
	// ordinary says that it uses the ordinary port, whose connections end in a handover.
	ordinary bool
	// writes says that a write comes before each message, which then waits for the commit.
	writes bool

	sent         int
	acknowledged []int
}

// burst publishes a few messages in one pipeline.
func (p *publisher) burst(c *wire.Conn, total *atomic.Int64) error {
	const size = 5
	first, replies := p.sent+1, 1
	for range size {
		if p.sent++; p.writes {
			replies = 2
			c.Queue(wire.Bytes("SET", strconv.Itoa(p.sent), ""))
		}
		c.Queue(wire.Bytes("PUBLISH", p.channel, strconv.Itoa(p.sent)))
	}
	if err := c.Flush(); err != nil {
		return err
	}
	for number := first; number <= p.sent; number++ {
		for range replies {
			if r, err := c.Read(); err != nil || r.IsError() {
				return errors.Join(err, r.Err())
			}
		}
		p.acknowledged = append(p.acknowledged, number)
		total.Add(1)
	}
	return nil
}

func (p *publisher) run(w *world, stopped *atomic.Bool, total *atomic.Int64) {
	addr := p.node.PrimaryAddr()
	if p.ordinary {
		addr = p.node.Addr()
	}
	for !stopped.Load() {
		c, err := proc.DialFrom(w.clients, addr)
		if err == nil {
			for c.Timeout = group.Patience; err == nil && !stopped.Load(); time.Sleep(10 * time.Millisecond) {
				err = p.burst(c, total)
			}
			c.Close()
		}
		if err != nil && !p.ordinary && !stopped.Load() {
			w.t.Errorf("publisher %s: %v", p.channel, err)
			return
		}
	}
}

// subscriber notes the numbers that it gets, by channel.
type subscriber struct {
	name string
	mu   sync.Mutex
	got  map[string][]int
	err  error
}

const setEvents = "__keyevent@0__:set"

func startSubscriber(w *world, n *group.Node, request ...string) *subscriber {
	s, c := &subscriber{name: request[0] + " through node " + n.Name, got: map[string][]int{}}, w.session(n)
	w.send(c, request)
	for range request[1:] {
		_, err := c.Read()
		must(w.t, err)
	}
	go func() {
		for s.err == nil {
			r, err := c.Read()
			s.mu.Lock()
			if s.err = err; err == nil {
				channel, body := r.Elems[len(r.Elems)-2].Text(), r.Elems[len(r.Elems)-1].Text()
				number, _ := strconv.Atoi(body)
				s.got[channel] = append(s.got[channel], number)
			}
			s.mu.Unlock()
		}
	}()
	return s
}

// check waits for the last of the wanted numbers on a channel, and checks that none is missing.
// With once, the numbers must also rise.
func (s *subscriber) check(w *world, channel string, want []int, once bool) {
	var got []int
	var broke error
	w.waitFor(s.name+" to get all of "+channel, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		got, broke = s.got[channel], s.err
		return broke != nil || len(got) > 0 && got[len(got)-1] >= want[len(want)-1]
	})
	must(w.t, broke)

	has := map[int]bool{}
	for i, number := range got {
		if has[number] = true; once && i > 0 && number <= got[i-1] {
			w.t.Errorf("%s, %s: got %v", s.name, channel, got[max(i-3, 0):min(i+3, len(got))])
		}
	}
	var missing []int
	for _, number := range want {
		if !has[number] {
			missing = append(missing, number)
		}
	}
	if missing != nil {
		w.t.Errorf("%s, %s: %d messages are missing, from %d on", s.name, channel, len(missing), missing[0])
	}
}

// waitExchange waits until each node has its connection for messages to each other one. Loaded
// scripts take the same way.
func (w *world) waitExchange() {
	for _, from := range w.Nodes {
		sha := from.Must("SCRIPT", "LOAD", fmt.Sprintf("return %q", from.Name)).Text()
		for _, to := range w.Others(from) {
			w.waitFor("the script on node "+to.Name, func() bool {
				return to.Must("SCRIPT", "EXISTS", sha).Elems[0].Text() == "1"
			})
		}
	}
}

func TestHandOverLosesNoMessage(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	t.Logf("seed %d", *seedFlag)
	const handovers, messages = 20, 10_000
	w, _, _, _ := startWorld(t, setup{failoverTime: 10 * time.Second, flags: []string{"--notify-keyspace-events", "E$"}})
	w.waitExchange()

	var publishers []*publisher
	channels := []string{"SUBSCRIBE", setEvents}
	for i, n := range w.Nodes {
		moving := &publisher{channel: "news:primary-port:" + n.Name, node: n, writes: i == 0}
		staying := &publisher{channel: "news:port:" + n.Name, node: n, ordinary: true}
		publishers, channels = append(publishers, moving, staying), append(channels, moving.channel, staying.channel)
	}
	var subscribers []*subscriber
	for _, n := range w.Nodes {
		subscribers = append(subscribers, startSubscriber(w, n, channels...), startSubscriber(w, n, "PSUBSCRIBE", "*"))
	}

	var running sync.WaitGroup
	var stopped atomic.Bool
	var total atomic.Int64
	stop := func() { stopped.Store(true); running.Wait() }
	defer stop()
	for _, p := range publishers {
		running.Go(func() { p.run(w, &stopped, &total) })
	}

	// In every other handover one link is slow, so messages reach the nodes at different times.
	rng := newRand(0)
	for i := 1; i <= handovers && !t.Failed(); i++ {
		primary, _, _ := w.roles()
		from := oneOf(rng, w.Nodes)
		slow, next := oneOf(rng, w.Others(from)), oneOf(rng, w.Others(primary))
		w.net.Heal()
		if i%2 == 0 {
			w.step("the link from node %s to node %s is slow", from.Name, slow.Name)
			w.net.Set(hostOf(from), hostOf(slow), netns.Fault{Delay: 60 * time.Millisecond})
		}
		goal := total.Load() + messages/handovers
		w.waitFor("more messages", func() bool { return total.Load() >= goal || t.Failed() })
		w.step("from node %s to node %s", primary.Name, next.Name)
		w.handOver(next)
	}
	w.net.Heal()
	goal := total.Load() + messages/handovers
	w.waitFor("the last messages", func() bool { return total.Load() >= goal || t.Failed() })
	stop()

	for _, s := range subscribers {
		for _, p := range publishers {
			s.check(w, p.channel, p.acknowledged, true)
		}
		s.check(w, setEvents, publishers[0].acknowledged, false)
	}
	w.step("%d messages on %s", total.Load(), strings.Join(channels[2:], ", "))
}
