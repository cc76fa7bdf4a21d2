package server

import (
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// A server without cluster-enabled gets markers as a replica of a replica group. It can't redirect,
// so it replies an error for the keys of other groups.
func TestOtherSlotsOutsideClusterMode(t *testing.T) {
	const refused = "-ERR the key is in another replica group*"
	s := start(t, testOptions{})
	c, waiter := s.client(), s.client()
	c.want("MSET a 1 b 2", "+OK")
	waiter.send("XREAD BLOCK 0 STREAMS {a}s $")
	wait.For(t, "the client waits", func() bool { return s.eng.Stats().WaitedKeys == 1 })

	var a slot.Set
	a.Add(slot.Of([]byte("a")))
	if _, err := s.eng.Mark(func(*slot.Marker, int64) (*slot.Marker, error) {
		return &slot.Marker{Event: slot.Ceded, Slots: a, Owned: slot.All().Without(a)}, nil
	}, 0); err != nil {
		t.Fatal(err)
	}
	if got := waiter.read(); !fits(got, refused) {
		t.Errorf("the waiting client gets %q", got)
	}
	for _, line := range []string{"GET a", "MGET b a", "SORT a", tooLongForLoop("a"), "EVAL return(1) 1 a"} {
		c.want(line, refused)
	}
	c.want("MULTI", "+OK")
	c.want("GET a", "+QUEUED")
	c.want("EXEC", refused)
	c.want("GET b", "2")
	c.want("KEYS *", "*[b]")
	c.want(keysOffTheLoop, "*[b]")
}
