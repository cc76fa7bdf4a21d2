package dropin

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// outcome is all that a script sees of a client.
type outcome struct {
	code           int
	stdout, stderr string
}

// runClient runs a client on a port. line has its further arguments, quoted as in redis.conf.
func runClient(t *testing.T, program string, port int, line, stdin string) outcome {
	t.Helper()
	args, ok := words.Split(fmt.Sprint("-p ", port, " ", line))
	if !ok {
		t.Fatalf("unbalanced quotes: %s", line)
	}
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.Run()
	return outcome{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// TestSameAsRedisCLI runs kevy cli and the redis-cli of Redis 8.8, each on its own Redis.
func TestSameAsRedisCLI(t *testing.T) {
	tier.Full(t)
	text, err := os.ReadFile("testdata/commands.txt")
	commands := strings.Split(strings.ReplaceAll(strings.TrimSpace(string(text)), " ; ", "\n"), "\n")
	if err != nil || len(commands) < 200 {
		t.Fatalf("%d commands, %v", len(commands), err)
	}
	ours, theirs := kevyAs(t, "redis-cli"), filepath.Join(filepath.Dir(proc.NeedPeer(t, "redis88")), "redis-cli")
	flags := []string{"--databases", "16", "--enable-debug-command", "yes"}
	one, other := proc.PeerForTest(t, "redis88", flags...), proc.PeerForTest(t, "redis88", flags...)
	compare := func(line, stdin string) {
		t.Helper()
		got, want := runClient(t, ours, one.Port, line, stdin), runClient(t, theirs, other.Port, line, stdin)
		if got != want {
			t.Errorf("%s\n got %#v\nwant %#v", line, got, want)
		}
	}

	_, closedPort := proc.KevyAndPort(t)
	for _, mode := range []string{"--raw ", "--no-raw "} {
		for _, command := range commands {
			compare(mode+command, "")
		}
		for _, protocol := range []string{"-2", "-3"} {
			compare(mode+protocol, strings.Join(commands, "\n"))
			compare(mode+protocol, "MULTI\r\nINCR n\n\nLPOP n\nEXEC\nGET \"a\n2 INCR n\nSELECT 1\nGET n\nquit\nPING\n")
		}
		for _, line := range []string{
			"-e GET", "-e PING", "-r 3 -i 0.01 INCR n", "-x SET x", "GET x", "-n 2 INCR n", "--scan --pattern x",
			"-h localhost PING", "-a unused PING", `-a "" PING`, fmt.Sprint("-p ", closedPort, " PING"),
			"CONFIG SET requirepass secret", "PING", "-e PING", "-a wrong PING", "--pass secret PING", "--scan",
			`--no-auth-warning --user default -a secret CONFIG SET requirepass ""`,
		} {
			compare(mode+line, "two\x00\nlines\n")
		}
	}
	for _, line := range []string{"-u redis://127.0.0.1/1 -n 2", "-n 2 -u redis://127.0.0.1/0"} {
		compare(line+" INCR chosen", "")
		compare("-n 2 GET chosen", "")
	}
	compare("SHUTDOWN NOSAVE", "")
	t.Logf("%d commands", len(commands))
}

func TestClient(t *testing.T) {
	cert, key := proc.Certificate(t)
	_, tlsPort := proc.KevyAndPort(t)
	socket := filepath.Join(t.TempDir(), "s")
	s := proc.ForTest(t, "--unixsocket", socket, "--tls-port", fmt.Sprint(tlsPort),
		"--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no")
	client, withTLS := kevyAs(t, "valkey-cli"), fmt.Sprint("--tls -p ", tlsPort)
	runClient(t, client, s.Port, "CONFIG SET requirepass secret", "")
	t.Setenv("REDISCLI_AUTH", "secret")

	for _, c := range []struct {
		line string
		want outcome // of stderr only a part
	}{
		{"RPUSH l a -1", outcome{0, "2\n", ""}},
		{"-n 99 FLUSHDB", outcome{1, "", "SELECT 99 failed"}},
		{"--no-raw LRANGE l 0 -1", outcome{0, "1) \"a\"\n2) \"-1\"\n", ""}},
		{"-u redis://secret@" + s.Addr + "/3 DBSIZE", outcome{0, "0\n", "Warning"}},
		{"-u redis://" + s.Addr + "/3 -n 0 DBSIZE", outcome{0, "1\n", ""}},
		{"-n 3 -u redis://" + s.Addr + "/0 DBSIZE", outcome{0, "1\n", ""}},
		{"-a wrong -u redis://secret@" + s.Addr + " DBSIZE", outcome{0, "1\n", ""}},
		{"--addr " + s.Addr + " DBSIZE", outcome{0, "1\n", ""}},
		{"-s " + socket, outcome{0, "PONG\n", ""}},
		{withTLS + " --cacert " + cert, outcome{0, "PONG\n", ""}},
		{withTLS + " --insecure", outcome{0, "PONG\n", ""}},
		{withTLS, outcome{1, "", "certificate"}},
		{"--bigkeys", outcome{1, "", "--bigkeys is not supported"}},
		{"-X tag", outcome{1, "", " -X is not supported"}},
	} {
		got := runClient(t, client, s.Port, c.line, "PING\n")
		if got.code != c.want.code || got.stdout != c.want.stdout || !strings.Contains(got.stderr, c.want.stderr) {
			t.Errorf("%s: %#v", c.line, got)
		}
	}
}

func TestClientFollowsMoved(t *testing.T) {
	from, to := proc.ForTest(t), proc.ForTest(t)
	client := kevyAs(t, "redis-cli")
	runClient(t, client, to.Port, "SET k here", "")
	line := fmt.Sprintf(`-c EVAL "return redis.call('GET', 'k') or {err='MOVED 1 :%d'}" 1 k`, to.Port)
	if got := runClient(t, client, from.Port, line, ""); got.stdout != "here\n" {
		t.Errorf("%#v", got)
	}
}

func TestClientSubscribes(t *testing.T) {
	s := proc.ForTest(t)
	cmd := exec.CommandContext(t.Context(), kevyAs(t, "redis-cli"), "-p", fmt.Sprint(s.Port), "SUBSCRIBE", "news")
	out := proc.StartAndAwait(t, cmd, func(f *os.File) { cmd.Stdout = f }, "1")
	if _, err := wire.DialT(t, s.Addr).Must("PUBLISH", "news", "hello"); err != nil {
		t.Fatal(err)
	}
	var got []string
	for lines := bufio.NewScanner(out); len(got) < 3 && lines.Scan(); {
		got = append(got, lines.Text())
	}
	s.Stop()
	if err := cmd.Wait(); err == nil || !slices.Equal(got, []string{"message", "news", "hello"}) {
		t.Errorf("%q, and at the server's stop: %v", got, err)
	}
}
