package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/threshold"
)

// TestWorkOnALoop checks which requests refuse to run on an event loop. A refusal must leave no
// trace, and any other request must do what it does on a goroutine.
func TestWorkOnALoop(t *testing.T) {
	h := newHarness(t, 3)
	members := []string{"SADD", "big"}
	for i := range threshold.LoopWork + 1 {
		members = append(members, fmt.Sprint(i))
	}
	h.run(members...)
	for i := range threshold.LoopWork / workPerMatch {
		h.run("SET", fmt.Sprint("key:", i), "")
	}
	h.run("SADD", "small", "1", "2")
	h.run("ZADD", "z", "1", "2")
	h.run("MSET", "word", "abc", "text", strings.Repeat("abc", 1000))

	for request, refuses := range map[string]bool{
		"SUNION small none": false, "SUNION small big": true, "SUNION" + strings.Repeat(" small", 100): true,
		"SINTER small big": false, "SINTER big big": true, "SDIFF small big": false, "SDIFF big small": true,
		"SUNIONSTORE big small": false, "SUNIONSTORE d big": true, "SINTERSTORE d big big": true,
		"SDIFFSTORE d big": true, "SINTERCARD 2 big big": true, "SUNIONCARD 1 big": true, "SDIFFCARD 1 big": true,
		"ZUNION 2 z small": false, "ZUNION 2 z big": true, "ZINTER 2 z big": false, "ZINTER 1 big": true,
		"ZDIFF 2 big z": true, "ZINTERCARD 1 big": true, "ZUNIONSTORE big 1 z": false, "ZUNIONSTORE d 1 big": true,
		"ZINTERSTORE d 1 big": true, "ZDIFFSTORE d 1 big": true, "ZUNION x big": false, "ZUNIONSTORE d 9 big": false,
		"SINTERCARD 2 big big LIMIT 5": false, "SINTERCARD 2 big big LIMIT 0": true, "ZINTERCARD 1 big LIMIT 5": false,
		"SDIFFCARD 2 big small LIMIT 5": false, "SDIFFCARD 2 big big LIMIT 5": true, "SUNIONCARD 1 big LIMIT 5": false,
		"SORT small": false, "SORT big": true, "SORT_RO big BY *": true, "SORT text": false,
		"SORT big BY nosort LIMIT 0 9": false, "SORT big BY nosort LIMIT 0 9 STORE d": true, "SORT big LIMIT 0 9": true,
		"KEYS *": true, "KEYS k*": true, "KEYS key:7*": false, "KEYS key:7": false, "KEYS none*": false,
		"LCS word text": false, "LCS text text": true, "LCS big big": false,
	} {
		args := fields(request)
		h.plan(args)
		want := string(h.w.Buf) + showEffects(h.ctx.Planned())

		h.ctx.Reset()
		h.w.Buf, h.ctx.Hits, h.ctx.Misses = nil, 0, 0
		h.ctx.OnLoop, h.ctx.CanDefer = true, true
		h.ctx.Cmd.Plan(&h.ctx)
		got := string(h.w.Buf) + showEffects(h.ctx.Planned())

		switch refused := h.ctx.TakeTooLong(); {
		case refused != refuses:
			t.Errorf("%.40s: refused is %v", request, refused)
		case refused && (got != "" || h.ctx.Hits+h.ctx.Misses != 0 || h.ctx.TakeDeferred() != nil):
			t.Errorf("%.40s: the refusal has left a trace: %.40q", request, got)
		case !refused && got != want:
			t.Errorf("%.40s: %q, want %q", request, got, want)
		}
	}
}
