package config

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// conf writes a redis.conf and returns its path.
func conf(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "redis.conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestRedisFile reads files as people save them, with options after the file.
//
// size: most of it is a table of cases
func TestRedisFile(t *testing.T) {
	included := conf(t, "port 7001\nsave 60 1\n")
	pattern := filepath.Join(filepath.Dir(included), "*.conf")
	for name, tc := range map[string]struct {
		file string
		args []string
		want string // NAME=VALUE, separated by ;
	}{
		"chart": { // what Valkey's Helm chart writes for a replica
			"port 6379\nprotected-mode no\nbind * -::*\ndir /data\nloglevel notice\naclfile /conf/users.acl\n\n" +
				"replica-announce-ip v-1.v\nreplica-announce-port 6379\nreplicaof v-0.v 6379\nrepl-diskless-sync yes\n" +
				"masterauth \"a\\\\b\\\"c\"\nmasteruser r\nmin-replicas-to-write 1\n",
			nil,
			"bind=* -::*;aclfile=/conf/users.acl;replicaof=v-0.v 6379;masterauth=a\\b\"c;masteruser=r",
		},
		"nothing": {"", nil, "port=6379;save="},
		"Windows": {"port 7000\r\nmaxmemory 1gb\r\n", nil, "port=7000;maxmemory=1073741824"},
		"tabs, case": {
			"\tPORT\t7000 \nMaxMemory 1GB\t \nAppendFsync ALWAYS",
			nil,
			"port=7000;maxmemory=1073741824;appendfsync=always",
		},
		"quotes that no shell has removed": {
			"save 1 1",
			[]string{"--save", `""`, "--bind", `"127.0.0.1" '::1'`, "--requirepass", `""`},
			`save=;bind=127.0.0.1 ::1;requirepass=""`,
		},
		"byte order": {"\ufeff# first\nport 7000", nil, "port=7000"},
		"quotes": {
			`requirepass "a \"b\" \x41#"` + "\nmasterauth 'it\\'s'",
			nil,
			`requirepass=a "b" A#;masterauth=it's`,
		},
		"empty":      {"save \"\"\nrequirepass \"\"\nlogfile \"\"", nil, "save=;requirepass="},
		"repeated":   {"save 900 1\nsave 300 10\nport 1\nport 2", nil, "save=900 1 300 10;port=2"},
		"save reset": {"save 900 1\nsave \"\"\nsave 300 10", nil, "save=300 10"},
		"one word": {
			`save "900 1 300 10"` + "\n" + `bind "127.0.0.1 -::1"`,
			nil,
			"save=900 1 300 10;bind=127.0.0.1 -::1",
		},
		"limits": {
			"client-output-buffer-limit normal 1k 0 0\n" +
				"client-output-buffer-limit pubsub 1 2 3",
			nil,
			"client-output-buffer-limit=normal 1000 0 0 slave 268435456 67108864 60 pubsub 1 2 3",
		},
		"old names": {
			"slave-priority 3\nprimaryauth x\nhash-max-ziplist-entries 9\nslaveof no one",
			nil,
			"replica-priority=3;masterauth=x;hash-max-listpack-entries=9;replicaof=",
		},
		"mode":       {"unixsocketperm 770", nil, "unixsocketperm=770"},
		"include":    {"port 1\ninclude " + included + "\nsave 300 10", nil, "port=7001;save=60 1 300 10"},
		"glob":       {"include " + pattern, nil, "port=7001"},
		"empty glob": {"include /nonexistent/*.conf\nport 2", nil, "port=2"},
		"options":    {"port 1\nsave 900 1", []string{"--save", "", "--port", "7000"}, "port=7000;save="},
		"more rules": {
			"save 900 1",
			[]string{"--save", "60", "1", "--port", "7000"},
			"port=7000;save=900 1 60 1",
		},
		"bare save":  {"save 900 1", []string{"--save", "--port", "7000"}, "port=7000;save="},
		"last save":  {"save 900 1", []string{"--port", "7000", "--save"}, "port=7000;save="},
		"one option": {"", []string{"--port 7000", "--save 60 1 30 2"}, "port=7000;save=60 1 30 2"},
		"daemon":     {"daemonize yes", []string{"--daemonize", "no"}, "daemonize=no"},
		"background": {"daemonize yes\nsupervised auto", nil, "daemonize=yes"},
		"supervised": {"daemonize yes", []string{"--supervised", "systemd"}, "daemonize=no"},
		"included":   {"port 1", []string{"--include", included, "--save", ""}, "port=7001;save="},
		"no newline": {"port 1\n  # comment\n\n   \nport 3", nil, "port=3"},
		"kevy's own": {
			"feed-enabled no\nhistory-keep-time 7d",
			[]string{"--logformat=json"},
			"feed-enabled=no;history-keep-time=7d;logformat=json",
		},
		"same anyway": {
			"io-threads 1\nappendonly yes\ncluster-enabled no\ntls-ciphers \"\"\nhz 10",
			nil,
			"io-threads=1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := load(t, append([]string{conf(t, tc.file)}, tc.args...), nil)
			for pair := range strings.SplitSeq(tc.want, ";") {
				key, want, _ := strings.Cut(pair, "=")
				if got, ok := c.get(key); !ok || got != want {
					t.Errorf("%s = %q, want %q", key, got, want)
				}
			}
			if len(c.Ignored) > 0 || !c.RedisFile {
				t.Errorf("ignored %v, RedisFile %v", c.Ignored, c.RedisFile)
			}
		})
	}
}

