package beside

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// consumer is a running kevy feed relay or kevy feed tail.
type consumer struct {
	t    testing.TB
	cmd  *exec.Cmd
	log  proc.Output
	done chan struct{}
}

func startConsumer(t testing.TB, args ...string) *consumer {
	binary, err := proc.Kevy()
	check(t, err)
	c := &consumer{t: t, cmd: exec.Command(binary, append([]string{"feed"}, args...)...), done: make(chan struct{})}
	c.cmd.Stderr = &c.log
	check(t, c.cmd.Start())
	go func() { _ = c.cmd.Wait(); close(c.done) }()
	t.Cleanup(c.kill)
	return c
}

func (c *consumer) kill() {
	_ = c.cmd.Process.Kill() // it may have ended
	<-c.done
}

func (c *consumer) says(pattern string) *consumer {
	c.t.Helper()
	wait.Match(c.t, "the log", pattern, c.log.String)
	return c
}

func (c *consumer) exits(code int, pattern string) {
	c.t.Helper()
	<-c.says(pattern).done
	if got := c.cmd.ProcessState.ExitCode(); got != code {
		c.t.Fatalf("exit code %d, want %d:\n%s", got, code, &c.log)
	}
}

// hook is a webhook, and the way to start its relay.
type hook struct {
	p             *pair
	url, stateDir string
	got           proc.Output
}

func (p *pair) newHook() *hook {
	h := &hook{p: p, stateDir: p.t.TempDir()}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(&h.got, r.Body)
	}))
	p.t.Cleanup(server.Close)
	h.url = server.URL
	return h
}

func (h *hook) relay(flags string) *consumer {
	args := []string{"relay", "--from", h.p.kevy.Addr, "--to", h.url, "--state-dir", h.stateDir}
	return startConsumer(h.p.t, append(args, strings.Fields(flags)...)...)
}

// upTo waits for a pattern, and returns all that has arrived.
func (h *hook) upTo(pattern string) string {
	h.p.t.Helper()
	wait.Match(h.p.t, "the events", pattern, h.got.String)
	return h.got.String()
}

// wantMessages adds a last message, and then counts the messages and their different ids.
func (h *hook) wantMessages(messages, ids int) {
	h.p.t.Helper()
	last := fmt.Sprint("last", messages)
	h.p.Lines("XADD outbox * value " + last)
	all := regexp.MustCompile(`"[^"]*","op":"message"`).FindAllString(h.upTo(last), -1)
	slices.Sort(all)
	if n, distinct := len(all), len(slices.Compact(all)); n != messages || distinct != ids {
		h.p.t.Fatalf("%d messages with %d ids, want %d with %d", n, distinct, messages, ids)
	}
}

const (
	outboxFlags = "--emit outbox --prefix outbox"
	isRunning   = "the relay is running"
)

func relayPair(t *testing.T) (*pair, *hook) {
	tier.Long(t)
	t.Parallel()
	p := startPair(t, "redis88")
	return p, p.newHook()
}

// whileKilled runs a command ten times while the follower is away.
func (p *pair) whileKilled(line string) {
	p.synced()
	check(p.t, p.kevy.Kill())
	p.repeat(10, line)
	p.kevy = p.kevy.Again(p.t)
	p.synced()
}

func TestOutboxOverAFullCopy(t *testing.T) {
	onEachPeer(t, func(t *testing.T, peer string) {
		p := startPair(t, peer)
		h := p.newHook()
		relay := h.relay(outboxFlags).says(isRunning)
		p.repeat(10, "XADD outbox * value #")
		p.whileKilled("XADD outbox MAXLEN 15 * value kept#")
		h.wantMessages(21, 21)

		p.whileKilled("XADD outbox MAXLEN 0 * value lost#")
		relay.exits(3, `changes are missing: the stream "outbox" was trimmed`)
		h.relay(outboxFlags + " --on-gap continue")
		h.wantMessages(22, 22)
		h.upTo(`"op":"gap".*last22`)
	})
}

func TestOutboxReturnsWithADump(t *testing.T) {
	p, h := relayPair(t)
	h.relay(outboxFlags).says(isRunning)
	p.repeat(100, "XADD outbox * value #")
	dump := filepath.Join(p.redis.Dir, "dump.rdb")
	loseAndRestore := func(meanwhile func()) {
		p.Save()
		check(t, os.Rename(dump, dump+".away"))
		p.crashRedis(t)
		meanwhile()
		check(t, os.Rename(dump+".away", dump))
		p.crashRedis(t)
		p.synced()
	}
	loseAndRestore(func() {})
	h.wantMessages(101, 101)

	// A follower that has restarted does not know the entries, so they come again with their ids.
	loseAndRestore(func() { p.whileKilled("PING") })
	h.wantMessages(203, 102)
}

