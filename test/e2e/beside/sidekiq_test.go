package beside

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestSidekiqAfterEmptyRestart loses a backlog of jobs with a Redis that has no persistence.
func TestSidekiqAfterEmptyRestart(t *testing.T) {
	tier.Full(t)
	const backlog, application = 2000, "../../clients/sidekiq/jobs.rb"
	p := startPair(t, "redis88")
	if _, err := exec.LookPath("sidekiq"); err != nil && os.Getenv("CI") == "" {
		t.Skip("sidekiq is not installed (apt-get install ruby-sidekiq)")
	}
	ran, hurry := filepath.Join(t.TempDir(), "ran"), filepath.Join(t.TempDir(), "hurry")
	start := func(args ...string) {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Env = append(os.Environ(), "KEVY_ADDR="+p.redis.Addr, "RAN="+ran, "HURRY="+hurry, fmt.Sprint("BACKLOG=", backlog))
		check(t, cmd.Start())
		t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	}
	hasRun := func() []string {
		text, _ := os.ReadFile(ran)
		return strings.Fields(string(text))
	}
	start("ruby", application, "produce")
	wait.For(t, "the backlog", func() bool { n, _ := strconv.Atoi(p.Lines("LLEN queue:default")); return n >= backlog })
	start("sidekiq", "-c", "1", "-r", application)
	wait.For(t, "the first job", func() bool { return len(hasRun()) > 0 })

	check(t, p.redis.Kill())
	wait.For(t, "the link to end", func() bool { return !strings.Contains(ask(t, p.kevy.Addr, "ROLE"), "connected") })
	queue := ask(t, p.kevy.Addr, "LRANGE", "queue:default", "0", "-1")
	waiting := regexp.MustCompile(`"args":\[(\d+)]`).FindAllStringSubmatch(queue, -1)
	if len(waiting) < backlog/2 {
		t.Fatalf("only %d jobs were waiting", len(waiting))
	}

	// New jobs arrive before kevy's copy, after it, and during the undo.
	check(t, p.kevy.Freeze())
	p.redis = p.redis.Again(t)
	p.Client = wire.DialT(t, p.redis.Addr).For(t)
	wait.For(t, "a new job", func() bool { return p.Lines("EXISTS queues") == "1" })
	check(t, p.kevy.Thaw())
	p.synced()

	_, rows, _ := proc.Run(t, "history", "--addr", p.kevy.Addr, "--count", "1")
	contains(t, rows, "copy")
	p.runPrinted(rows)
	check(t, os.WriteFile(hurry, nil, 0o644))
	wait.NoComplaint(t, "the jobs that were waiting", func() string {
		done := hasRun()
		for _, job := range waiting {
			if !slices.Contains(done, job[1]) {
				return "job " + job[1] + " has not run"
			}
		}
		return ""
	})
}
