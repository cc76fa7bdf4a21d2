package manual

import (
	"flag"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// notOnPages lists the commands that pages mention in a sentence, a table or an indented block, and
// that no block of a page runs. Each stands for all commands that begin with it. The second column
// is the script that runs it, or the reason why nothing does. This list may only become shorter:
// a new command belongs in a sh block of its page, or in a comment <!-- test ... --> beside it.
var notOnPages = map[string]string{
	"go test ./...":              ".ci/run",
	"TESTS=quick go test ./...":  "the step quick of .ci/run runs all of these tests",
	"make command":               ".ci/run",
	"make dist ARCH=":            ".ci/run",
	"make lint":                  ".ci/run",
	"make test":                  ".ci/run",
	"make concurrent":            ".ci/run",
	"TESTKIT_MACHINE=":           ".ci/run",
	"helm template":              "the tests of the chart in packaging",
	"helm upgrade":               "the same tests render the chart as an upgrade does",
	"make oracle":                ".ci/run",
	"make kill":                  ".ci/run",
	"make pitr":                  ".ci/run",
	"make relay":                 ".ci/run; relay-kill runs its kill tests for longer",
	"make fuzz":                  ".ci/run",
	"make failover":              ".ci/run; its other targets run the same tests for longer",
	"bench/peers.sh":             ".ci/run",
	"python3 follow.py":          "test/clients/run",
	"python3 -m pip uninstall":   "TestUpgradeOverFormerName in test/e2e/cache",
	"kevy undo --id ID":          "TestGuttedHashComesBack in test/e2e/upgrade",
	"make full FOLDERS=":         "TestFullForSomeFolders",
	"make ci":                    "it runs .ci/run, which runs this test",
	"apt install python3-redis":  "the step clients of .ci/run installs it without questions",
	"go test ./PACKAGE -args -h": "PACKAGE stands for any package with flags",
	"kevy --maxmemory 4gb":       "TestConfigurationExample",
}

// benchmarksPage has commands that take an hour. TestBenchmarkCommands runs a short form.
const benchmarksPage = "docs/reference/benchmarks.md"

var (
	fenced   = regexp.MustCompile("(?s)```.*?```|<!--.*?-->")
	inText   = regexp.MustCompile("(?m)`([^`\n]+)`|^ {4,}(\\S.*?)(?: +#.*)?$")
	programs = regexp.MustCompile(`^([A-Z_]+=\S+ )*(\./)?((kevy|make|go|git|redis-cli|redis-benchmark|redis-server|python3|` +
		`node|npm|apt|sudo|docker|kubectl|helm|journalctl) \S|bench/\S+\.sh)`)
	placeholder = regexp.MustCompile(`\b(DIR|FILE|PATH|URL)\b`)
)

// commandsInText returns the commands that the page mentions outside of its sh blocks.
func commandsInText(t *testing.T, page string) (commands []string) {
	t.Helper()
	for _, m := range inText.FindAllStringSubmatch(fenced.ReplaceAllString(readPage(t, page), ""), -1) {
		if command := m[1] + m[2]; programs.MatchString(command) && !slices.Contains(commands, command) {
			commands = append(commands, command)
		}
	}
	return commands
}

func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../..", page))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestEveryCommandRuns looks for commands in the manual that no test runs.
func TestEveryCommandRuns(t *testing.T) {
	pages := manualPages(t)

	// What TestManual and the tests of single pages run.
	var ran strings.Builder
	for _, page := range pages {
		for _, s := range steps(readPage(t, page)) {
			ran.WriteString(strings.ReplaceAll(s.commands, "./kevy ", "kevy "))
		}
	}

	used := map[string]bool{}
	for _, page := range pages {
		for _, command := range commandsInText(t, page) {
			like := regexp.QuoteMeta(strings.TrimPrefix(command, "./"))
			if page == benchmarksPage || regexp.MustCompile(placeholder.ReplaceAllString(like, `\S+`)).MatchString(ran.String()) {
				continue
			}
			found := false
			for begin := range notOnPages {
				if strings.HasPrefix(command, begin) {
					found, used[begin] = true, true
				}
			}
			if !found {
				t.Errorf("%s: no test runs %q", page, command)
			}
		}
	}

	for command, where := range notOnPages {
		if !used[command] {
			t.Errorf("no page mentions %q any more: remove it from notOnPages", command)
		}
		if strings.HasSuffix(where, "/run") && !strings.Contains(readPage(t, where), command) {
			t.Errorf("%s does not run %q", where, command)
		}
	}
}

var otherStores = flag.Bool("manual.stores", false, "TestBenchmarkCommands runs bench/embedded too")

// TestBenchmarkCommands runs each command in docs/reference/benchmarks.md. BENCH_SHORT=1 makes them
// short.
func TestBenchmarkCommands(t *testing.T) {
	tier.Full(t)
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	commands := commandsInText(t, benchmarksPage)
	for _, s := range steps(readPage(t, benchmarksPage)) {
		commands = append(commands, s.commands)
	}
	if len(commands) < 5 {
		t.Errorf("%s has only the commands %q", benchmarksPage, commands)
	}
	for _, command := range commands {
		t.Run(command, func(t *testing.T) {
			if strings.Contains(command, "bench/embedded") && !*otherStores {
				t.Skip("the other Go stores take minutes to compile: -manual.stores runs the command")
			}
			t.Parallel()
			p := newDocPage(t)
			p.env = append(p.env, "BENCH_SHORT=1")
			const server = "./kevy 2>/dev/null &\nuntil ./kevy ping 2>/dev/null; do sleep 0.1; done\n"
			out, err := p.command(jobsEnd + server + "cd " + root + "\n" + command).CombinedOutput()
			if err != nil || !regexp.MustCompile(`\d`).Match(out) {
				t.Errorf("%v\n%s", err, out)
			}
			t.Logf("%s", out)
		})
	}
}

// TestSettingsOnPages reads the configuration files that the pages show, as the server would.
func TestSettingsOnPages(t *testing.T) {
	shown := regexp.MustCompile("(?s)```toml\n(.*?)```")
	read := 0
	for _, page := range manualPages(t) {
		for _, m := range shown.FindAllSubmatch([]byte(readPage(t, page)), -1) {
			file := filepath.Join(t.TempDir(), "kevy.toml")
			if err := os.WriteFile(file, m[1], 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := config.Load([]string{"--config", file}, nil, io.Discard); err != nil {
				t.Errorf("%s: %v\n%s", page, err, m[1])
			}
			read++
		}
	}
	if read < 2 {
		t.Errorf("%d configuration files on the pages, want at least 2", read)
	}
}