// TestRedisFileErrors checks the errors about a redis.conf. Each names the file and the line, and
// says what to do.
func TestRedisFileErrors(t *testing.T) {
	for text, want := range map[string]string{
		"\nmaxmemroy 1gb":                    ":2: unknown parameter maxmemroy; did you mean maxmemory?",
		"port\u00a01":                        ":1: the line has the invisible character U+00A0",
		"bind ::1 # local":                   ":1: bind: a comment needs a line of its own",
		"xyzzy 1":                            ":1: unknown parameter xyzzy",
		"# a comment\rrequirepass hunter2\r": ":1: a line ends with CR alone",
		"CONFIG SET requirepass hunter2":     ":1: the line is a command",
		"port 1 2":                           ":1: port takes one value",
		"port 1 # x":                         "a comment needs a line of its own",
		"port = 1":                           "kevy --config FILE",
		"port":                               ":1: port takes one value",
		"port x\nmaxmemory y":                ":2: maxmemory: argument must be a memory value",
		"requirepass \"x":                    ":1: unbalanced quotes",
		"requirepass hunter2 hunter2":        ":1: requirepass takes one value",
		"port x\n\nloadmodule a.so":          ":3: loadmodule: kevy loads no modules: remove the line",
		"loadmodule a.so\nloadmodule b.so x": ":1: loadmodule: kevy loads no modules",
		"rename-command FLUSHALL":            ":1: rename-command takes the name of a command, and its new name",
		"search.workers 1":                   ":1: search.workers is a parameter of a module",
		"include /nonexistent.conf":          "/nonexistent.conf",
		"user a on\naclfile b":               "aclfile",
	} {
		_, err := Load([]string{conf(t, text)}, nil, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want one with %q", text, err, want)
		} else if strings.Contains(err.Error(), "hunter2") {
			t.Errorf("secret in %v", err)
		}
	}

	circle := conf(t, "")
	if err := os.WriteFile(circle, []byte("include "+circle), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Load([]string{circle}, nil, io.Discard); err == nil || !strings.Contains(err.Error(), "includes itself") {
		t.Errorf("a file that includes itself: %v", err)
	}
	_, err := Load([]string{conf(t, strings.Repeat("x\n", 1000))}, nil, io.Discard)
	if err == nil || strings.Count(err.Error(), "\n") != maxFaults {
		t.Errorf("a thousand wrong lines: %v", err)
	}
}

// Hardened files turn off what kevy does not have, and remove commands.
func TestHardening(t *testing.T) {
	file := conf(t, "lua-enable-deprecated-api no\nlua-enable-insecure-api no\n")
	c, err := Load([]string{file, "--rename-command", `FLUSHALL ""`}, nil, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Renames) != 1 || c.Renames[0].To != "" {
		t.Errorf("the commands get the names %q", c.Renames)
	}
}

// TestSecretFlags checks which flags have a value that ps must not show.
func TestSecretFlags(t *testing.T) {
	for flag, want := range map[string]bool{
		"requirepass": true, "RequirePass": true, "masterauth": true, "primaryauth": true, "user": true,
		"tls-key-file-pass": true, "port": false, "nope": false,
	} {
		if IsSecret(flag) != want {
			t.Errorf("IsSecret(%s) = %v", flag, !want)
		}
	}
	if c := load(t, []string{"--primaryauth", "x"}, nil); c.MasterAuth != "x" {
		t.Errorf("masterauth is %q", c.MasterAuth)
	}
}

// TestIgnored checks that parameters without effect are reported once, with the last value.
func TestIgnored(t *testing.T) {
	text := "syslog-enabled yes\nio-threads 4\nhz 50\nhz 60\nappendonly no\ndisable-thp yes\ndisable-thp no"
	c := load(t, []string{conf(t, text)}, nil)
	var got []string
	for _, g := range c.Ignored {
		if g.Reason == "" {
			t.Error("no reason for", g.Given)
		}
		for _, where := range g.Given {
			got = append(got, where[strings.LastIndex(where, "conf:")+5:])
		}
	}
	want := []string{"1: syslog-enabled", "2: io-threads", "4: hz", "5: appendonly"}
	if !slices.Equal(got, want) {
		t.Errorf("ignored %q, want %q", got, want)
	}
	if hz, _ := c.get("hz"); hz != "60" {
		t.Errorf("hz = %s", hz)
	}
}

// TestParameters checks that there is a reason for every parameter without effect.
func TestParameters(t *testing.T) {
	for _, k := range Keys() {
		name := strings.ReplaceAll(k.Name, "_", "-")
		if (k.Compat || k.Fixed) && parametersByName()[name] == nil {
			t.Errorf("%s has no reason", k.Name)
		}
	}
}

// TestStandardInput reads a redis.conf from standard input, after the file and before the options.
func TestStandardInput(t *testing.T) {
	stdin := os.Stdin
	defer func() { os.Stdin = stdin }()
	for _, args := range [][]string{
		{"-", "--port", "3"}, {"--port", "3", "-"}, {conf(t, "timeout 1\nmaxclients 1"), "--port", "3", "-"},
	} {
		f, err := os.Open(conf(t, "port 2\ntimeout 2"))
		if err != nil {
			t.Fatal(err)
		}
		os.Stdin = f
		c := load(t, args, nil)
		if c.Port != 3 || c.Timeout != 2 || len(args) == 4 && c.MaxClients != 1 {
			t.Errorf("%q: port %d, timeout %d, maxclients %d", args, c.Port, c.Timeout, c.MaxClients)
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestRelativePaths checks that paths are relative to dir, into which Redis changes.
func TestRelativePaths(t *testing.T) {
	c := load(t, []string{conf(t, "dir /data\naclfile users.acl\nunixsocket /run/s")}, nil)
	if c.ACLFile != "/data/users.acl" || c.UnixSocket != "/run/s" {
		t.Errorf("aclfile %s, unixsocket %s", c.ACLFile, c.UnixSocket)
	}
}

// TestInstalledFiles reads the files that Redis and Valkey install here. Each must be accepted, or
// every line that is not must be named.
func TestInstalledFiles(t *testing.T) {
	peers := os.Getenv("TESTKIT_PEERS")
	if peers == "" {
		peers = "/opt/peers"
	}
	files, err := filepath.Glob(peers + "/*/etc/redis.conf")
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, "/etc/redis/redis.conf", "/etc/valkey/valkey.conf")
	read := 0
	for _, path := range files {
		if _, err := os.ReadFile(path); err != nil {
			continue
		}
		read++
		c, err := Load([]string{path, "--supervised", "systemd"}, nil, io.Discard)
		if err != nil {
			t.Errorf("%s: %v", path, err)
			continue
		}
		t.Logf("%s: ignored %v", path, c.Ignored)
	}
	if read == 0 {
		t.Skip("no redis.conf is installed here")
	}
}
