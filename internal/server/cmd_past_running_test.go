package server

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/faultfs"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

// slowPast is a server whose key k was deleted after the time then. Its disk can hold up the reads
// of a PAST command.
type slowPast struct {
	*testServer
	disk  *faultfs.FS
	admin *client
	then  string
}

func startSlowPast(t *testing.T) *slowPast {
	disk := faultfs.New(vfs.NewMem())
	p := &slowPast{testServer: start(t, testOptions{fs: disk}), disk: disk}
	p.admin = p.client()
	p.admin.want("MSET k old other old", "+OK")
	p.admin.want("SAVE", "+OK")
	p.then = moment()
	p.admin.want("DEL k other", ":2")
	return p
}

// begin sends a command with a new client, and returns when the command reads from the disk. The
// read waits until resume is called. THEN in the command stands for the time before the deletion.
func (p *slowPast) begin(command string) (c *client, id string, resume func()) {
	reading, resumed := make(chan struct{}), make(chan struct{})
	first := sync.OnceFunc(func() { close(reading) })
	p.disk.Inject(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpReadAt {
			first()
			<-resumed
		}
		return nil
	})
	c = p.client()
	id = c.do("CLIENT ID")[1:]
	c.send(strings.ReplaceAll(command, "THEN", p.then))
	<-reading
	resume = sync.OnceFunc(func() { close(resumed) })
	p.t.Cleanup(resume)
	return c, id, resume
}

// TestPastMissingKeepsNewKeys: MISSING overwrites no key that a client creates while the restore
// reads the log.
func TestPastMissingKeepsNewKeys(t *testing.T) {
	p := startSlowPast(t)
	c, _, resume := p.begin("PAST.RESTORE THEN PREFIX k MISSING")
	p.admin.want("SET k new", "+OK")
	resume()
	if got := c.read(); got != ":0" {
		t.Errorf("the restore replies %s, want :0", got)
	}
	p.admin.want("GET k", "new")
}

// TestPastUnblock: CLIENT UNBLOCK ends each PAST command, and a restore then changes nothing.
func TestPastUnblock(t *testing.T) {
	for _, command := range []string{
		"PAST.AT THEN GET k", "PAST.LOG k", "PAST.DIFF THEN latest", "PAST.INFO THEN now", "PAST.RESTORE THEN KEY k",
		"PAST.RESTORE THEN PREFIX k",
	} {
		t.Run(command, func(t *testing.T) {
			p := startSlowPast(t)
			c, id, resume := p.begin(command)
			p.admin.want("CLIENT UNBLOCK "+id, ":1")
			resume()
			if got := c.read(); !strings.HasPrefix(got, "-UNBLOCKED") {
				t.Errorf("got %s, want -UNBLOCKED", got)
			}
			c.want("EXISTS k", ":0")
		})
	}
}

// TestQuestionEndsWithItsClient: a question that ran to its end would not count as a failed call.
func TestQuestionEndsWithItsClient(t *testing.T) {
	for _, command := range []string{"PAST.UNDO DRYRUN SINCE THEN", "PAST.ACTIVITY", "PAST.DIFF THEN latest"} {
		t.Run(command, func(t *testing.T) {
			p := startSlowPast(t)
			c, _, resume := p.begin(command)
			c.Close()
			wait.For(t, "the server sees that the client has left", func() bool {
				return strings.Contains(p.admin.do("INFO clients"), "connected_clients:1\r")
			})
			resume()
			wait.For(t, "the question is given up", func() bool {
				return strings.Contains(p.admin.do("INFO commandstats"), "failed_calls=1")
			})
		})
	}
}

// TestPastRestoreKilled: a restore changes nothing if its client is killed while it reads the log.
func TestPastRestoreKilled(t *testing.T) {
	p := startSlowPast(t)
	c, id, resume := p.begin("PAST.RESTORE THEN PREFIX k")
	p.admin.want("CLIENT KILL ID "+id, ":1")
	c.gone()
	resume()
	wait.For(t, "the restore ends", func() bool {
		return strings.Contains(p.admin.do("INFO commandstats"), "failed_calls=1")
	})
	p.admin.want("EXISTS k", ":0")
}

// TestPastRestoreAdmittedAgain: a restore obeys what has begun to stop writes while it has read the
// log.
func TestPastRestoreAdmittedAgain(t *testing.T) {
	t.Run("pause", func(t *testing.T) {
		p := startSlowPast(t)
		c, _, resume := p.begin("PAST.RESTORE THEN KEY k")
		p.admin.want("CLIENT PAUSE 100000 WRITE", "+OK")
		resume()
		wait.For(t, "the restore waits or ends", func() bool {
			return strings.Contains(p.admin.do("INFO clients"), "blocked_clients:1") || p.admin.do("EXISTS k") == ":1"
		})
		p.admin.want("EXISTS k", ":0")
		p.admin.want("CLIENT UNPAUSE", "+OK")
		if got := c.read(); got != ":1" {
			t.Errorf("the restore replies %s, want :1", got)
		}
	})
	t.Run("replicas", func(t *testing.T) {
		p := startSlowPast(t)
		c, _, resume := p.begin("PAST.RESTORE THEN KEY k")
		p.admin.want("CONFIG SET min-replicas-to-write 1", "+OK")
		resume()
		if got := c.read(); !strings.HasPrefix(got, "-NOREPLICAS") {
			t.Errorf("got %s, want -NOREPLICAS", got)
		}
		p.admin.want("EXISTS k", ":0")
	})
}

// TestPastAfterLostRights takes the rights away while a command waits for its turn or reads the
// log.
func TestPastAfterLostRights(t *testing.T) {
	for _, command := range []string{
		"PAST.AT THEN GET k", "PAST.DIFF THEN latest", "PAST.RESTORE THEN KEY k", "PAST.RESTORE THEN PREFIX k INPARTS",
		"PAST.UNDO SINCE THEN", "PAST.UNDO SINCE THEN DRYRUN",
	} {
		t.Run(command, func(t *testing.T) {
			p := startSlowPast(t)
			first, _, resume := p.begin(command)
			clients := append(p.sendEach(slices.Repeat([]string{strings.ReplaceAll(command, "THEN", p.then)}, 8)...), first)
			clients[0].silent()
			p.admin.want("ACL SETUSER default resetkeys ~other", "+OK")
			resume()
			for _, c := range clients {
				if got := c.read(); !fits(got, "-NOPERM*") {
					t.Errorf("got %s", got)
				}
			}
			p.admin.want("DBSIZE", ":0")
		})
	}
}
