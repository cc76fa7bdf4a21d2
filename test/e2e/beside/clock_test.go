package beside

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/failpoint"
	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// buildWithFailpoints builds a kevy whose clock a test can shift.
func buildWithFailpoints(t *testing.T) string {
	const root = "../../.."
	overlay, err := failpoint.Overlay(root, t.TempDir())
	check(t, err)
	binary := filepath.Join(t.TempDir(), "kevy")
	build := exec.Command("go", "-C", root, "build", "-overlay", overlay, "-o", binary, "./cmd/kevy")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return binary
}

func TestModelWithAnotherClock(t *testing.T) {
	tier.Full(t)
	binary := buildWithFailpoints(t)
	onEachPeer(t, func(t *testing.T, peer string) {
		for _, ahead := range []time.Duration{5 * time.Second, 50 * time.Millisecond, -5 * time.Second} {
			t.Run(ahead.String(), func(t *testing.T) {
				p, dir := startRedis(t, peer), t.TempDir()
				check(t, faults.Write(dir, faults.Set{ClockShift: -ahead}))
				kevy, err := proc.StartBinary(binary, filepath.Join(dir, "data"), "--replicaof", "127.0.0.1",
					strconv.Itoa(p.redis.Port), "--shards", "1")
				check(t, err)
				defer kevy.KillAndCheck(t)
				p.kevy, p.ahead = kevy, ahead

				p.undoWrongExpire()
				runModel(t, p, peer)
			})
		}
	})
}

// undoWrongExpire lets keys expire by a wrong TTL, and brings them back.
func (p *pair) undoWrongExpire() {
	p.repeat(100, "SET k# good")
	flags := p.accident(func() { p.repeat(100, "PEXPIRE k# 500") })
	wait.For(p.t, "the expiries", func() bool { return p.Lines("DBSIZE") == "0" })
	p.synced()

	_, preview, _ := proc.Run(p.t, append([]string{"undo", "--addr", p.kevy.Addr, "--dry-run"}, flags...)...)
	contains(p.t, preview, "100 keys")
	p.undo(flags...)
	p.want("DBSIZE", "100")
	p.want("TTL k7", "-1")
}

func TestUndoOfShortFieldTTL(t *testing.T) {
	p := startPair(t, "redis88")
	p.Lines("HSET h a 1 b 2", "HSET whole a 1")
	flags := p.accident(func() { p.Lines("HPEXPIRE h 300 FIELDS 1 a", "HPEXPIRE whole 300 FIELDS 1 a") })
	wait.For(t, "the expiries", func() bool { return p.Lines("HEXISTS h a")+p.Lines("HEXISTS whole a") == "00" })
	p.undo(flags...)
	p.want("HGET h a", "1")
	p.want("HGET whole a", "1")
}