func TestRelayWaitsForTheFirstCopy(t *testing.T) {
	p, table := relayPair(t)
	p.repeat(1000, "SET user:# Ada")
	relay := table.relay("--emit documents")
	table.upTo(`"sweep"`)

	p.Lines("ACL SETUSER default -psync")
	check(t, p.kevy.Kill())
	kevy, err := proc.StartKevyOn(proc.Loopback, p.kevy.Port, t.TempDir(), "--replicaof",
		strings.Replace(p.redis.Addr, ":", " ", 1))
	check(t, err)
	t.Cleanup(func() { kevy.KillAndCheck(t) })
	changes := p.newHook()
	fresh := changes.relay("").says("MASTERDOWN")
	relay.says("MASTERDOWN")

	p.Lines("ACL SETUSER default +psync")
	fresh.says(isRunning)
	copies := strings.Split(table.upTo(`"sweep".*"sweep"`), `"sweep"`)
	if n := strings.Count(copies[1], `"copy":true`); n != 1000 {
		t.Errorf("the second sweep follows a copy of %d keys", n)
	}
	p.Lines("SET later 1")
	changes.upTo("later")
}

func TestRelayWithoutALink(t *testing.T) {
	p, h := relayPair(t)
	_, port := proc.KevyAndPort(t)
	relay := h.relay(fmt.Sprint("--metrics-addr 127.0.0.1:", port)).says(isRunning)
	tail := startConsumer(t, "tail", "--addr", p.kevy.Addr)
	health := func() string {
		reply, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/healthz", port))
		check(t, err)
		defer reply.Body.Close()
		return reply.Status
	}

	p.Lines("CONFIG SET requirepass changed", "AUTH changed", "CLIENT KILL TYPE replica")
	wait.Match(t, "the health", "503", health)
	relay.says("not receiving.*NOAUTH")
	tail.says("may lack changes.*NOAUTH")
	h.relay("--check").exits(1, "not receiving")

	p.Lines(`CONFIG SET requirepass ""`)
	wait.Match(t, "the health", "200", health)
	tail.says("has the changes of its primary again")
}

func TestRestoreWithinAnOutage(t *testing.T) {
	p, _ := relayPair(t)
	warns := func() bool {
		now := fmt.Sprint(time.Now().UnixMilli())
		_, _, stderr := proc.Run(t, "restore", "--from", p.kevy.Dir, "--time", now, "--dry-run")
		return strings.Contains(stderr, "was not recording")
	}
	p.Lines("SET a 1")
	p.synced()
	if warns() {
		t.Error("a warning while the link is up")
	}
	p.Lines("CONFIG SET requirepass changed", "AUTH changed", "CLIENT KILL TYPE replica")
	wait.For(t, "the warning", warns)
	ask(t, p.kevy.Addr, "REPLICAOF", "NO", "ONE")
	wait.For(t, "the promotion to end the gap", func() bool { return !warns() })
}

func TestWebhookWithoutItsState(t *testing.T) {
	p, h := relayPair(t)
	relay := h.relay("--emit keys").says(isRunning)
	p.Lines("SET first 1")
	h.upTo("first")
	relay.kill()
	check(t, os.RemoveAll(h.stateDir))

	h.relay("--emit keys").says(isRunning)
	p.Lines("SET later 1")
	_, events, _ := strings.Cut(h.upTo("later"), "first")
	contains(t, events, `"op":"reset"`)
}

func TestStreamSinkInTheFollowedRedis(t *testing.T) {
	p, h := relayPair(t)
	h.url = p.url() + "?stream=changes"
	h.relay("--check").exits(1, "its own writes")
	h.relay("").exits(1, "its own writes")
	h.relay("--check --prefix user:").exits(0, "")
	p.want("DBSIZE", "0")

	// Without INFO, the relay ends when its first write comes back.
	p.Lines("ACL SETUSER relay on >secret ~* +@all -info")
	h.url = "redis://relay:secret@" + p.redis.Addr + "?stream=changes"
	h.relay("").exits(1, "its own writes")

	// Another Redis may have a key of the same name.
	other := startRedis(t, "redis88")
	h.url = other.url() + "?stream=changes"
	h.relay("--prefix changes").says(isRunning)
	p.Lines("SET changes 1")
	wait.For(t, "the event", func() bool { return other.Lines("XLEN changes") == "1" })
}
