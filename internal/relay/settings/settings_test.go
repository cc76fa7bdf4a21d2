package settings

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/relay"
	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

var kinds = []sink.Kind{
	{Schemes: []string{"stdout", "https"}, Emits: []sink.Emit{sink.Changes, sink.Keys, sink.Outbox}, MaxEvents: 7},
	{Schemes: []string{"table"}, Emits: []sink.Emit{sink.Documents}, HostLists: true},
}

// inDirWith makes the test run in a new directory with these files.
func inDirWith(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func load(t *testing.T, line string, environ ...string) *Settings {
	t.Helper()
	s, err := Load(strings.Fields(line), environ, kinds)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestDefaults(t *testing.T) {
	s := load(t, "--from a:1 --to -", "KEVY_PORT=1", "KEVY_RELAY_PORT=tcp://a:1", "KEVY_RELAY_SERVICE_HOST=a")
	want := relay.Config{
		Emit: sink.Changes, DB: relay.AllDBs, OnGap: relay.GapStop, MaxValue: relay.DefaultMaxValue, MaxEvents: 7,
	}
	if !reflect.DeepEqual(s.Relay, want) || s.Target.Name != "kevy" || s.Target.URL.String() != "stdout:" ||
		s.Target.TLS != nil || s.MetricsAddr != "" || s.Check {
		t.Errorf("got %+v", s)
	}
	if s := load(t, "--from a:1 --to TABLE://h"); s.Relay.Emit != sink.Documents || s.Target.Emit != sink.Documents {
		t.Errorf("got %+v, want the sink's default", s)
	}
}

// TestSourcesAgree gives the same settings as flags, as variables and in a file.
func TestSourcesAgree(t *testing.T) {
	inDirWith(t, map[string]string{"secret": "\ufeffp@ss/#\r\n", "relay.toml": `
from = ["a:1", "redis://u:p,w@b"]
to = "https://app@h/x"
to_password_file = "secret"
prefix = ["a,b", "c"]
db = 3
copy = true
on-reject = "Skip"
max_value = "2 KiB"
metrics_addr = 9122`})
	flags := load(t, "--from a:1,redis://u:p,w@b --to https://app@h/x --to-password p@ss/# --prefix a,b --prefix=c "+
		"--db 3 --copy --on_reject skip --max-value 2kb --metrics-addr 9122")
	password, _ := flags.Target.URL.User.Password()
	if password != "p@ss/#" || flags.MetricsAddr != "127.0.0.1:9122" || len(flags.From) != 2 || !flags.Relay.Copy ||
		flags.Relay.MaxValue != 2048 || flags.Relay.DB != 3 || len(flags.Relay.Prefixes) != 2 || !flags.Relay.SkipRejected {
		t.Errorf("got %+v", flags)
	}

	env := load(t, "", "KEVY_RELAY_FROM=a:1\r\nredis://u:p,w@b\n", "KEVY_RELAY_TO=https://app@h/x",
		"KEVY_RELAY_TO_PASSWORD=p@ss/#\n", "KEVY_RELAY_PREFIX=a,b\nc", "KEVY_RELAY_DB=3", "KEVY_RELAY_COPY=yes",
		"KEVY_RELAY_ON_REJECT=skip", "KEVY_RELAY_MAX_VALUE=2048", "KEVY_RELAY_METRICS_ADDR=127.0.0.1:9122")
	for _, s := range []*Settings{env, load(t, "--config relay.toml"), load(t, "", "KEVY_RELAY_CONFIG=relay.toml")} {
		if !reflect.DeepEqual(s, flags) {
			t.Errorf("got  %+v\nwant %+v", s, flags)
		}
	}
}

func TestPrecedence(t *testing.T) {
	inDirWith(t, map[string]string{"relay.toml": "from = 'a:1'\nto = '-'\nname = 'file'\ndb = 1\nprefix = ['file']\n" +
		"copy = true\nfrom_password_file = 'missing'"})
	s := load(t, "--config relay.toml --name flag --prefix flag --copy=no",
		"KEVY_RELAY_NAME=env", "KEVY_RELAY_DB=2", "KEVY_RELAY_FROM_PASSWORD=env")
	if s.Target.Name != "flag" || s.Relay.DB != 2 || strings.Join(s.Relay.Prefixes, " ") != "flag" || s.Relay.Copy ||
		s.Login.Password != "env" {
		t.Errorf("got %+v", s)
	}
}

func TestLists(t *testing.T) {
	for text, want := range map[string]string{
		"a:1, b:2,":                      "a:1 b:2",
		"[::1]:1,,[::2]":                 "[::1]:1 [::2]",
		"redis://:p,w@a, redis://:p@b, ": "redis://:p,w@a redis://:p@b",
	} {
		if got := strings.Join(login.Split(text), " "); got != want {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
	for _, hosts := range []string{"[::1]:1,[::2]:2", "[::1],b", "a:1,b", "a"} {
		u := load(t, "--from a:1 --to table://u:p,w@"+hosts+"/db?x=1,2").Target.URL
		if password, _ := u.User.Password(); u.Host != hosts || password != "p,w" || u.RequestURI() != "/db?x=1,2" {
			t.Errorf("%s gives %#v", hosts, u)
		}
	}
}

func TestTLSFiles(t *testing.T) {
	cert, key := proc.Certificate(t)
	s := load(t, "--from a:1 --to https://h --to-tls-ca-cert-file "+cert+" --to-tls-cert-file "+cert+
		" --to-tls-key-file "+key)
	if c := s.Target.TLS; c.RootCAs == nil || len(c.Certificates) != 1 || c.InsecureSkipVerify {
		t.Errorf("got %+v", c)
	}
}

func TestErrors(t *testing.T) {
	inDirWith(t, map[string]string{
		"two": "sesame\nsesame\n", "space": "sesame \n", "utf16": "\xff\xfes\x00", "empty": "\n",
		"bare": "to_password = sesame", "typo": "\n\nprefx = 'a'", "table": "[relay]\nto = 'sesame'",
		"number": "to_password = 7", "array": "to = ['sesame']", "twice": "on_gap = 'stop'\non-gap = 'copy'",
		"quote": `to = "table://u:sesame\x@h"`, "gap": "\non_gap = 'skip'", "line": "to_password sesame",
	})
	const ok = "--from a:1 --to - "
	for line, want := range map[string]string{
		"--to -":     "--from is missing",
		"--from a:1": "--to is missing",

		ok + "--to https://sesame":          "--to is given twice",
		ok + "--to-password a sesame":       "unexpected argument",
		ok + "--to-password a -sesame":      "unexpected argument",
		ok + "--to-pasword=sesame":          "did you mean to-password?",
		ok + "--signing-secret sesame":      "only for a webhook",
		ok + "--name a.b":                   `--name: want 1 to 64 letters, digits, "-" and "_" (given: "a.b")`,
		ok + "--name=":                      "--name is empty",
		ok + "--prefix=":                    "--prefix is empty",
		ok + "--check --start-over":         "does not go with",
		ok + "--db -1":                      "--db: want all, or",
		ok + "--max-value 0":                "--max-value: want a size",
		ok + "--metrics-addr localhost":     "want HOST:PORT",
		ok + "--emit keys --copy":           "has no copy",
		ok + "--emit outbox":                "needs --prefix",
		ok + "--state-dir $HOME/x":          "variables are not expanded",
		ok + "--to-tls-cert-file two":       "need each other",
		ok + "--from-tls-ca-cert-file two":  "--from-tls-ca-cert-file two: no certificate",
		ok + "--to-password-file two":       "must have one line",
		ok + "--to-password-file space":     "white space",
		ok + "--to-password-file utf16":     "save it as UTF-8",
		ok + "--to-password-file empty":     "empty is empty",
		ok + "--to-password-file missing":   "no such file",
		ok + "--config bare":                "bare:1: not valid TOML: the value of to_password needs quotes",
		ok + "--config quote":               "quote:1: not valid TOML",
		ok + "--config line":                "line:1: not valid TOML: expected NAME = VALUE",
		ok + "--config typo":                "typo:3: unknown key prefx; did you mean prefix?",
		ok + "--config table":               "unknown table [relay]",
		ok + "--config number":              "needs quotes",
		ok + "--config array":               "not an array",
		ok + "--config twice":               "twice:2: on-gap: the setting is given twice (twice:1: on_gap)",
		ok + "--config gap":                 "gap:2: on_gap: want one of stop, continue, copy",
		ok + "KEVY_RELAY_PASSWORD_=sesame":  "KEVY_RELAY_PASSWORD_: there is no such setting",
		ok + "KEVY_RELAY_METRICS_PORT=9122": "KEVY_RELAY_METRICS_PORT: there is no such setting",
	} {
		wantError(t, line, want)
	}
}

func TestAddressErrors(t *testing.T) {
	for line, want := range map[string]string{
		"--from a:1 --to out.jsonl":                 "want a URL",
		"--from a:1 --to sesame:x@h":                "not one of stdout, https, table",
		"--from a:1 --to table://u:sesame%@h":       "not a valid URL",
		"--from a:1 --to table://u:12/sesame@h":     "not a valid URL",
		"--from a:1 --to https://u:12/sesame@h":     "not a valid URL",
		"--from a:1 --to table://u:a@b/sesame@h":    "not a valid URL",
		"--from a:1 --to table://h --emit keys":     "takes only documents",
		"--from a:1 --to 127.0.0.1:9092":            "a scheme is missing",
		"--from a:1 --to broker:9092?topic=a":       "a scheme is missing",
		"--from a:1 --to jdbc:table://h/sesame":     "write table://",
		"--from a:1 --to table+driver://u:sesame@h": "write table://",
		"--from a:1 --to https://a,b":               "takes one host",
		"--from a:1 --to table://u:1,2/sesame@h":    "not a valid URL",
		"--from redis://:sesame@h:6379/1 --to -":    "use --db 1",
	} {
		wantError(t, line, want)
	}
}

// wantError loads flags, which a variable can follow. No error may repeat the secret, sesame.
func wantError(t *testing.T, line, want string) {
	t.Helper()
	line, variable, _ := strings.Cut(line, "KEVY_")
	_, err := Load(strings.Fields(line), []string{"KEVY_" + variable}, kinds)
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
		t.Errorf("%s%s: got %v, want %q", line, variable, err, want)
	}
}
