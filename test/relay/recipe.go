package relaytest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

var codeBlock = regexp.MustCompile("(?s)```(?:sh|text)\n(.*?)```")

// Recipe runs a section of docs/guides/relay.md that has three blocks: commands that start a relay,
// a query, and its output. It changes only the addresses: that of kevy, and the sink's from shown
// to actual. It repeats the query until the relay has done its work.
func Recipe(t *testing.T, heading, shown, actual string) {
	page, err := os.ReadFile("../../../docs/guides/relay.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := codeBlock.FindAllStringSubmatch(section, -1)
	if len(blocks) != 3 {
		t.Fatalf("the section %q has %d blocks, want 3", heading, len(blocks))
	}
	setup, query, want := blocks[0][1], blocks[1][1], blocks[2][1]

	server, dir := proc.ForTest(t, "--shards", "1"), t.TempDir()
	kevy, err := proc.Kevy()
	must(t, err)
	must(t, os.Symlink(kevy, filepath.Join(dir, "kevy")))
	addresses := strings.NewReplacer(shown, actual, "127.0.0.1:6379", server.Addr,
		"redis-cli", fmt.Sprint("redis-cli -p ", server.Port))
	shell := func(script string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", addresses.Replace(script))
		cmd.Dir = dir
		return cmd
	}

	// The relay is a job of the shell, and ends with the shell's process group.
	relay := shell("exec >output 2>&1\n" + setup + "wait")
	relay.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	relay.Cancel = func() error { return syscall.Kill(-relay.Process.Pid, syscall.SIGKILL) }
	must(t, relay.Start())
	t.Cleanup(func() { _ = relay.Wait() })

	var got []byte
	if !wait.Within(patience, func() bool {
		time.Sleep(100 * time.Millisecond)
		got, err = shell(query).CombinedOutput()
		return err == nil && strings.TrimSpace(string(got)) == strings.TrimSpace(want)
	}) {
		output, _ := os.ReadFile(filepath.Join(dir, "output"))
		t.Errorf("%sprints %q, %v; want %q. The commands before it have printed:\n%s", query, got, err, want, output)
	}
}
