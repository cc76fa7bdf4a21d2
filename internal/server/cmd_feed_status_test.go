package server

import (
	"strings"
	"testing"
)

// TestFollowStatus has a reply with fewer events than COUNT, which has not caught up all the same.
func TestFollowStatus(t *testing.T) {
	c := start(t, testOptions{}).client()
	position := "$"
	follow := func(events int, status string) {
		t.Helper()
		reply := c.do("FEED.FOLLOW " + position + " KEYSONLY COUNT 2 WITHSTATUS")
		if strings.Count(reply, "[op ") != events || !strings.HasSuffix(reply, "] "+status+"]") {
			t.Fatalf("got %s, want %d events and %s", reply, events, status)
		}
		position, _, _ = strings.Cut(strings.TrimPrefix(reply, "*["), " ")
	}
	follow(0, "primary")
	c.want("SET a 1", "+OK")
	c.want("MSET a 2 b 2", "+OK")
	follow(1, "behind")
	follow(2, "primary")
	c.want("FLUSHALL", "+OK")
	follow(1, "primary")
	follow(0, "primary")
}
