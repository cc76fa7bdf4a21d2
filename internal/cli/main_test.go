package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// run runs one command line in this process, with an empty standard input.
func run(args []string, stdout, stderr io.Writer) int {
	return runKevy(args, streams{strings.NewReader(""), stdout, stderr})
}

func TestCommandLine(t *testing.T) {
	bad := filepath.Join(t.TempDir(), "bad.toml")
	if err := os.WriteFile(bad, []byte("prot = 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		args     []string
		code     int
		out, err string // parts of the output
	}{
		"version":         {[]string{"version"}, exitOK, "kevy dev (commit ", ""},
		"--version":       {[]string{"--version"}, exitOK, "kevy dev (commit ", ""},
		"help":            {[]string{"help"}, exitOK, "Exit codes:", ""},
		"serve help":      {[]string{"serve", "--help"}, exitOK, "--feed-buffer-size", ""},
		"help of default": {[]string{"--port", "1", "--help"}, exitOK, "[everysec|always|no]", ""},
		"other commands":  {[]string{"--help"}, exitOK, "\n  restore ", ""},
		"feed help":       {[]string{"feed", "--help"}, exitOK, "\n  relay ", ""},
		"unknown command": {[]string{"sreve"}, exitUsage, "", `unknown command "sreve"`},
		"unknown flag":    {[]string{"--prot", "1"}, exitUsage, "", "--prot"},
		"bad value":       {[]string{"serve", "--port", "x"}, exitUsage, "", "flag --port: "},
		"bad file":        {[]string{"--config", bad}, exitUsage, "", "unknown key prot"},
		"feed what":       {[]string{"feed"}, exitUsage, "", "kevy feed tail"},
		"feed shard":      {[]string{"feed", "tail", "--shard", "x"}, exitUsage, "", "--shard"},
		"feed from":       {[]string{"feed", "tail", "--from", "1"}, exitUsage, "", "--from"},
		"feed flag":       {[]string{"feed", "tail", "--nope"}, exitUsage, "", "--nope"},
	} {
		t.Run(name, func(t *testing.T) {
			var out, errs bytes.Buffer
			if code := run(tc.args, &out, &errs); code != tc.code {
				t.Errorf("exit code %d, want %d", code, tc.code)
			}
			if !strings.Contains(out.String(), tc.out) || !strings.Contains(errs.String(), tc.err) {
				t.Errorf("stdout %q, stderr %q", out.String(), errs.String())
			}
		})
	}
}

// TestHelpOfCommand checks that kevy help COMMAND prints what COMMAND --help prints, and never runs
// the command.
func TestHelpOfCommand(t *testing.T) {
	var lines []string
	tree().walk(func(c *command) { lines = append(lines, strings.TrimPrefix(c.path(), "kevy ")) })
	for _, line := range lines[1:] {
		words := strings.Fields(line)
		_, want, _ := kevy(append(words, "--help")...)
		code, got, errs := kevy(append([]string{"help"}, words...)...)
		if code != exitOK || got != want || line != "help" && !strings.Contains(got[:30], words[0]) {
			t.Errorf("kevy help %s: exit code %d: %s%s", line, code, got, errs)
		}
	}
	if code, out, _ := kevy("help", "restore", "--from", "nowhere", "--to"); code != exitOK ||
		!strings.HasPrefix(out, "Usage: kevy restore") {
		t.Errorf("help with flags: exit code %d: %s", code, out)
	}
	if code, _, errs := kevy("help", "sreve"); code != exitUsage || !strings.Contains(errs, `unknown command "sreve"`) {
		t.Errorf("help of no command: exit code %d: %s", code, errs)
	}
}

// TestProgramNames checks how kevy behaves under the names of other servers, and with a file that
// cannot be met.
func TestProgramNames(t *testing.T) {
	file := filepath.Join(t.TempDir(), "redis.conf")
	if err := os.WriteFile(file, []byte("port 1\nloadmodule a.so\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		program string
		args    []string
		code    int
		want    string
	}{
		{"/usr/bin/redis-server", []string{"--version"}, exitOK, "Redis server v=7.2.4 "},
		{"valkey-server", []string{"-v"}, exitOK, "Valkey server v=7.2.4 "},
		{"redis-server", []string{"--sentinel"}, exitUsage, "kevy is no Sentinel"},
		{"redis-sentinel", []string{file}, exitUsage, "kevy is no Sentinel"},
		{"kevy", []string{"-v"}, exitOK, "kevy dev"},
		{"kevy", []string{file}, exitUsage, file + ":2: loadmodule: "},
		{"redis-server", []string{file}, exitUsage, file + ":2: loadmodule: "},
		{"redis-server", []string{"version"}, exitUsage, `configuration file "version"`},
		{"kevy", []string{"./none.toml"}, exitUsage, "none.toml: no such file"},
	} {
		var out bytes.Buffer
		code := runAs(tc.program, tc.args, streams{nil, &out, &out})
		if code != tc.code || !strings.Contains(out.String(), tc.want) {
			t.Errorf("%s %q: exit code %d, %s", tc.program, tc.args, code, out.String())
		}
	}
}
