package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/relay/settings"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// TestRelaySettings reads the settings in the files of this directory as a relay would.
func TestRelaySettings(t *testing.T) {
	kinds := []sink.Kind{{Schemes: []string{"file", "postgres"}, Emits: []sink.Emit{sink.Changes}}}
	env := podsOf(t, readFile(t, "kubernetes-relay.yaml"))[0].env
	if s, err := settings.Load(nil, env, kinds); err != nil || len(env) != 7 || s.MetricsAddr != ":9122" {
		t.Errorf("kubernetes-relay.yaml has %q: %v", env, err)
	}

	// The unit's command, with all examples of the configuration file turned on.
	dir := t.TempDir()
	inDir := strings.NewReplacer("/etc/kevy-relay", dir, "%i", "audit")
	all := regexp.MustCompile(`(?m)^#(\S)`).ReplaceAllString(inDir.Replace(readFile(t, "relay.toml")), "$1")
	for name, text := range map[string]string{"audit.toml": all, "server-password": "a\n", "sink-password": "b\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, line, _ := strings.Cut(inDir.Replace(readFile(t, "kevy-relay@.service")), "ExecStart=/usr/bin/kevy feed relay ")
	line, _, _ = strings.Cut(line, "\n")
	s, err := settings.Load(strings.Fields(line), nil, kinds)
	if err != nil || s.Target.Name != "audit" || s.Login.Password != "a" || !s.Relay.SkipRejected {
		t.Errorf("kevy feed relay %s: %+v, %v", line, s, err)
	}
}
