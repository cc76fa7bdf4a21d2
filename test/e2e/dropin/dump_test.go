package dropin

import (
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// onKevyAndRedis runs a test with the drop-in, and with the server whose habits it must keep.
func onKevyAndRedis(t *testing.T, test func(v *volume, program string)) {
	tier.Long(t)
	t.Run("kevy", func(t *testing.T) { test(newVolume(t), kevyAs(t, "redis-server")) })
	t.Run("redis", func(t *testing.T) { test(newVolume(t), proc.NeedPeer(t, "redis88")) })
}

// inImage has the defaults of the image.
var inImage = []string{"--dir", ".", "--dbfilename", "dump.rdb"}

func TestRulesAndStopWriteTheDump(t *testing.T) {
	onKevyAndRedis(t, func(v *volume, program string) {
		v.start(program, inImage...)
		v.Lines("SET k at-the-stop")
		v.stop(syscall.SIGTERM)
		if !strings.Contains(v.dump(), "at-the-stop") {
			v.t.Fatalf("the dump is %q", v.dump())
		}

		v.start(program, append(inImage, "--save", "1 1")...)
		v.Lines("SET k by-a-rule")
		wait.Match(v.t, "the rule", "by-a-rule", v.dump)
		wait.Match(v.t, "its end", "since_last_save:0", func() string { return v.Lines("INFO persistence") })
		v.Lines(`CONFIG SET save ""`, "SET k never")
		v.stop(syscall.SIGTERM)
		if !strings.Contains(v.dump(), "by-a-rule") {
			v.t.Fatalf("without rules the dump is %q", v.dump())
		}
	})
}

func TestErasureCoversTheDump(t *testing.T) {
	tier.Long(t)
	v := newVolume(t)
	v.start(kevyAs(t, "redis-server"), inImage...)
	v.Lines("SET k secret", "SAVE", "SET k public", "PAST.FORGET BEFORE now")
	wait.Match(t, "the erasure", "forget_pending:none", func() string { return v.Lines("INFO") })
	if !strings.Contains(v.dump(), "public") {
		t.Errorf("the dump is %q", v.dump())
	}
}
