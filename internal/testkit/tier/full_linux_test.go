package tier

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// smallRun stands in for .ci/run. Variables say what its steps do.
const smallRun = `set -u
. .ci/steps.sh
. .ci/full.sh
OUT=$(mktemp -d)
step_tool() { ${TOOL:-true}; }
step_one() { echo "ran one, with $SEED ${SIZE:-}"; }
step_two() { need tool && echo "ran two, with $SEED" && ${TWO:-true}; }
step_three() { echo "ran three, with $SEED"; }
interrupt() { trap 'exit 1' INT; kill -INT 0; }
main full
`

// checkout is a repository with the real scripts of the full tier, and three small steps.
type checkout struct {
	t   *testing.T
	dir string
}

func newCheckout(t *testing.T) checkout {
	Long(t)
	c := checkout{t, t.TempDir()}
	for name, text := range map[string]string{
		".ci/run": smallRun, ".ci/steps.sh": read(t, ".ci/steps.sh"), ".ci/full.sh": read(t, ".ci/full.sh"),
		".ci/tiers":  "tool setup\none full *\ntwo full log\nthree full logic/deep\n",
		".gitignore": "/bin/\n", "Makefile": "SIZE ?= 100\n", "log/effect/a": "", "logic/deep/a": "",
	} {
		c.write(name, text)
	}
	const commit = "git init -q && git add . && git -c user.name=test -c user.email=test@localhost commit -qm first"
	if out, err := c.shell(commit); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return c
}

func (c checkout) write(name, text string) {
	name = filepath.Join(c.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// shell runs a command in a process group of its own, which the command may interrupt. A background
// job inherits an ignored SIGINT, so env restores the default.
func (c checkout) shell(command string) (string, error) {
	cmd := exec.Command("env", "--default-signal=INT", "bash", "-c", command)
	cmd.Dir, cmd.SysProcAttr = c.dir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + c.t.TempDir()}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// full runs the full tier. It checks which steps begin, and whether the run passes.
func (c checkout) full(variables, steps string, passes bool) string {
	c.t.Helper()
	out, err := c.shell(variables + " bash .ci/run")
	if begun := strings.Join(words(`===== (\w+), after`, out), " "); begun != steps || (err == nil) != passes {
		c.t.Fatalf("with %q, want the steps %q and a pass: %t; got %v\n%s", variables, steps, passes, err, out)
	}
	return out
}

func TestFullContinuesAfterAnInterrupt(t *testing.T) {
	c := newCheckout(t)
	out := c.full("TWO=interrupt", "one two", false) + c.full("", "two three", true) + c.full("", "", true)
	seeds := slices.Compact(words(`(?:seed|with) (\d+)`, out))
	if len(seeds) != 1 {
		t.Fatalf("the parts of one run have the seeds %q", seeds)
	}
	if log, err := c.shell("cat bin/full/$(git rev-parse HEAD:)/one.log"); !strings.HasPrefix(log, "ran one") {
		t.Errorf("the kept log has %q (%v)", log, err)
	}

	c.write("log/new", "not committed")
	if out := c.full("", "one two three", true); strings.Contains(out, "seed "+seeds[0]+";") {
		t.Errorf("another tree has the same seed:\n%s", out)
	}
}

func TestFullRetriesNoFailure(t *testing.T) {
	c := newCheckout(t)
	c.full("TOOL=false", "one two three", false) // a failed installation says nothing about the tree
	c.full("TWO=false", "two", false)
	c.full("", "", false)
}

func TestFullKeepsNoFalseResult(t *testing.T) {
	c := newCheckout(t)
	if out := c.full("SIZE=tiny TWO='rm log/effect/a'", "one two", false); strings.Contains(out, "tiny") {
		t.Errorf("a step got a smaller size:\n%s", out)
	}
	c.write("log/effect/a", "")
	c.full("", "two three", true)
}

func TestFullForSomeFolders(t *testing.T) {
	c := newCheckout(t)
	c.full("FOLDERS=./log/effect/", "one two", true)
	c.full("FOLDERS=logic", "one three", true)
	c.full("FOLDERS='log typo'", "", false)
	c.full("STEPS='one typo'", "", false)
	c.full("", "one two three", true)
}
