package cache

import (
	"cmp"
	"context"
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

// environment returns the programs' folder of a Python environment that a step of .ci/run installs.
func environment(t *testing.T, name, step string) string {
	bin := filepath.Join(cmp.Or(os.Getenv("TESTKIT_PEERS"), "/opt/peers"), name, "bin")
	_, err := os.Stat(bin)
	if err != nil && os.Getenv("CI") == "" {
		t.Skipf("STEPS=%s bash .ci/run installs Python's packages", step)
	}
	must(t, err)
	return bin
}

// install fills app with the guide's commands, and removes the sources afterwards.
func install(t *testing.T) {
	tier.Long(t)
	python := environment(t, "pytest", "libraries") + "/python3"
	installing.Do(func() {
		var err error
		app, err = os.MkdirTemp("", "kevy-cache-") //nolint:usetesting // it outlives the first test
		must(t, err)
		run(t, app, `"$PYTHON" -m venv --system-site-packages --without-pip venv
			mkdir kevy; echo {} >package.json
			tar -C "$ROOT" -c --exclude node_modules --exclude dist --exclude build clients | tar -C kevy -x
			`+strings.Join(blocks(t, guide, "sh"), "")+`
			cp "$ROOT"/test/e2e/cache/testdata/driver.* .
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

// programs run the code in the variable CODE, by its language.
var programs = map[string]string{"python": `python3 -uc "$CODE"`, "js": `node --input-type=module -e "$CODE"`}

func runExamples(t *testing.T, c wire.Client, addr string) {
	c.Do("MSET", "user:1", "Ada", "user:2", "7")
	code := func(page, language string) string {
		return "CODE=" + strings.ReplaceAll(blocks(t, page, language)[0], "127.0.0.1:6379", addr)
	}
	for _, example := range []struct{ page, language, want string }{
		{guide, "python", "Ada\n['Ada', '7']\n"},
		{guide, "js", "Ada\n[ 'Ada', '7' ]\n"},
		{"README.md", "python", "Ada\n"},
	} {
		if got := run(t, app, programs[example.language], code(example.page, example.language)); got != example.want {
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
