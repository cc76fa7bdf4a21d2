package cache

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestRenamedKeys follows the guide's advice for Django's cache and for ioredis's keyPrefix.
func TestRenamedKeys(t *testing.T) {
	install(t)
	url := "redis://" + proc.ForTest(t).Addr
	for language, code := range map[string]string{
		"python": `import kevycache, time, django.conf
url = "` + url + `"
django.conf.settings.configure(CACHES={"default": {
	"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": url, "KEY_PREFIX": "shop"}})
` + blocks(t, guide, "python")[2] + `
while not cache.stats().hits: get("user:1")
shared.set("user:1", "Ada")
time.sleep(1)
print(get("user:1"))`,

		"js": `import Redis from 'ioredis';
import { Cache } from 'kevy';
import { setTimeout as sleep } from 'node:timers/promises';
const url = '` + url + `';
` + blocks(t, guide, "js")[1] + `
while (!cache.stats().hits) await get('user:1');
await db.set('user:1', 'Ada');
await sleep(1010);
console.log(await get('user:1'));
process.exit();`,
	} {
		if got := run(t, app, programs[language], "CODE="+code); got != "Ada\n" {
			t.Errorf("%s prints %q", language, got)
		}
	}
}

// TestTTLsBesideRedis follows the guide's advice for a Redis that does not get round to removing an
// expired key.
func TestTTLsBesideRedis(t *testing.T) {
	install(t)
	redis := proc.RedisForTest(t, "--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0")
	wire.Redial(t, redis.Dial).Lines("DEBUG SET-ACTIVE-EXPIRE 0", "SET session:1 Ada")
	follower := proc.ForTest(t, "--replicaof", fmt.Sprint("127.0.0.1 ", redis.Port))

	code := `import kevycache, redis, time
url = "redis://` + follower.Addr + `"
db = redis.from_url(url, decode_responses=True)
` + strings.Replace(blocks(t, guide, "python")[1], "max_age=30", "max_age=2", 1) + `
while not sessions.stats().live: time.sleep(0.01)
redis.from_url("redis://` + redis.Addr + `").expire("session:1", 2)
end = time.monotonic() + 60
while sessions.get("session:1", db.get) and time.monotonic() < end: time.sleep(0.01)
print(sessions.get("session:1", db.get))`
	if got := run(t, app, programs["python"]+" 2>/dev/null", "CODE="+code); got != "None\n" {
		t.Errorf("the expired session is %q", got)
	}
}

// TestGoExample runs the guide's code with go-redis, for a key that exists and for a missing one.
func TestGoExample(t *testing.T) {
	tier.Full(t)
	s, dir := proc.ForTest(t), t.TempDir()
	code := `package main
import ("context"; "errors"; "fmt"; "os"; "github.com/redis/go-redis/v9"; "github.com/kevydb/kevy/kevycache")
func main() { fmt.Println(read(context.Background(), "redis://"+os.Args[1], redis.NewClient(&redis.Options{Addr: os.Args[1]}))) }
func read(ctx context.Context, url string, db *redis.Client) error {
` + blocks(t, guide, "go")[0] + `
	fmt.Print(name != nil && *name == "Ada", cache.Stats().Entries, " ")
	return err
}`
	must(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(code), 0o600))
	run(t, dir, `go work init "$ROOT" "$ROOT/test/clients/goredis"; go build -o example main.go`)

	missing := run(t, dir, "./example "+s.Addr)
	wire.Redial(t, s.Dial).Line("SET user:1 Ada")
	if found := run(t, dir, "./example "+s.Addr); missing != "false 1 <nil>\n" || found != "true 1 <nil>\n" {
		t.Errorf("it prints %q without the key, and %q with it", missing, found)
	}
}

// TestWebServers has two workers, which the web server replaces while kevy is down.
func TestWebServers(t *testing.T) {
	tier.Full(t)
	install(t)
	bin := environment(t, "uwsgi", "e2e")
	const uwsgi = "uwsgi --master --processes 2 --enable-threads --die-on-term --module website:wsgi --http-socket $ADDR"
	commands := map[string]string{
		"uwsgi": uwsgi, "uwsgi threads": uwsgi + " --threads 4", "uwsgi lazy": uwsgi + " --lazy-apps",
	}
	for _, worker := range []string{"sync", "gthread", "gevent", "eventlet", "tornado", "asgi"} {
		gunicorn := "gunicorn --workers 2 --graceful-timeout 2 --bind $ADDR website:$ENTRY --worker-class " + worker
		commands[worker], commands[worker+" preload"] = gunicorn, gunicorn+" --preload"
	}

	for name, command := range commands {
		t.Run(name, func(t *testing.T) {
			s := proc.ForTest(t)
			db := wire.Redial(t, s.Dial)
			db.Line("SET user:1 first")
			site := startWebsite(t, bin+"/"+command, s.Addr)
			site.await(t, "hit first")
			db.Line("SET user:1 second")
			site.await(t, "hit second")

			must(t, s.Stop())
			must(t, site.master.Signal(syscall.SIGHUP))
			site.former = site.workers
			site.await(t, "load down")
			wire.Redial(t, s.Again(t).Dial).Line("SET user:1 third")
			site.await(t, "hit third")
		})
	}
}

// website is testdata/website.py in a web server.
type website struct {
	addr   string
	master *os.Process

	// by process id
	workers, former map[string]bool
}

