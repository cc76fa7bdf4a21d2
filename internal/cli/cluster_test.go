package cli

import (
	"bytes"
	"encoding/json"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replgroup/health"
)

// scriptedNode is a server that gives prepared replies.
type scriptedNode struct {
	addr string
	mu   sync.Mutex
	got  []string // the commands
}

// newScriptedNode starts a server. replies has the reply to each command line. A reply that begins
// with "-" is an error. The server closes the connection at any other command.
func newScriptedNode(t *testing.T, replies map[string]string) *scriptedNode {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	n := &scriptedNode{addr: l.Addr().String()}
	serve := func(c redcon.Conn, cmd redcon.Command) {
		line := string(bytes.Join(cmd.Args, []byte(" ")))
		n.mu.Lock()
		n.got = append(n.got, line)
		n.mu.Unlock()
		switch reply, ok := replies[line]; {
		case !ok:
			_ = c.Close()
		case reply[0] == '-':
			c.WriteError(reply[1:])
		default:
			c.WriteBulkString(reply)
		}
	}
	go func() { _ = redcon.Serve(l, serve, nil, nil) }()
	return n
}

func (n *scriptedNode) received(line string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Contains(n.got, line)
}

// kevyCluster runs kevy cluster on the node at addr. answer is its standard input.
func kevyCluster(addr, answer string, args ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = runKevy(slices.Concat([]string{"cluster"}, args, []string{"--addr", addr}),
		streams{strings.NewReader(answer), &out, &errs})
	return code, out.String(), errs.String()
}

func toJSON[T any](t *testing.T, v T) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// degradedStatus returns a group as its primary a sees it, while b is behind and c is down.
func degradedStatus() replgroup.Status {
	peer := func(name string) replgroup.Peer {
		return replgroup.Peer{ID: strings.Repeat(name, 40), Host: name, Port: 6379, Priority: 100, Version: "1.0"}
	}
	a, b, c := peer("a"), peer("b"), peer("c")
	return replgroup.Status{
		Name: "kevy", Self: replgroup.Member{ID: a.ID}, Leading: true, Serving: true,
		Record: &replgroup.Record{
			Epoch: 3, Primary: a.ID, Copies: 2, InSync: []replgroup.Member{{ID: a.ID}, {ID: b.ID}},
			Nodes: []replgroup.Peer{a, b, c},
		},
		Nodes: []replgroup.NodeStatus{
			{Peer: a, Primary: true, InSync: true, Reachable: true, Frames: 120},
			{Peer: b, InSync: true, Reachable: true, Frames: 100, Behind: 2 * time.Second},
			{Peer: c, Silent: 95 * time.Second, Frames: 7, Note: "is down"},
		},
		List: health.ListOf(health.Problemf(health.NodeDown, "c:6379 does not answer.")),
	}
}

func statusOf(t *testing.T, s replgroup.Status, args ...string) (code int, stdout string) {
	t.Helper()
	n := newScriptedNode(t, map[string]string{"CLUSTER.STATUS": toJSON(t, s)})
	code, stdout, _ = kevyCluster(n.addr, "", append([]string{"status"}, args...)...)
	return code, stdout
}

func TestClusterStatusScreen(t *testing.T) {
	const want = `Group kevy takes writes, but has 1 problem.
Primary: a:6379, epoch 3. In sync: 2 of 3, at least 2 needed.

NODE    ID        ROLE     IN SYNC  HEARD          CHANGES  VERSION  NOTE
a:6379  aaaaaaaa  primary  yes      this node      120      1.0
b:6379  bbbbbbbb  replica  yes      now            100      1.0      2s behind
c:6379  cccccccc  replica  no       not for 1m35s  7        1.0      is down

Problems:
  * c:6379 does not answer.
`
	if _, got := statusOf(t, degradedStatus()); got != want {
		t.Errorf("got\n%s", got)
	}

	// Text from other nodes adds no line and no escape sequence.
	s := degradedStatus()
	const odd = "x\n\x1b[2J\t\u202e"
	s.Name, s.Record.Nodes[0].Host, s.Problems[0] = odd, odd, odd
	s.Nodes[2].Host, s.Nodes[2].ID, s.Nodes[2].Version, s.Nodes[2].Note = odd, odd, odd, odd
	_, got := statusOf(t, s)
	if strings.Count(got, "\n") != strings.Count(want, "\n") || strings.ContainsAny(got, "\x1b\t\u202e") ||
		!strings.Contains(got, `  * x\n\x1b[2J\t\u202e`) {
		t.Errorf("got\n%s", got)
	}
}

