package server

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// TestHotKeys checks what HOTKEYS counts of transactions and scripts, that SAMPLE leaves commands
// out, and that a session ends by itself.
func TestHotKeys(t *testing.T) {
	s := start(t, testOptions{})
	c := s.client()
	c.want("HOTKEYS START METRICS 1 NET COUNT 2 DURATION 1", "+OK")
	for range 10 {
		c.want("SET hot 1", "+OK")
	}
	c.want("MULTI", "+OK")
	c.want("GET warm", "+QUEUED")
	c.want("GET warm", "+QUEUED")
	c.want("EXEC", "*[nil nil]")
	c.want("GET cold", "nil")
	if got := c.do("HOTKEYS GET"); !strings.Contains(got, "total-net-bytes :428 by-net-bytes *[hot :340 warm :60]") {
		t.Error(got)
	}
	wait.For(t, "the session ends", func() bool { return strings.Contains(c.do("HOTKEYS GET"), "tracking-active :0") })
	c.want("HOTKEYS START METRICS 1 NET SAMPLE 1000000000000", "+OK")
	c.want("SET hot 1", "+OK")
	if got := c.do("HOTKEYS GET"); !strings.Contains(got, "all-slots :34 ") || !strings.Contains(got, "by-net-bytes *[]") {
		t.Error(got)
	}
}
