package config

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func writeConfig(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestClusterNodesFromEverySource(t *testing.T) {
	want := []Founder{{"a", 6379, 16379}, {"10.0.0.2", 7000, 17000}, {"::1", 6379, 16379}, {"fd00::4", 7001, 17001}}
	const list = "A,10.0.0.2:7000, ::1 [fd00:0::4]:7001"
	for name, c := range map[string]*Config{
		"one argument": load(t, []string{"--cluster-nodes", list}, nil),
		"arguments":    load(t, append([]string{"--cluster-nodes"}, strings.Fields(list)...), nil),
		"environment":  load(t, nil, []string{"KEVY_CLUSTER_NODES=" + list}),
		"redis.conf":   load(t, []string{writeConfig(t, "redis.conf", "cluster-nodes "+list)}, nil),
		"TOML string":  load(t, []string{writeConfig(t, "k.toml", `cluster_nodes = "`+list+`"`)}, nil),
		"TOML array": load(t, []string{
			writeConfig(t, "k.toml", `cluster_nodes = ["a", "10.0.0.2:7000", "[::1]", "[fd00::4]:7001"]`),
		}, nil),
	} {
		if got := c.Founders(); !c.InGroup() || !slices.Equal(got, want) {
			t.Errorf("%s: founders %v", name, got)
		}
	}
}

func TestRepeatedClusterNodes(t *testing.T) {
	for args, want := range map[string]string{"a|b|c": "a b c", "a,b|c": "a b c", "a,b|c,d": "c d", "a,b|": ""} {
		var flags []string
		for list := range strings.SplitSeq(args, "|") {
			flags = append(flags, "--cluster-nodes="+list)
		}
		if got := strings.Join(load(t, flags, nil).ClusterNodes, " "); got != want {
			t.Errorf("%s: %s", args, got)
		}
	}
}

func TestGroupSettingsWithoutNodes(t *testing.T) {
	c := load(t, strings.Fields("--cluster-group g2 --cluster-enabled yes"), nil)
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "cluster-group would need cluster-nodes") {
		t.Errorf("warnings %q", c.Warnings)
	}
	_, err := Load([]string{writeConfig(t, "k.toml", "[cluster]\nnodes = ['a', 'b']")}, nil, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "cluster_nodes") {
		t.Errorf("a table: %v", err)
	}
}

func TestPortsOfANode(t *testing.T) {
	for args, want := range map[string]Ports{
		"--port 7000":                  {},
		"--cluster-nodes a,b":          {6379, 7379, 26379, 16379, 17379},
		"--cluster-etcd http://e:2379": {6379, 7379, 26379, 16379, 0},

		"--cluster-nodes a,b --tls-port 7000 --tls-replication --tls-ca-cert-file ca": {7000, 8000, 27000, 17000, 18000},

		"--cluster-nodes a,b --primary-port 0 --sentinel-port 1 --cluster-port 2 --cluster-etcd-port 3": {6379, 0, 1, 2, 3},
	} {
		if got := load(t, strings.Fields(args), nil).Ports(); got != want {
			t.Errorf("%s: %+v", args, got)
		}
	}
}

func TestGroupOfAClusterMayOutnumberTheFounders(t *testing.T) {
	c := load(t, strings.Fields("--cluster-nodes a --cluster-copies 3 --cluster-enabled yes"), nil)
	if c.ClusterCopies != 3 {
		t.Errorf("cluster-copies is %d", c.ClusterCopies)
	}
}

