package kafka_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// TestOutboxRecipe runs the commands of a section of the manual. It changes only their ports, and
// waits where a person would.
func TestOutboxRecipe(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/relay.md")
	check(t, err)
	_, section, _ := strings.Cut(string(page), "\n## Publish an outbox\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```(?:sh|text)\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 4 {
		t.Fatalf("the recipe has %d blocks, want the relay, the transaction, the consumer and its output", len(blocks))
	}

	b, server, dir := start(t), proc.ForTest(t, "--shards", "1"), t.TempDir()
	kevy, err := proc.Kevy()
	check(t, err)
	check(t, os.Symlink(kevy, filepath.Join(dir, "kevy")))
	ports := strings.NewReplacer("127.0.0.1:6379", server.Addr, "127.0.0.1:9092", b.ListenAddrs()[0],
		"redis-cli", fmt.Sprint("redis-cli -p ", server.Port))
	shell := func(script string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", ports.Replace(script))
		cmd.Dir = dir
		return cmd
	}
	run := func(script string) string {
		out, err := shell(script).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s (the test needs Debian's redis-tools and kcat)", script, err, out)
		}
		return string(out)
	}

	log, err := os.Create(filepath.Join(dir, "relay.log"))
	check(t, err)
	defer log.Close()
	logged := func() []byte { text, _ := os.ReadFile(log.Name()); return text }
	await := func(condition func() bool) {
		if !wait.Within(wait.Limit, condition) {
			t.Fatalf("the relay makes no progress:\n%s", logged())
		}
	}

	relay := shell(blocks[0][1] + "wait")
	relay.Stderr, relay.SysProcAttr = log, &syscall.SysProcAttr{Setpgid: true}
	relay.Cancel = func() error { return syscall.Kill(-relay.Process.Pid, syscall.SIGKILL) }
	check(t, relay.Start())
	t.Cleanup(func() { _ = relay.Wait() })
	await(func() bool { return bytes.Contains(logged(), []byte("the relay is running")) })

	run(blocks[1][1])
	await(func() bool {
		return slices.ContainsFunc(b.PartitionInfos("orders"), func(p *kfake.PartitionInfo) bool {
			return p.LastStableOffset > 0
		})
	})
	if got, want := run(blocks[2][1]), blocks[3][1]; got != want {
		t.Errorf("the consumer prints %q, want %q", got, want)
	}
}
