package packaging

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/config"
)

// TestSettings reads the settings in the files of this directory as the server would.
func TestSettings(t *testing.T) {
	variable := regexp.MustCompile(`(?m)^[^#\n]*(KEVY_\w+)(?:=|, value: )("[^"\n]*"|[^\n#}"]*)`)
	for name, want := range map[string]int{"compose.yaml": 6, "image.go": 3} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		var env []string
		for _, m := range variable.FindAllStringSubmatch(string(text), -1) {
			value := strings.Trim(strings.TrimSpace(m[2]), `"`)
			if strings.HasPrefix(value, "${") { // compose puts in a value, its default, or nothing
				_, value, _ = strings.Cut(value, ":-")
			}
			env = append(env, m[1]+"="+value)
		}
		if len(env) != want {
			t.Errorf("%s has the settings %q, want %d", name, env, want)
		}
		if _, err := config.Load(nil, env, io.Discard); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	pod := podsOf(t, readFile(t, "kubernetes.yaml"))[0]
	if cfg, err := config.Load(nil, pod.env, io.Discard); err != nil || cfg.RequirePass == "" || cfg.MaxMemory == 0 {
		t.Errorf("kubernetes.yaml has the settings %q: %v", pod.env, err)
	}

	unit, err := os.ReadFile("kevy.service")
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(string(unit), "ExecStart=/usr/bin/kevy ")
	line, _, _ = strings.Cut(line, "\n")
	args := strings.Fields(strings.Replace(line, "/etc/kevy/", "", 1))
	if cfg, err := config.Load(args, nil, io.Discard); err != nil || cfg.Dir != "/var/lib/kevy" {
		t.Errorf("kevy %s: %v", line, err)
	}

	// The examples in the configuration file, too.
	text, err := os.ReadFile("kevy.toml")
	if err != nil {
		t.Fatal(err)
	}
	file := t.TempDir() + "/kevy.toml"
	all := regexp.MustCompile(`(?m)^#(\S)`).ReplaceAllString(string(text), "$1")
	if err := os.WriteFile(file, []byte(all), 0o600); err != nil {
		t.Fatal(err)
	}
	if cfg, err := config.Load([]string{"--config", file}, nil, io.Discard); err != nil || cfg.ArchiveURL == "" ||
		cfg.MaxMemory == 0 {
		t.Errorf("%v in\n%s", err, all)
	}
}

// TestPasswordOfThePage runs the command of docs/guides/install.md that sets a password, on a
// configuration file whose table [archive] is in use.
func TestPasswordOfThePage(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the command is for Debian")
	}
	page, err := os.ReadFile("../docs/guides/install.md")
	text, err2 := os.ReadFile("kevy.toml")
	text = regexp.MustCompile(`(?m)^#(\[archive]|url)`).ReplaceAll(text, []byte("$1"))
	file := t.TempDir() + "/kevy.toml"
	if err := errors.Join(err, err2, os.WriteFile(file, text, 0o600)); err != nil {
		t.Fatal(err)
	}

	command := string(regexp.MustCompile(`(?m)^.*requirepass.* /etc/kevy/kevy.toml$`).Find(page))
	command = strings.NewReplacer("sudo ", "", "/etc/kevy/kevy.toml", file).Replace(command)
	if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
	if cfg, err := config.Load([]string{"--config", file}, nil, io.Discard); err != nil || cfg.RequirePass == "" {
		t.Errorf("no password after %q: %v", command, err)
	}
}