func TestWrongGroupSettings(t *testing.T) {
	for args, want := range map[string]string{
		"a,b --replicaof x 1":              "replicaof: cannot be given together",
		"a,b --port 50000":                 "sentinel-port: its default is 50000 + 20000",
		"a,b:60000":                        `"b:60000": its cluster-port would be 70000`,
		"a,A:6379":                         "a:6379 is listed twice",
		"a,b --cluster-copies 3":           "cluster-copies: is 3, but cluster-nodes lists only 2",
		"a,b --port 0 --unixsocket s":      "needs a TCP port",
		"a,b --tls-replication yes":        "tls-port: with tls-replication",
		"a,b:x":                            "a port from 1 to 65535",
		"a,redis://b:1":                    "want HOST or HOST:PORT",
		"a,0.0.0.0":                        "the address at which other nodes reach",
		"a,b --metrics-port 7379":          "primary-port: 7379 is also the port of metrics-port",
		"a,b --cluster-group a/b":          "cluster-group: want 1 to 64",
		"a,b --cluster-failover-time 1000": "a number without a unit means seconds",

		"a;b;c":         "not by semicolons",
		"a 6379 b 6379": "write HOST:PORT",
		"a,b --tls-port 7000 --tls-replication yes": "tls-replication: needs tls-ca-cert-file",

		"a,b --cluster-etcd e:2379":                                 "want http://HOST:PORT",
		"a,b --cluster-etcd http://u:secret@e:1":                    "a URL has a login",
		"a,b --cluster-etcd http://e:1,https://f:1":                 "all URLs must begin",
		"a,b --cluster-etcd-password secret":                        "cluster-etcd: is empty",
		"a,b --cluster-etcd http://e:1 --cluster-etcd-user u":       "together with cluster-etcd-password",
		"a,b --cluster-etcd http://e:1 --cluster-etcd-cert-file c":  "must begin with https://",
		"a,b --cluster-etcd https://e:1 --cluster-etcd-cert-file c": "together with cluster-etcd-key-file",
	} {
		_, err := Load(strings.Fields("--cluster-nodes "+args), nil, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", args, err)
		}
	}
}

// Outside a group, Redis's cluster parameters are reported as ignored, and a rewrite keeps them.
func TestRedisClusterParameters(t *testing.T) {
	const text = "cluster-port 16000\ncluster-announce-ip 10.0.0.1\n"
	path := writeConfig(t, "redis.conf", text)
	c := load(t, []string{path}, nil)
	if port, _ := c.get("cluster-port"); port != "0" || len(c.Ignored) != 1 || len(c.Ignored[0].Given) != 2 {
		t.Errorf("cluster-port is %s, ignored are %v", port, c.Ignored)
	}
	if err := c.Rewrite(); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(path); string(got) != text {
		t.Errorf("rewritten: %s", got)
	}

	c = load(t, []string{path, "--cluster-nodes", "a,b"}, nil)
	if c.Ports().Cluster != 16000 || c.ClusterAnnounceIP != "10.0.0.1" || len(c.Ignored) != 0 {
		t.Errorf("in a group: %+v, ignored are %v", c.Ports(), c.Ignored)
	}
}

func TestNodeKeepsItsAddress(t *testing.T) {
	node, alone := load(t, []string{"--cluster-nodes", "a,b"}, nil), Default()
	for _, p := range []Pair{
		{"port", "1"},
		{"bind", "::1"},
		{"tls-replication", "yes"},
		{"cluster-announce-ip", "::2"},
		{"replica-priority", "0"},
	} {
		if _, _, err := node.Change([]Pair{p}); err == nil || !strings.Contains(err.Error(), "restart this node") {
			t.Errorf("node: %v: %v", p, err)
		}
		if _, _, err := alone.Change([]Pair{p}); err != nil {
			t.Errorf("single server: %v: %v", p, err)
		}
	}
}

func TestReplicationLogin(t *testing.T) {
	for args, want := range map[string]string{
		"":                                   "",
		"--cluster-nodes a,b":                "own",
		"--cluster-nodes a,b --masterauth m": "m",
		"--cluster-nodes a,b --masteruser u": "",
	} {
		if _, got := load(t, strings.Fields("--requirepass own "+args), nil).ReplicationLogin(); got != want {
			t.Errorf("%s: password %q", args, got)
		}
	}
}
