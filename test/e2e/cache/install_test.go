package cache

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var (
	root, _ = filepath.Abs("../../..")

	// app is a user's folder outside the checkout, with the installed packages and the drivers.
	app        string
	installing sync.Once
	installed  bool
)

func TestMain(m *testing.M) {
	code := proc.Main(m)
	_ = os.RemoveAll(app)
	os.Exit(code)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shell returns a command that runs in dir. Python's packages come only from its environment.
func shell(ctx context.Context, dir, script string, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-ec", script)
	cmd.Dir, cmd.WaitDelay = dir, time.Second
	cmd.Env = append(append(os.Environ(), env...), "ROOT="+root, "APP="+app, "PATH="+app+"/venv/bin:"+os.Getenv("PATH"),
		"PIP_NO_INDEX=1", "PIP_NO_BUILD_ISOLATION=false", // pip reads this one inverted
		"npm_config_prefer_offline=true", "npm_config_audit=false")
	return cmd
}

func run(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	out, err := shell(ctx, dir, script, env...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return string(out)
}

// blocks returns a page's code in one language.
func blocks(t *testing.T, page, language string) (code []string) {
	text, err := os.ReadFile(filepath.Join(root, page))
	must(t, err)
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		code = append(code, m[1])
	}
	return code
}

const guide = "docs/guides/cache.md"

// install fills app with the guide's commands, and removes the sources afterwards.
func install(t *testing.T) {
	tier.Long(t)
	python := filepath.Join(cmp.Or(os.Getenv("TESTKIT_PEERS"), "/opt/peers"), "mypy/bin/python3")
	if _, err := os.Stat(python); err != nil && os.Getenv("CI") == "" {
		t.Skip("STEPS=libraries bash .ci/run installs Python's packages")
	}
	installing.Do(func() {
		var err error
		app, err = os.MkdirTemp("", "kevy-cache-") //nolint:usetesting // it outlives the first test
		must(t, err)
		run(t, app, `"$PYTHON" -m venv --system-site-packages --without-pip venv
			mkdir kevy; echo {} >package.json
			tar -C "$ROOT" -c --exclude node_modules --exclude dist --exclude build clients | tar -C kevy -x
			`+strings.Join(blocks(t, guide, "sh"), "")+`
			cp kevy/clients/*/test*/*.* "$ROOT"/test/e2e/cache/testdata/driver.* .
			rm -r kevy
			go -C "$ROOT" build -o "$APP/driver" ./test/e2e/cache/testdata/driver`, "PYTHON="+python)
		installed = true
	})
	if !installed {
		t.Fatal("the installation has failed")
	}
}

// TestExamples runs the manual's programs, also as the production checklist's user app.
func TestExamples(t *testing.T) {
	install(t)
	s := proc.ForTest(t)
	c := wire.DialT(t, s.Addr).For(t)
	runExamples(t, c, s.Addr)

	rules := regexp.MustCompile(`"(app on >(\S+) .*)"`).FindStringSubmatch(blocks(t, "docs/guides/production.md", "sh")[0])
	c.Lines("ACL SETUSER "+rules[1], "ACL SETUSER default off")
	runExamples(t, c, "app:"+rules[2]+"@"+s.Addr)
}

func TestShardWorker(t *testing.T) {
	install(t)
	s := proc.ForTest(t, "--shards", "1")
	code := strings.ReplaceAll(blocks(t, "docs/guides/feed-by-shard.md", "python")[0], "127.0.0.1:6379", s.Addr)
	var out proc.Output
	cmd := shell(t.Context(), t.TempDir(), `echo 1 0 >cursor-0; exec python3 -uc "$CODE" 0`, "CODE="+code)
	cmd.Stdout, cmd.Stderr = &out, &out
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	wait.Match(t, "the resync of a foreign cursor", "everything", out.String)

	wire.Redial(t, s.Dial).Lines("SET user:1 Ada", "FLUSHALL")
	must(t, s.Stop())
	wire.Redial(t, s.Again(t).Dial).Do("SET", "user:2", "Grace")
	wait.Match(t, "the changes", "(?s)Ada.*FLUSHALL.*Grace", out.String)
}

func runExamples(t *testing.T, c wire.Client, addr string) {
	c.Do("SET", "user:1", "Ada")
	programs := map[string]string{"python": `python3 -uc "$CODE"`, "js": `node --input-type=module -e "$CODE"`}
	code := func(page, language string) string {
		return "CODE=" + strings.ReplaceAll(blocks(t, page, language)[0], "127.0.0.1:6379", addr)
	}
	for _, example := range [][2]string{{guide, "python"}, {guide, "js"}, {"README.md", "python"}} {
		if got := run(t, app, programs[example[1]], code(example[0], example[1])); got != "Ada\n" {
			t.Errorf("%v prints %q", example, got)
		}
	}

	for language, program := range programs {
		var out proc.Output
		cmd := shell(t.Context(), app, "exec "+program, code("docs/guides/feed.md", language))
		cmd.Stdout, cmd.Stderr = &out, &out
		must(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Wait() })
		wait.Match(t, "follow in "+language, "change.*user:2", func() string {
			c.Do("INCR", "user:2")
			return out.String()
		})
	}
}

// TestOwnTests runs the tests in clients/ on the installed packages.
func TestOwnTests(t *testing.T) {
	install(t)
	cluster, redis := proc.ForTest(t, "--cluster-enabled", "yes"), proc.RedisForTest(t)
	cert, key := proc.Certificate(t)
	for language, command := range map[string]string{"python": "python3 -m unittest", "node": "node kevy.test.mjs"} {
		t.Run(language, func(t *testing.T) {
			_, tlsPort := proc.KevyAndPort(t)
			_, closedPort := proc.KevyAndPort(t)
			s := proc.ForTest(t, "--tls-port", fmt.Sprint(tlsPort), "--tls-cert-file", cert, "--tls-key-file", key,
				"--tls-auth-clients", "no")
			wire.Redial(t, s.Dial).Lines("ACL SETUSER cache on >p@ss ~user:* +feed.follow +select",
				"ACL SETUSER other on >pass ~order:* +feed.follow", "CONFIG SET requirepass secret")
			refusals, err := json.Marshal(map[string]string{
				"redis://" + s.Addr:                          "auth",
				"redis://cache:wrong@" + s.Addr:              "password",
				"redis://other:pass@" + s.Addr:               "permissions",
				"redis://:secret@" + s.Addr + "/9999":        "out of range",
				"redis://" + redis.Addr:                      "not kevy",
				fmt.Sprint("redis://127.0.0.1:", closedPort): "refused",
				fmt.Sprint("rediss://127.0.0.1:", tlsPort):   "certificate",
			})
			must(t, err)
			run(t, app, command, "URL=redis://:secret@"+s.Addr+"/3", "CLUSTER_URL=redis://"+cluster.Addr, "CA_FILE="+cert,
				fmt.Sprintf("TLS_URL=rediss://cache:p%%40ss@127.0.0.1:%d/3", tlsPort), "REFUSALS="+string(refusals))
		})
	}
}
