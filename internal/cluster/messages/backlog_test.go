package messages

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
)

// arrive returns the bodies of the messages that a subscriber from a position has missed.
func (n *node) arrive(at Position) (bodies []string, ok bool) {
	n.Await(at)
	ok = n.Arrive(at, func(missed []Message) {
		for _, m := range missed {
			bodies = append(bodies, string(m.Body))
		}
	})
	return bodies, ok
}

func (n *node) wantMissed(t *testing.T, at Position, want ...string) {
	t.Helper()
	if got, ok := n.arrive(at); !ok || !slices.Equal(got, want) {
		t.Fatalf("the subscriber gets %q, %t; want %q", got, ok, want)
	}
}

func TestSubscriberGetsWhatItHasMissed(t *testing.T) {
	inGroup(t, func(t *testing.T, a, b, c *node) {
		for _, n := range []*node{a, b, c} {
			publish(n, "had")
			synctest.Wait()
		}
		at := a.Leave(func() {})
		b.wantMissed(t, at)

		if b.Notify([]byte("ch"), []byte("of a replica")) {
			t.Error("a replica keeps a notification")
		}
		b.Serving(&replgroup.Record{Epoch: 2, Primary: "b", HandedOver: true})
		for _, n := range []*node{c, a, b, c} {
			publish(n, n.peer.ID)
			synctest.Wait()
		}
		b.Notify([]byte("ch"), []byte("event"))
		b.wantMissed(t, at, "c", "a", "b", "c", "event")
		b.wantMissed(t, nil) // from a primary of an older version
	})
}

func TestSuccessorWaitsForWhatTheSubscriberHas(t *testing.T) {
	inGroup(t, func(t *testing.T, a, b, c *node) {
		// A script keeps the message on its way from c to b.
		stalled := make(chan struct{})
		b.with(func() { b.stalled = stalled })
		c.Send(Message{Kind: FlushScripts})
		publish(c, "had")
		synctest.Wait()
		at := a.Leave(func() {})
		if got, ok := b.arrive(at); ok {
			t.Errorf("the subscriber gets %q, and would get a message twice", got)
		}
		time.AfterFunc(100*time.Millisecond, func() { close(stalled) })
		b.wantMissed(t, at)
	})
}

func TestSubscriberThatComesTooLate(t *testing.T) {
	for name, happen := range map[string]func(*node){
		"time": func(n *node) { publish(n, "missed"); time.Sleep(time.Minute) },
		"size": func(n *node) { publish(n, strings.Repeat("x", backlogBytes)) },
		"volume": func(n *node) {
			for range 3 {
				publish(n, strings.Repeat("x", backlogBytes/3))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, func(t *testing.T, a, b, _ *node) {
				at := a.Leave(func() {})
				happen(b)
				if _, ok := b.arrive(at); ok {
					t.Error("the subscriber continues with a gap")
				}
				settle()
				b.wantMissed(t, a.Leave(func() {}))
			})
		})
	}
}

func TestNodeThatWasDownWaitsForNothing(t *testing.T) {
	inGroup(t, func(t *testing.T, a, b, c *node) {
		b.setDown(true)
		publish(c, "dropped")
		settle()
		b.setDown(false)
		b.wantMissed(t, a.Leave(func() {}))
	})
}

func TestFlush(t *testing.T) {
	inGroup(t, func(t *testing.T, a, b, _ *node) {
		took := func() time.Duration {
			began := time.Now()
			a.Flush()
			return time.Since(began)
		}
		stalled := make(chan struct{})
		b.with(func() { b.stalled = stalled })
		a.Send(Message{Kind: FlushScripts})
		if got := took(); got != a.o.FailoverTime/2 {
			t.Errorf("Flush waits for %s for a node that is stuck", got)
		}
		time.AfterFunc(100*time.Millisecond, func() { close(stalled) })
		if got := took(); got != 100*time.Millisecond {
			t.Errorf("Flush waits for %s for a node that is slow", got)
		}
		b.setDown(true)
		publish(a, "dropped")
		if got := took(); got != 0 {
			t.Errorf("Flush waits for %s for a node that is down", got)
		}
	})
}
