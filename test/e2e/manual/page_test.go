package manual

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/s3"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// docPage is a place where the commands of a page of the manual run as they stand there. Scripts in
// the place of kevy and redis-cli only add the port.
type docPage struct {
	t     *testing.T
	dir   string // where the commands run
	bin   string // the scripts
	port  int
	env   []string
	names []string // pairs: what the page names, and what stands for it in the test
	shown []string // pairs: what a command prints in the test, and what the page shows for it
}

// newKevyPage is for a page whose commands need only kevy.
func newKevyPage(t *testing.T) *docPage {
	t.Helper()
	kevy, port := proc.KevyAndPort(t)
	root := t.TempDir()
	p := &docPage{t: t, dir: filepath.Join(root, "work"), bin: filepath.Join(root, "bin"), port: port}
	p.names = []string{
		"/var/backups", filepath.Join(root, "backups"),
		"/usr/local/bin", filepath.Join(root, "installed"),
	}
	for _, dir := range []string{"work", "bin", "installed"} {
		if err := os.Mkdir(filepath.Join(root, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	p.script("kevy", fmt.Sprintf(`case "$* " in
cli*) shift; [ ! -f /dev/stdout ] || set -- --no-raw "$@"; exec %[1]s cli -p %[2]d "$@";;
feed*"--addr "*|undo*"--addr "*|history*"--addr "*|ping*"--addr "*|"feed relay"*) exec %[1]s "$@";;
feed*" -p "*|undo*" -p "*|history*" -p "*|ping*" -p "*) exec %[1]s "$@";;
feed*|undo*|history*|ping*) exec %[1]s "$@" --addr 127.0.0.1:%[2]d;;
diff*|verify*) %[1]s "$@" || [ $? = 4 ]; exit;; # 4: there are differences, or damage
"cluster status"*) %[1]s "$@" || [ $? -ge 3 ]; exit;; # 3 and 4: a problem, which a busy machine can cause
[a-z]*|--help*|--version*|*"--port "*) exec %[1]s "$@";;
*) exec %[1]s "$@" --port %[2]d;;
esac`, kevy, port))
	p.script("sudo", `exec "$@"`)
	p.env = append(os.Environ(), "PATH="+p.bin+":"+os.Getenv("PATH"), "GIT_CONFIG_GLOBAL="+gitConfig(t))
	return p
}

// newDocPage is for a page that may use the tools of Redis too.
func newDocPage(t *testing.T) *docPage {
	t.Helper()
	p := newKevyPage(t)
	for _, name := range []string{"redis-cli", "redis-benchmark"} {
		path, err := exec.LookPath(name)
		if err != nil {
			t.Skipf("%s is not installed (apt-get install redis-tools)", name)
		}
		// Output that the reader sees goes into a file here: it gets the form that a terminal shows.
		p.script(name, fmt.Sprintf(`[ %s != redis-cli ] || [ ! -f /dev/stdout ] || set -- --no-raw "$@"
case " $* " in *" -p "*) ;; *) set -- -p %d "$@";; esac
exec %s "$@"`, name, p.port, path))
	}
	return p
}

// gitConfig writes a configuration with which git takes kevy's repository from this checkout, and
// nothing from a network.
func gitConfig(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "gitconfig")
	text := fmt.Sprintf(`[url "file://%s"]
	insteadOf = https://github.com/kevydb/kevy
[protocol]
	allow = never
[protocol "file"]
	allow = always
[safe]
	directory = *
`, root)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func (p *docPage) script(name, body string) {
	if err := os.WriteFile(filepath.Join(p.bin, name), []byte("#!/bin/sh\n"+body+"\n"), 0o755); err != nil {
		p.t.Fatal(err)
	}
}

// builtProgram matches ./kevy, but not paths such as ./kevy-data and ./kevycache.
var builtProgram = regexp.MustCompile(`\./(kevy(\s|$))`)

// command returns a shell that runs the commands, with the names that hold in the test.
func (p *docPage) command(commands string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	p.t.Cleanup(cancel)
	commands = builtProgram.ReplaceAllString(strings.NewReplacer(p.names...).Replace(commands), "$1")
	cmd := exec.CommandContext(ctx, "bash", "-c", commands)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so a timeout also ends what the shell has started
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.Dir, cmd.Env = p.dir, p.env
	cmd.WaitDelay = time.Minute // after a timeout, a server in the background may keep the output open
	return cmd
}

// run runs a block to its end and returns what it printed.
func (p *docPage) run(block string) string {
	p.t.Helper()
	out, err := p.command("set -e\n" + block).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s\n%v\n%s", block, err, out)
	}
	return string(out)
}

// docStep is a block of commands, and the output that the page shows below it, if it does. Blocks
// in comments of the page make the accidents that it is about, and check the result. Readers do not
// see them.
type docStep struct{ commands, output string }

// docSteps finds these blocks, and the programs in Go.
var docSteps = regexp.MustCompile("(?s)(?:```sh|```(go)|<!-- test)\n(.*?)(?:```|-->)\n(?:\n*```text\n(.*?)```\n)?")

// steps returns the blocks of a page in their order. A program in Go becomes the file main.go.
func steps(text string) (out []docStep) {
	for _, m := range docSteps.FindAllStringSubmatch(text, -1) {
		language, block, output := m[1], m[2], m[3]
		switch {
		case language == "":
			out = append(out, docStep{block, output})
		case strings.HasPrefix(block, "package main\n"):
			out = append(out, docStep{"cat >main.go <<'END'\n" + block + "END\n", output})
		}
	}
	return out
}

// jobsEnd begins a shell that stops at the first error, and then ends its jobs. Each job has a
// process group (set -m), and ends with its children.
const jobsEnd = "set -em\ntrap 'kill -- $(jobs -p | sed s/^/-/) 2>/dev/null || true; wait' EXIT\n"

// needsSink marks a section whose commands need another server. The module test/relay runs them.
const needsSink = "<!-- test/relay runs this section -->"

// needsPackages marks the place from which a page's commands need systemd, Docker or Kubernetes.
const needsPackages = "<!-- test/packages/run runs the rest of this page -->"

// walk runs all blocks of a page in one shell, in their order, and compares what they print with
// what the page shows. The time 10:42 in a command stands for the variable moment. A page that
// starts a server has to wait for it, as it must for a reader who pastes the block.
func (p *docPage) walk(name string) {
	p.t.Helper()
	text, _, _ := strings.Cut(readPage(p.t, name), needsPackages)

	// All ports are replaced in one pass, because a free port may be 36379.
	ports := []string{"6379", fmt.Sprint(p.port)}
	for _, other := range []string{"6380", "6381", "6390", "8080", "9121"} { // ports that the page gives
		port, err := proc.FreePort()
		if err != nil {
			p.t.Fatal(err)
		}
		ports = append(ports, other, fmt.Sprint(port))
	}
	if strings.Contains(text, "--port 7001") {
		ports = append(ports, p.nodePorts()...)
	}

	sections := slices.DeleteFunc(strings.Split(text, "\n## "), func(section string) bool {
		return strings.Contains(section, needsSink)
	})
	steps := steps(strings.NewReplacer(ports...).Replace(strings.Join(sections, "\n## ")))
	script := jobsEnd
	for i, s := range steps {
		script += fmt.Sprintf("exec >%s/step-%d\n%s", p.bin, i, strings.ReplaceAll(s.commands, "10:42", "$moment"))
	}
	if out, err := p.command(script).CombinedOutput(); err != nil {
		p.t.Errorf("%s: %v\n%s", name, err, out)
	}

	var previous []byte
	for i, s := range steps {
		got, err := os.ReadFile(filepath.Join(p.bin, fmt.Sprintf("step-%d", i)))
		if err != nil {
			p.t.Fatalf("not run:\n%s\nthe block before it has printed:\n%s", s.commands, previous)
		}
		previous = got
		if s.output != "" && sameEachTime(strings.NewReplacer(p.shown...).Replace(string(got))) != sameEachTime(s.output) {
			p.t.Errorf("%s\nprints:\n%s\nthe page shows:\n%s", s.commands, got, s.output)
		}
	}
}

// nodePorts returns pairs: a port of the nodes 7001 to 7004 on a page, and the port in the test.
func (p *docPage) nodePorts() (pairs []string) {
	for shown := 7001; shown <= 7004; shown++ {
		port := group.ReservePort(p.t)
		for _, offset := range []int{0, config.PrimaryPortOffset, config.SentinelPortOffset} {
			pairs = append(pairs, fmt.Sprint(shown+offset), fmt.Sprint(port+offset))
		}
	}
	return pairs
}

// sameEachTime takes out of an output what differs from run to run: generations, times,
// checksums, IDs of undos and positions of the feed.
func sameEachTime(out string) string {
	varying := regexp.MustCompile(`"k1[\w-]{20,}"|\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)|\d\d:\d\d:\d\d(\.\d+)?|` +
		`\d{13}-[0-9a-f]{4}|\d{4,}`)
	return varying.ReplaceAllString(strings.ReplaceAll(out, "\r", ""), "N")
}

// manualPages returns the pages of the manual, with paths from the root of the repository.
func manualPages(t *testing.T) []string {
	t.Helper()
	pages, err := fs.Glob(os.DirFS("../../.."), "docs/*/*.md")
	if err != nil || len(pages) < 10 {
		t.Fatal(pages, err)
	}
	return append(pages, "README.md", "CONTRIBUTING.md")
}

// ownTests are the pages whose commands another test than TestManual runs.
var ownTests = []string{"README.md", benchmarksPage, "docs/guides/cache.md"}

// runsMake finds the command that compiles kevy and its dependencies again, with the CPU profile.
var runsMake = regexp.MustCompile(`(?m)^make *(#.*)?$`)

// TestManual runs the commands of each page of the manual, in their order and on default settings.
// A new page in docs/guides or docs/reference needs no entry here.
func TestManual(t *testing.T) {
	tier.Long(t)
	for _, name := range manualPages(t) {
		text := readPage(t, name)
		if slices.Contains(ownTests, name) || len(steps(text)) == 0 {
			continue
		}
		t.Run(strings.TrimSuffix(filepath.Base(name), ".md"), func(t *testing.T) {
			if runsMake.MatchString(text) {
				tier.Full(t)
			}
			t.Parallel()
			for program, use := range map[string]string{"redis-server": "\n", "python3": "\n", "jq": "| "} {
				if _, err := exec.LookPath(program); err != nil && strings.Contains(text, use+program+" ") {
					t.Skipf("%[1]s is not installed (apt-get install %[1]s)", program)
				}
			}
			newDocPage(t).walk(name)
		})
	}
}

// TestBackupS3 runs the pages about the archive once more, with the archive in an S3 bucket.
func TestBackupS3(t *testing.T) {
	store := s3.Start(t)
	for prefix, page := range map[string]string{"guide": "docs/guides/backup.md", "rest": "docs/reference/archive.md"} {
		p := newDocPage(t)
		p.names = append([]string{
			"file:///var/backups/kevy", "'" + store.URL(prefix) + "'", "/var/backups/kevy", store.Path(prefix, ""),
		}, p.names...)
		p.walk(page)
	}
}

// TestShownPrograms compares the program in docs/guides/feed.md with the file that
// test/clients/run runs.
func TestShownPrograms(t *testing.T) {
	text := readPage(t, "docs/guides/feed.md")
	shown := regexp.MustCompile("(?s)<!-- (\\S+) -->\n```\\w+\n(.*?)```\n").FindAllStringSubmatch(text, -1)
	if len(shown) != 1 {
		t.Errorf("%d programs, want 1", len(shown))
	}
	for _, m := range shown {
		program, err := os.ReadFile("../../../" + m[1])
		if err != nil || string(program) != m[2] {
			t.Errorf("the manual does not show %s as it is (%v)", m[1], err)
		}
	}
}
