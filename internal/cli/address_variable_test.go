package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// serverWithAdmin starts a server with one key, on which only the user admin can log in.
func serverWithAdmin(t *testing.T, password string) (addr string, admin *wire.Conn) {
	addr = proc.ForTest(t, "--cluster-enabled", "yes").Addr
	admin = wire.DialT(t, addr)
	sendLines(t, admin, "SET k v", "ACL SETUSER admin on >"+password+" ~* &* +@all", "AUTH admin "+password,
		"CONFIG SET requirepass unknown")
	return addr, admin
}

// TestAllToolsTakeThePasswordOfRedisCLI logs in as the production checklist does.
func TestAllToolsTakeThePasswordOfRedisCLI(t *testing.T) {
	addr, _ := serverWithAdmin(t, "sesame")
	enterWorkDir(t)
	t.Setenv("REDISCLI_AUTH", "sesame")
	for line, want := range map[string]string{
		"restore --from $SERVER --to $NEW":            "Copied 1 key",
		"verify --replica $SERVER":                    "is not a replica",
		"import --from $SERVER --to $NEW":             "1 key",
		"import empty.rdb --addr $SERVER --replace":   "imported into",
		"cluster status --addr $SERVER":               "16384",
		"feed relay --from $SERVER --to - --check":    "ok",
		"snapshot create --addr $SERVER":              "saved",
		"bench load --addr $SERVER -n 1 --op get":     "per second",
		"history --addr $SERVER":                      "SET",
		"undo --addr $SERVER --since -1h --dry-run":   "1 key",
		"history --addr $SERVER --password=":          "NOAUTH",
		"history --addr $SERVER --password incorrect": "WRONGPASS",

		// Probes need no login, and their output stays the same.
		"ping --addr $SERVER":                   "NOAUTH",
		"cluster status --addr $SERVER --ready": "The node is not ready.",
	} {
		_, printed := runHere(t, line, addr+" --login-user admin")
		if !strings.Contains(printed, want) || (want != "NOAUTH" && strings.Contains(printed, "NOAUTH")) {
			t.Errorf("kevy %s: want %q in\n%s", line, want, printed)
		}
	}
}

// TestPasswordOfRedisCLIWithTwoServers imports with a variable that fits only one of the servers.
func TestPasswordOfRedisCLIWithTwoServers(t *testing.T) {
	fitting, _ := serverWithAdmin(t, "sesame")
	other, otherAdmin := serverWithAdmin(t, "other")
	open := proc.ForTest(t).Addr
	t.Setenv("REDISCLI_AUTH", "sesame")
	copyKeys := func(from, to string) (int, string) {
		return runHere(t, "import --overwrite --from "+from+" --addr "+to, " --login-user admin")
	}

	for _, pair := range [][2]string{{fitting, open}, {open, fitting}, {fitting, "redis://admin:other@" + other}} {
		if code, printed := copyKeys(pair[0], pair[1]); code != exitOK {
			t.Errorf("%s: exit code %d: %s", pair, code, printed)
		}
	}
	for _, c := range []*wire.Conn{wire.DialT(t, open), otherAdmin} {
		if refused, err := c.Must("ACL", "LOG"); err != nil || len(refused.Elems) > 0 {
			t.Errorf("a server got a password that is not its own: %v, %v", refused, err)
		}
	}

	code, printed := copyKeys(fitting, other)
	if code != exitFailed || !strings.Contains(printed, other+": logging in") ||
		!strings.Contains(printed, "REDISCLI_AUTH") || strings.Contains(printed, "sesame") {
		t.Errorf("another password: exit code %d: %s", code, printed)
	}
}

// TestPasswordOfRedisCLIIsNotExposed only reads addresses: nothing is connected to.
func TestPasswordOfRedisCLIIsNotExposed(t *testing.T) {
	t.Setenv("REDISCLI_AUTH", "sesame")
	for line, want := range map[string][2]string{
		"--from rediss://a.invalid --addr b.invalid":          {"sesame", ""},
		"--from a.invalid --addr rediss://b.invalid":          {"", "sesame"},
		"--from rediss://a.invalid --addr 127.0.0.1":          {"sesame", "sesame"},
		"--from rediss://a.invalid --addr rediss://b.invalid": {"sesame", "sesame"},
	} {
		tool, _, _ := importCommand().newTool(streams{})
		if err := tool.parseFlags(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		from, to, err := tool.twoServers("from", "addr")
		if got := [2]string{from.IfAsked, to.IfAsked}; err != nil || got != want {
			t.Errorf("%s: %q, %v", line, got, err)
		}
	}
}

// TestRelayLogsInToALateServer starts the relay while its server can't be asked for anything.
func TestRelayLogsInToALateServer(t *testing.T) {
	binary, port := proc.KevyAndPort(t)
	t.Setenv("REDISCLI_AUTH", "sesame")
	r := launchRelay(t, "--from", fmt.Sprint("127.0.0.1:", port), "--to", "-")
	r.awaitText(&r.errs, "refused")

	s, err := proc.LaunchBinaryOn(binary, proc.Loopback, port, t.TempDir(), "--requirepass", "sesame")
	if err != nil {
		t.Fatal(err)
	}
	defer s.KillAndCheck(t)
	r.awaitText(&r.errs, "the relay is running")
	r.stop()
}
