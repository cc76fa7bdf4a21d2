package replication

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/traces"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

const secret = "secret-of-ada"

// awaitForgotten waits until a server has learned of a PAST.FORGET, and has nothing pending.
func awaitForgotten(t *testing.T, n, primary *node) {
	t.Helper()
	wait.NoComplaint(t, n.name+" has not forgotten", func() string {
		want := primary.Info("forget_before")
		if got := n.Info("forget_before"); got == "" || got != want {
			return "its point is " + got + ", want " + want
		}
		if got := n.Info("forget_pending"); got != "none" {
			return "pending: " + got
		}
		return ""
	})
}

// lacksSecret returns "" if the secret is in a file of each kind below dir, or else what lacks.
func lacksSecret(t *testing.T, dir string, kinds ...string) string {
	t.Helper()
	files := traces.Find(t, vfs.OS(), dir, secret)
	for _, kind := range kinds {
		if !slices.ContainsFunc(files, func(name string) bool { return strings.Contains(name, kind) }) {
			return fmt.Sprintf("no %s among %q", kind, files)
		}
	}
	return ""
}

// TestForget erases a deleted value from a primary, its archive, a replica, that replica's replica,
// and a replica that was offline. It does so on a quiet server, and then beside writers.
func TestForget(t *testing.T) {
	tier.Long(t)
	place := filepath.Join(t.TempDir(), "archive")
	small := []string{"--log-segment-size", "1mb", "--log-seal-after", "1ms"}
	a := newNode(t, "primary", append(small, "--archive-url", "file://"+place, "--archive-interval", "200ms")...)
	b, c, d := newNode(t, "replica", small...), newNode(t, "chained", small...), newNode(t, "offline", small...)
	b.follow(a)
	d.follow(a)
	same(t, a, b)
	c.follow(b)
	same(t, a, c)
	same(t, a, d)

	for round := range 2 {
		spreadSecret(t, place, a, b, c, d)
		digest, copies := a.digest(), a.Info("sync_full")
		if round == 0 {
			a.Do("PAST.FORGET", "BEFORE", "latest")
			if got := a.digest(); got != digest {
				t.Errorf("the digest was %s, and is %s", digest, got)
			}
		} else {
			writers := startLoad(t, proc.Loopback, target{a, 1}, 0, 3, 0)
			wait.NoComplaint(t, "the writers", func() string {
				if writers.checkFresh(t, a) == 0 {
					return "no write is acknowledged"
				}
				return ""
			})
			a.Do("PAST.FORGET", "BEFORE", "latest")
			writers.end()
			writers.check(t, a)
		}
		awaitForgotten(t, a, a)
		if got := a.Info("sync_full"); got != copies {
			t.Errorf("a connected replica needed a full copy: %s, before %s", got, copies)
		}

		d.restart()
		for _, n := range []*node{b, c, d, a} {
			same(t, a, n)
			awaitForgotten(t, n, a)
			hasNoSecret(t, n)
		}
		restores(t, a, place)
		if files := traces.Find(t, vfs.OS(), place, secret); files != nil {
			t.Errorf("the secret is in %q", files)
		}

		// The replica's log is intact: it continues after a crash.
		copies = a.Info("sync_full")
		b.KillAndCheck(t)
		b.restart()
		a.Do("INCR", "rounds")
		same(t, a, b)
		if got := a.Info("sync_full"); got != copies {
			t.Errorf("the replica needed a full copy after a restart: %s, before %s", got, copies)
		}
	}
}

// spreadSecret puts the secret into all kinds of files of the primary a, its archive in place, and
// the replicas b, c and d. Then it stops d, and deletes the key.
func spreadSecret(t *testing.T, place string, a, b, c, d *node) {
	t.Helper()
	a.Do("MSET", "kept:1", "a", "kept:2", "b", "user:1", strings.Repeat(secret, 100_000))
	for _, n := range []*node{a, b, c, d} {
		same(t, a, n)
		n.Do("SAVE")
	}

	// The archive seals a segment when it has a frame of the next one.
	wait.NoComplaint(t, "the archive has no sealed segment", func() string {
		a.Do("SET", "user:1", secret)
		return lacksSecret(t, place, ".sealed")
	})
	same(t, a, d)
	if err := d.Stop(); err != nil {
		t.Fatal(err)
	}
	a.Do("DEL", "user:1")
	same(t, a, c)
	for _, dir := range []string{a.Dir, b.Dir, c.Dir, d.Dir, place} {
		wait.NoComplaint(t, "before PAST.FORGET", func() string { return lacksSecret(t, dir, ".snap", ".seg") })
	}
}