func startWebsite(t *testing.T, command, kevy string) *website {
	_, port := proc.KevyAndPort(t)
	site, entry := &website{addr: fmt.Sprint("127.0.0.1:", port)}, "wsgi"
	if strings.Contains(command, "asgi") {
		entry = "asgi"
	}

	var log proc.Output
	dir := t.TempDir()
	run(t, dir, `cp -r "$ROOT/test/e2e/cache/testdata/website.py" "$APP"/venv/lib/*/site-packages/kevycache .`)
	cmd := shell(t.Context(), dir, `PATH=$BIN:$PATH; exec `+command, "BIN="+filepath.Dir(strings.Fields(command)[0]),
		"ADDR="+site.addr, "URL=redis://"+kevy, "ENTRY="+entry, "XDG_RUNTIME_DIR="+dir, "HOME="+dir)
	cmd.Stdout, cmd.Stderr = &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	must(t, cmd.Start())
	t.Cleanup(func() {
		if _ = cmd.Wait(); t.Failed() {
			t.Log(log.String())
		}
	})
	site.master = cmd.Process
	return site
}

// await waits until two workers have shown a page. Former workers don't count.
func (s *website) await(t *testing.T, want string) {
	t.Helper()
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	get := func() string {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.addr, http.NoBody)
		reply, err := client.Do(request)
		if err != nil {
			return err.Error()
		}
		defer reply.Body.Close()
		page, _ := io.ReadAll(reply.Body)
		return string(page)
	}

	s.workers = map[string]bool{}
	wait.NoComplaint(t, want, func() string {
		// Only requests at the same time reach all workers.
		var requests sync.WaitGroup
		pages := make([]string, 8)
		for i := range pages {
			requests.Go(func() { pages[i] = get() })
		}
		requests.Wait()

		for _, page := range pages {
			if worker, text, _ := strings.Cut(page, " "); text == want && !s.former[worker] {
				s.workers[worker] = true
			}
		}
		if len(s.workers) < 2 {
			return fmt.Sprintf("the pages are %q", pages)
		}
		return ""
	})
}

// TestOldestDependencies runs the libraries' own tests with the oldest Python, redis-py and ioredis
// that they allow. The step libraries runs them with new ones.
func TestOldestDependencies(t *testing.T) {
	tier.Full(t)
	install(t)
	kevy, _ := proc.KevyAndPort(t)
	env := []string{"TESTKIT_KEVY=" + kevy, "BIN=" + environment(t, "python3.11", "e2e")}
	run(t, root+"/clients/python", `"$BIN/python3" -B -m pytest -q -p no:cacheprovider`, env...)
	run(t, t.TempDir(), `cp -r "$APP/node_modules/kevy/dist" "$ROOT/clients/node/test" .
		echo {} >package.json; npm install ioredis@5.0.0 lru-cache@11
		node --test test/cache.test.mjs`, env...)
}

// TestUpgradeOverFormerName installs the Python package over the last one that was called kevy,
// from the same clone, and follows the warning.
func TestUpgradeOverFormerName(t *testing.T) {
	tier.Full(t)
	const release = "7dffa9b1"
	dir, s := t.TempDir(), proc.ForTest(t)
	if shell(t.Context(), root, "git cat-file -e "+release).Run() != nil {
		t.Skipf("this copy of the source has no commit %s", release)
	}
	wire.Redial(t, s.Dial).Line("SET user:1 Ada")
	in := func(script string, env ...string) string {
		return run(t, dir, "PATH=$PWD/venv/bin:$PATH\n"+script, env...)
	}

	pip := blocks(t, guide, "sh")[0]
	in(`"$BIN/python3" -m venv --system-site-packages --without-pip venv
		mkdir kevy; git -C "$ROOT" archive `+release+` clients/python README.md | tar -C kevy -x
		`+pip+`rm -r kevy/clients/python/src/kevy
		tar -C "$ROOT" -c --exclude build clients/python | tar -C kevy -x
		`+pip+`mv kevy clone`, "BIN="+environment(t, "pytest", "libraries"))

	warning := in(`python3 -c "import kevycache"`)
	advice := regexp.MustCompile(`Remove it with: (.*)`).FindStringSubmatch(warning)
	upgrading, err := os.ReadFile(root + "/docs/guides/upgrading.md")
	if advice == nil || err != nil || !strings.Contains(string(upgrading), advice[1]) {
		t.Fatalf("the warning is %q, and upgrading.md must have its advice (%v)", warning, err)
	}
	in("echo y | " + advice[1])
	if got := in(`python3 -c "import kevycache"`); got != "" {
		t.Errorf("after the advice: %s", got)
	}

	// The release's own program now gets the new code.
	readme, err := os.ReadFile(dir + "/clone/README.md")
	must(t, err)
	program := regexp.MustCompile("(?s)import kevy, redis\n[^`]*").FindString(string(readme))
	code := strings.ReplaceAll(program, "127.0.0.1:6379", s.Addr) + "print(type(cache).__module__)"
	if got := in(programs["python"], "CODE="+code); !strings.HasSuffix(got, "Ada\nkevycache._cache\n") {
		t.Errorf("the release's program prints %q", got)
	}

	// A package of the other project must keep its files, and get no warning.
	if got := in(`cd venv/lib/*/site-packages; mkdir kevy; echo 'print("other")' >kevy/__init__.py
		python3 -c "import kevycache, kevy"`); got != "other\n" {
		t.Errorf("beside another package kevy: %q", got)
	}
}
