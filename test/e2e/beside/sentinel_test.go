package beside

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/server"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// startSentinel starts a Sentinel that monitors the Redis as "main", with further settings.
func (p *pair) startSentinel(settings ...string) *proc.Server {
	file := filepath.Join(p.t.TempDir(), "sentinel.conf")
	lines := append([]string{fmt.Sprintf("sentinel monitor main 127.0.0.1 %d 1", p.redis.Port)}, settings...)
	check(p.t, os.WriteFile(file, []byte(strings.Join(lines, "\nsentinel ")+"\n"), 0o644))
	port, err := proc.FreePort()
	check(p.t, err)
	sentinel, err := proc.StartSentinel(port, file)
	if errors.Is(err, proc.ErrNoSentinel) && os.Getenv("CI") == "" {
		p.t.Skip(err)
	}
	check(p.t, err)
	p.t.Cleanup(func() { sentinel.Kill() })
	return sentinel
}

// loadForEver replaces the kevy by the stand-in of a follower that loads its keys.
func (p *pair) loadForEver() {
	check(p.t, p.kevy.Stop())
	cfg := config.Default()
	cfg.Bind, cfg.Port = []string{"127.0.0.1"}, int64(p.kevy.Port)
	cfg.ReplicaPriority, cfg.Announced = 0, false
	p.t.Cleanup(server.StandIn(cfg, time.Now(), func() float64 { return 0 }, slog.New(slog.DiscardHandler)))
}

// With a failover-timeout of an hour, a failover that waits for the follower never ends here.
func TestFailoverDoesNotWaitForTheFollower(t *testing.T) {
	tier.Full(t)
	for state, bringAbout := range map[string]func(p *pair){
		"gone":    func(p *pair) { check(p.t, p.kevy.Kill()) },
		"healthy": func(*pair) {},
		"stuck":   func(p *pair) { p.Lines("VADD v VALUES 2 1 0 a") },
		"full":    func(p *pair) { contains(p.t, ask(p.t, p.kevy.Addr, "CONFIG", "SET", "maxmemory", "1"), "OK") },
		"loading": (*pair).loadForEver,
		"frozen":  func(p *pair) { check(p.t, p.kevy.Freeze()) },
	} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			p := startPair(t, "redis88")
			for range 2 {
				r := startRedis(t, "redis88", "--replicaof", "127.0.0.1", strconv.Itoa(p.redis.Port))
				wait.For(t, "a replica", func() bool { return r.Info("master_link_status") == "up" })
			}
			settings := []string{"down-after-milliseconds main 3000", "failover-timeout main 3600000"}
			if state == "frozen" {
				settings = append(settings, "parallel-syncs main 2") // as the guide says
			}
			sentinel := p.startSentinel(settings...)
			wait.Match(t, "Sentinel to find all", "slaves=3", func() string { return ask(t, sentinel.Addr, "INFO") })

			bringAbout(p)
			p.Lines("SET k v", "WAIT 2 0")
			began := time.Now()
			check(t, p.redis.Kill())
			wait.Match(t, "the end of the failover", `\+switch-master`, sentinel.Log)
			t.Logf("the failover took %s", time.Since(began).Round(100*time.Millisecond))
			if state == "stuck" {
				contains(t, ask(t, p.kevy.Addr, "INFO"), "master_link_status:down")
			}
		})
	}
}