func TestClusterStatusExitCodes(t *testing.T) {
	for _, tc := range []struct {
		name        string
		change      func(*replgroup.Status)
		health      string
		code, ready int
	}{
		{"healthy", func(s *replgroup.Status) { s.Problems = nil }, healthy, exitOK, exitOK},
		{"another node is down", func(*replgroup.Status) {}, degraded, exitDegraded, exitOK},
		{"not in sync", func(s *replgroup.Status) { s.Self.ID = s.Nodes[2].ID }, degraded, exitDegraded, exitDegraded},
		{
			"never in sync", func(s *replgroup.Status) { s.Self.ID, s.Nodes[2].Priority = s.Nodes[2].ID, 0 },
			degraded, exitDegraded, exitOK,
		},
		{"no primary", func(s *replgroup.Status) { s.Serving, s.Problems = false, nil }, down, exitDown, exitDown},
		{"unknown", func(s *replgroup.Status) { s.TakesWrites = health.Unknown }, down, exitDown, exitDown},
		{"no commits", func(s *replgroup.Status) { s.TakesWrites = health.No }, down, exitDown, exitDown},
		{
			"full disks", func(s *replgroup.Status) { s.TakesWrites, s.TakesDeletions = health.No, true },
			down, exitDown, exitOK,
		},
		{"no record", func(s *replgroup.Status) { *s = replgroup.Status{} }, down, exitDown, exitDown},
	} {
		s := degradedStatus()
		tc.change(&s)
		code, out := statusOf(t, s, "--json")
		if code != tc.code || !strings.HasPrefix(out, `{"health":"`+tc.health+`",`) {
			t.Errorf("%s: exit code %d: %s", tc.name, code, out)
		}
		if code, _ := statusOf(t, s, "--ready"); code != tc.ready {
			t.Errorf("%s: exit code %d with --ready", tc.name, code)
		}
	}
}

// TestClusterChanges checks that forget and recover change only what the administrator has
// confirmed.
func TestClusterChanges(t *testing.T) {
	plan := toJSON(t, replgroup.Plan{Revision: 12, Steps: []string{"A step."}, Risks: []string{"A risk."}})
	const shown = "What will happen:\n  * A step.\nWhat may be lost:\n  * A risk.\n"
	for _, tc := range []struct {
		line, answer, reply string // reply is that to the confirmed command
		code                int
		sent                bool
		stdout, stderr      string
	}{
		{"recover", "y\n", "OK", exitOK, true, shown + "Done.\n", "Recover the group? [y/N]"},
		{"forget c:1", "yes\n", "OK", exitOK, true, shown + "Done.\n", "Forget this node? [y/N]"},
		{"forget c:1 --yes", "", "OK", exitOK, true, shown + "Done.\n", ""},
		{"forget c:1", "\n", "OK", exitFailed, false, shown, "nothing was changed"},
		{"recover", "", "OK", exitFailed, false, shown, "nothing was changed"},
		{"recover --dry-run --yes", "y\n", "OK", exitOK, false, shown, ""},
		{"recover --yes", "", "-ERR changed\x1b", exitFailed, true, shown, `ERR changed\x1b` + "\n"},
		{"recover --yes", "", "", exitFailed, true, shown, "may have been made"},
		{
			"recover --json --yes", "", "OK", exitOK, true,
			`{"revision":12,"steps":["A step."],"risks":["A risk."],"done":true}` + "\n", "",
		},
		{"recover --json", "y\n", "OK", exitUsage, false, "", "--json needs --yes"},
		{"forget", "y\n", "OK", exitUsage, false, "", "name the node"},
		{"forget c:1 12", "y\n", "OK", exitUsage, false, "", `unexpected argument "12"`},
		{"recover 12", "y\n", "OK", exitUsage, false, "", `unexpected argument "12"`},
	} {
		replies := map[string]string{"CLUSTER.RECOVER": plan, "CLUSTER.FORGET c:1": plan}
		if tc.reply != "" {
			replies["CLUSTER.RECOVER 12"], replies["CLUSTER.FORGET c:1 12"] = tc.reply, tc.reply
		}
		n := newScriptedNode(t, replies)
		code, stdout, stderr := kevyCluster(n.addr, tc.answer, strings.Fields(tc.line)...)
		sent := n.received("CLUSTER.RECOVER 12") || n.received("CLUSTER.FORGET c:1 12")
		if code != tc.code || sent != tc.sent || stdout != tc.stdout || !strings.Contains(stderr, tc.stderr) {
			t.Errorf("%s with the answer %q: exit code %d, sent %v\n%s%s", tc.line, tc.answer, code, sent, stdout, stderr)
		}
	}
}