// hasNoSecret checks that a server has the secret in no file, and in no reply.
func hasNoSecret(t *testing.T, n *node) {
	t.Helper()
	if files := traces.Find(t, vfs.OS(), n.Dir, secret); files != nil {
		t.Errorf("the secret is in %q", files)
	}
	if r := n.Try("PAST.LOG", "user:1"); r.IsError() || len(r.Elems) > 0 {
		t.Errorf("%s: PAST.LOG: %.200s", n.name, r.String())
	}
	if r := n.Try("PAST.AT", "before:DEL user:1", "GET", "user:1"); !r.IsError() {
		t.Errorf("%s: PAST.AT: %.200s", n.name, r.String())
	}
}

// restores checks that the archive in the directory place restores the present state of a server.
func restores(t *testing.T, n *node, place string) {
	t.Helper()
	wait.Match(t, "the archive's lag", "^0$", func() string { return n.Info("archive_lag_sec") })
	kevy, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	to := filepath.Join(t.TempDir(), "restored")
	if out, err := exec.Command(kevy, "restore", "--from", "file://"+place, "--to", to).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s, err := proc.StartKevy(to)
	if err != nil {
		t.Fatal(err)
	}
	defer s.KillAndCheck(t)
	if got := withClient(&node{t: t, name: "restored", Server: s}).digest(); got != n.digest() {
		t.Errorf("the archive restores %s, the server has %s", got, n.digest())
	}
}

// TestForgetRefused checks that nothing is forgotten by a dry run, by a wrong request, by a user
// without the permission, in a transaction or script, or on a replica.
func TestForgetRefused(t *testing.T) {
	tier.Long(t)
	a, b := newNode(t, "primary"), newNode(t, "replica", "--replica-read-only", "no")
	b.follow(a)
	a.Do("SET", "k", secret)
	a.Do("DEL", "k")
	same(t, a, b)
	conn, err := a.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	const forget = "PAST.FORGET BEFORE latest"
	steps := [][2]string{
		{forget + " DRYRUN", "history-from"},
		{forget + " DRY-RUN", "syntax error"},
		{forget + " DRYRUN x", "syntax error"},
		{"PAST.FORGET AFTER latest", "syntax error"},
		{"PAST.FORGET BEFORE empty", "no state before"},
		{"PAST.FORGET BEFORE never", "ERR"},
		{"PAST.FORGET BEFORE 1:1,1:1", "ERR"},
		{"EVAL return(redis.call('PAST.FORGET','BEFORE','latest')) 0", "not allowed"},
		{"MULTI", "OK"},
		{forget, "not allowed"},
		{"EXEC", "EXECABORT"},
	}
	for _, category := range []string{"admin", "dangerous", "past"} {
		a.Do("ACL", "SETUSER", category, "on", ">pw", "~*", "+@all", "-@"+category)
		steps = append(steps, [2]string{"AUTH " + category + " pw", "OK"}, [2]string{forget, "NOPERM"})
	}
	for _, step := range steps {
		if r, err := conn.Do(strings.Fields(step[0])...); err != nil || !strings.Contains(r.String(), step[1]) {
			t.Errorf("%s: %s, %v; want %s", step[0], r.String(), err, step[1])
		}
	}
	if r := b.Try(strings.Fields(forget)...); !strings.Contains(r.String(), "READONLY") {
		t.Errorf("on a replica: %s", r.String())
	}
	r := a.Do("PAST.AT", "before:DEL k", "GET", "k")
	if r.Text() != secret || a.Info("forget_before") != "" {
		t.Errorf("something was forgotten: %s", r.String())
	}
}
