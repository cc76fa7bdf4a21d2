package tier

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var repository = os.DirFS("../../..")

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// script returns a file without its lines of comment.
func script(t *testing.T, name string) string {
	t.Helper()
	return regexp.MustCompile(`(?m)^\s*#.*$`).ReplaceAllString(read(t, name), "")
}

// words returns the words in the first group of each match.
func words(pattern, text string) (all []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, strings.Fields(m[1])...)
	}
	return all
}

// A tier runs the rows of .ci/tiers, so a step without a row would never run.
func TestEveryStepHasATier(t *testing.T) {
	run := script(t, ".ci/run")
	steps, needed := words(`(?m)^step_([\w-]+)\(\)`, run), words(`(?:need|meanwhile) ([\w -]+)`, run)
	for line := range strings.Lines(script(t, ".ci/tiers")) {
		row := strings.Fields(line)
		if len(row) == 0 {
			continue
		}
		at := slices.Index(steps, row[0])
		if at < 0 || len(row) < 2 || !slices.Contains([]string{"setup", "gate", "full"}, row[1]) {
			t.Fatalf(".ci/tiers has the row %q, want each step of .ci/run once, with setup, gate or full", row)
		}
		steps = slices.Delete(steps, at, at+1)

		name, tier := row[0], row[1]
		folders := row[2:]
		if tier == "setup" && !slices.Contains(needed, name) {
			t.Errorf("no step needs the step %s", name)
		}
		if (tier == "full") != (len(folders) > 0) {
			t.Errorf("%s: each step of the full tier names its folders, and no other step does", name)
		}
		for _, folder := range folders {
			if _, err := fs.Stat(repository, folder); err != nil && folder != "*" {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if len(steps) > 0 {
		t.Errorf(".ci/tiers lacks the steps %q", steps)
	}
}

func TestEveryTargetHasAStep(t *testing.T) {
	known := slices.Concat(
		words(`\bmake((?: [a-z-]+)+)`, script(t, ".ci/run")),
		[]string{"all", "build", "profile", "clean"},                     // these check nothing
		[]string{"bench", "compare", "failover-resume", "failover-load"}, // these measure
		[]string{"ci", "full", "soak", "sweeps", "examples"},             // these run steps or other targets
		[]string{"tour", "drill", "clients", "packages"},                 // a step runs the same script
		[]string{"command"}, // a part of the quick tier
	)
	for _, target := range words(`(?m)^([a-z-]+):`, script(t, "Makefile")) {
		if !slices.Contains(known, target) {
			t.Errorf("no step of .ci/run runs make %s", target)
		}
	}
}

// The full tier runs all packages with TESTS=all. This test looks for the ways in which a test can
// escape that: a module of its own, a build tag, or a skip that asks for a flag.
func TestEveryLongTestHasATier(t *testing.T) {
	commands := script(t, "Makefile") + script(t, ".ci/run")
	modules := words(`-C (\S+)`, commands)
	for _, client := range words(`NAMES=\$\{\*:-(.*)\}`, read(t, "test/clients/run")) {
		modules = append(modules, "test/clients/"+client)
	}

	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch dir := path.Dir(name); {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "node_modules"}, entry.Name()):
			return fs.SkipDir
		case entry.Name() == "go.mod":
			if dir != "." && path.Dir(dir) != "examples" && !slices.Contains(modules, dir) {
				t.Errorf("no step runs the module %s", dir)
			}
		case path.Ext(name) == ".go":
			for _, argument := range neededArguments(read(t, name)) {
				if !strings.Contains(commands, " "+argument) {
					t.Errorf("%s needs %s, which no step passes: use tier.Full, or add it to the Makefile", name, argument)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// neededArguments returns the flags that a Go file names when it skips a test, and its build tags.
func neededArguments(source string) (arguments []string) {
	if strings.Contains(source, ".Skip") {
		arguments = words(`\.Skipf?\("(?:[^"]* )?(-[a-z]+\.[a-z]+)`, source)
	}
	if constraint, ok := strings.CutPrefix(source, "//go:build"); ok {
		constraint, _, _ = strings.Cut(constraint, "\n")
		builtIn := strings.Fields("linux darwin freebsd netbsd openbsd dragonfly windows unix amd64 arm64 race ignore")
		for _, tag := range words(`[ (](\w+)`, constraint) {
			if !slices.Contains(builtIn, tag) {
				arguments = append(arguments, "-tags "+tag)
			}
		}
	}
	return arguments
}
