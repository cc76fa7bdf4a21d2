package rights

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func serve(t *testing.T, flags ...string) (*proc.Server, wire.Client) {
	t.Helper()
	tier.Long(t)
	s := proc.ForTest(t, flags...)
	return s, wire.DialT(t, s.Addr).For(t)
}

// serveWith starts a server with variables, and with arguments before the usual ones.
func serveWith(t *testing.T, env []string, first ...string) (*proc.Server, wire.Client) {
	t.Helper()
	tier.Long(t)
	kevy, port := proc.KevyAndPort(t)
	cmd := exec.Command(kevy, append(first, "--port", fmt.Sprint(port), "--dir", t.TempDir())...)
	cmd.Env = env
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	s := &proc.Server{Addr: fmt.Sprint("127.0.0.1:", port)}
	wait.For(t, "the start", func() bool {
		ping := exec.Command(kevy, "ping", "--port", fmt.Sprint(port))
		ping.Env = env
		return ping.Run() == nil
	})
	return s, wire.DialT(t, s.Addr).For(t)
}

// as returns a client of the user u, who gets these rules.
func as(t *testing.T, s *proc.Server, rules string) wire.Client {
	t.Helper()
	c := wire.DialT(t, s.Addr).For(t)
	c.Lines("ACL SETUSER u reset on >pw "+rules, "AUTH u pw")
	return c
}

func has(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("%q is missing in %.2000s", part, text)
	}
}

func lacks(t *testing.T, text, part string) {
	t.Helper()
	if strings.Contains(text, part) {
		t.Errorf("%q is in %.2000s", part, text)
	}
}

func write(t *testing.T, name, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestWhoMayCopy(t *testing.T) {
	for _, c := range []struct {
		rules, settings string
		may             bool
	}{
		{"~app:* +@all -sync -psync", "", false},
		{"~app:* +@all", `rename-command PSYNC ""`, false},
		{"~* +@all -psync -select", "", false},
		{"~* +@all", `rename-command PSYNC ""`, true},
		{"~* &* +@admin", `rename-command PSYNC ""`, true},
		{"~* &* +@admin -psync", "", false},
		{"~app:* +@all", "", true},
		{"+psync +replconf +ping", "", true},
	} {
		t.Run(c.rules+" "+c.settings, func(t *testing.T) {
			s, admin := serveWith(t, nil, write(t, "redis.conf", c.settings))
			admin.Lines("SET other:1 secret")
			as(t, s, c.rules)
			_, replica := serve(t, "--replicaof", strings.Replace(s.Addr, ":", " ", 1),
				"--masteruser", "u", "--masterauth", "pw")
			copied := func() bool { return replica.Try("GET", "other:1").Text() == "secret" }
			wait.For(t, "a copy or a refusal", func() bool {
				return copied() || strings.Contains(replica.Info("repl_error"), "copying the store needs")
			})
			if copied() != c.may {
				t.Errorf("copied: %t", !c.may)
			}
		})
	}
}

func TestWhoMayPromoteAndErase(t *testing.T) {
	s, admin := serve(t)
	admin.Lines("SET other:1 a", "SET other:1 b")
	for _, c := range []struct{ rules, request, enough string }{
		{"~* +@all -psync -replicaof -failover", "REPL.TAKEOVER id FORCE 1 1", "+repl.takeover +psync +failover"},
		{"~app:* +@all -flushall", "PAST.FORGET BEFORE latest", "+past.forget %W~*"},
		{"~* +@all -select", "PAST.FORGET BEFORE latest", "+past.forget +select"},
		{"~app:* +@all", "SNAPSHOT.PRUNE KEEP 1", "+snapshot.prune ~*"},
	} {
		request := strings.Fields(c.request)
		has(t, as(t, s, c.rules).Try(request...).Flat(), "NOPERM")
		for rule := range strings.FieldsSeq(c.enough) {
			lacks(t, as(t, s, c.rules+" "+rule).Try(request...).Flat(), "NOPERM")
		}
	}
}

func TestPastHidesOthers(t *testing.T) {
	s, admin := serve(t)
	admin.Lines("SELECT 1", "SET pin 4711", "SELECT 0", "MSET app:1 v other:1 v log:1 v", "DEL app:1 other:1 log:1")
	c := as(t, s, "~app:* ~pin %W~log:* +@all -select")
	keys := c.Do("PAST.AT", "before:DEL", "SCAN", "0", "COUNT", "1000").Flat()
	has(t, keys, "app:1")
	lacks(t, keys, "other:1")
	has(t, c.Try("PAST.AT", "before:DEL", "EXISTS", "log:1").Flat(), "NOPERM")
	has(t, c.Try("PAST.ACTIVITY", "SINCE", "before:SET pin 47*").Flat(), "no change in the log matches")
}

func TestGainsAreLoggedOnce(t *testing.T) {
	s, admin := serve(t)
	as(t, s, "~app:* +@all -scan")
	c := as(t, s, "~app:* +@all -scan")
	admin.Lines("ACL SETUSER u -feed.scan", "FLUSHALL")
	has(t, c.Try("FEED.SCAN", "0", "", "PREFIX", "app:").Flat(), "NOPERM")
	wait.Match(t, "the log", "event=FLUSHALL", s.Log)
	if n := strings.Count(s.Log(), "rule_that_forbids_it=-feed.scan"); n != 1 {
		t.Errorf("%d lines in %s", n, s.Log())
	}
}

func TestLoadKeepsConnections(t *testing.T) {
	const user = "user %s on >pw ~%s +@all\n"
	file := write(t, "users.acl", fmt.Sprintf(user+user, "stays", "a", "goes", "a"))
	s, admin := serve(t, "--aclfile", file)
	stays, goes := wire.DialT(t, s.Addr).For(t), wire.DialT(t, s.Addr).For(t)
	stays.Lines("AUTH stays pw")
	goes.Lines("AUTH goes pw")

	os.WriteFile(file, fmt.Appendf(nil, user, "stays", "b"), 0o600)
	admin.Lines("ACL LOAD")
	stays.Lines("GET b")
	has(t, stays.Try("GET", "a").Flat(), "NOPERM")
	wait.For(t, "the end of a removed user's connection", func() bool {
		_, err := goes.Conn.Do("PING")
		return err != nil
	})
}

// TestUsersOfTheChart tries the permissions that the chart's files propose for an application.
func TestUsersOfTheChart(t *testing.T) {
	s, _ := serve(t)
	for _, name := range []string{"values.yaml", "examples/production.yaml"} {
		text, _ := os.ReadFile("../../../packaging/chart/" + name)
		_, rules, _ := strings.Cut(string(text), `app: {permissions: "`)
		rules, _, _ = strings.Cut(rules, `"`)
		c := as(t, s, rules)
		c.Lines("SET app:1 v", "INFO")
		has(t, c.Try("FLUSHALL").Flat(), "NOPERM")
	}
}

// A check that compares each prefix with each pattern would take minutes here.
func TestManyPrefixesAndPatterns(t *testing.T) {
	_, c := serve(t)
	user, follow := strings.Fields("ACL SETUSER app on nopass +@all"), []string{"FEED.FOLLOW", "@0"}
	for i := range 30_000 {
		user = append(user, fmt.Sprintf("~app%d:*", i))
		follow = append(follow, "PREFIX", fmt.Sprintf("app%d:", i))
	}
	c.Do(user...)
	c.Lines("AUTH app any", "SET app29999:k mine")
	if got := c.Do(follow...).Flat(); !strings.Contains(got, "mine") {
		t.Error(got)
	}
}
