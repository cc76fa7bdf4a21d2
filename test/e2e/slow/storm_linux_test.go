package slow

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/slowdisk"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var (
	seed  = flag.Uint64("slow.seed", 1, "seed of the storm and the power failures")
	steps = flag.Int("slow.steps", 0, "steps of the storm; default: 12, 300 in the full tier, and 30 in tight memory")
)

// memoryLimitMB is the sizing rule for 23 MB of keys and client buffers.
const memoryLimitMB = 128

// TestStorm makes a part slow in each step, or fast again, and now and then restarts a server. The
// gate's form has an ordinary disk, because it must run without FUSE.
func TestStorm(t *testing.T) {
	tier.Long(t)
	for _, kind := range []string{"single", "group"} {
		t.Run(kind, func(t *testing.T) {
			s := &storm{world: newWorld(t, kind == "group"), rng: rand.New(rand.NewPCG(*seed, 0)), limitMB: memoryLimitMB}
			s.run(map[bool]int{false: 12, true: 300}[tier.InFull(t)], func() {})
		})
	}
}

// run takes so many steps, unless the flag names a number. It calls load in each of them, while
// some parts are slow.
func (s *storm) run(usual int, load func()) {
	n := cmp.Or(*steps, usual)
	defer s.calm()
	for step := 1; step <= n; step++ {
		s.change()
		load()
		s.othersGoOn()
		if step%30 == 0 || step == n {
			s.calm()
			s.allAreCurrent()
		}
	}
	s.archiveHasAll()
}

type storm struct {
	*world

	limitMB int
	rng     *rand.Rand
	slow    map[string]func() // by part: what makes it fast again
}

// change takes one step.
func (s *storm) change() {
	parts := []string{"consumers", "replica", "sink", "bucket", "client", "disk", "member"}
	part, frozen := parts[s.rng.IntN(len(parts))], s.rng.IntN(2) == 0
	if s.slow == nil {
		s.slow = map[string]func(){"client": s.slowDown("client", true)}
		s.restart(0)
	}
	if mend := s.slow[part]; mend != nil {
		s.t.Logf("the %s: fast", part)
		delete(s.slow, part)
		mend()
	} else {
		s.t.Logf("the %s: slow, frozen %t", part, frozen)
		s.slow[part] = s.slowDown(part, frozen)
	}

	// A stop needs the disk, the bucket and a successor, so they are fast for it.
	if node := s.rng.IntN(45); node < 3 {
		s.calm("disk", "bucket", "member")
		s.restart(node)
	}
	time.Sleep(time.Duration(s.rng.IntN(400)) * time.Millisecond)
}

func (s *storm) slowDown(part string, frozen bool) (mend func()) {
	switch link := s.links[part]; {
	case link != nil && frozen:
		link.Freeze()
		return link.Thaw
	case link != nil:
		link.Set(far.Link{RTT: 300 * time.Millisecond, Mbit: 1})
		return func() { link.Set(far.Link{}) }
	case part == "client":
		c := freeze(s.t, s.addr, strings.Repeat("GET large\r\n", 100))
		return func() { c.Close() }
	case part == "disk" && s.disk != nil:
		if frozen {
			s.stallDisk()
		}
		s.disk.Limit(slowdisk.Small)
		return func() { s.disk.Limit(slowdisk.Limits{}) }
	case part == "member" && s.group != nil:
		return s.freezeMember()
	}
	return nil
}

// stallDisk lasts until the server has said so. Reads go on meanwhile.
func (s *storm) stallDisk() {
	s.calm("member")
	if s.group != nil {
		s.group.WaitInSync()
	}
	c := wire.Redial(s.t, s.first().Dial)
	delays := c.InfoInt("aof_delayed_fsync")
	var listener *wire.Conn
	wait.NoError(s.t, "the subscription", func() (err error) {
		if listener, err = wire.Dial(s.addr); err == nil {
			_, err = listener.Must("SUBSCRIBE", "stalled")
		}
		return err
	})
	defer listener.Close()

	s.disk.Freeze()
	defer s.disk.Thaw()
	defer s.explainHang()
	wait.For(s.t, "the report of the stall", func() bool {
		s.readsGoOn()
		time.Sleep(100 * time.Millisecond)
		return c.InfoInt("aof_delayed_fsync") > delays && strings.Contains(s.first().Log(), "the disk is slow")
	})
	s.messageWaitsForItsWrite(listener)
}

// messageWaitsForItsWrite makes a write during a stall that the server has noticed. The write may
// end in the page cache, or block. Its message must not be heard unless the reply comes too.
func (s *storm) messageWaitsForItsWrite(listener *wire.Conn) {
	c := wire.DialT(s.t, s.addr)
	defer c.Close()
	c.Queue(wire.Bytes("SET", "stalled", "1"))
	c.Queue(wire.Bytes("PUBLISH", "stalled", "1"))
	must(s.t, c.Flush())

	if heard, _, _ := listener.ReadAll(300 * time.Millisecond); len(heard) == 0 {
		return
	}
	if _, err := c.Read(); err != nil {
		s.t.Fatal("the message was heard, and its write has no reply: ", err)
	}
}

// explainHang makes a failed test show where the server's threads and goroutines wait.
func (s *storm) explainHang() {
	if !s.t.Failed() {
		return
	}
	server := s.first()
	stacks, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stack", server.Pid()))
	for _, name := range stacks {
		if stack, _ := os.ReadFile(name); bytes.Contains(stack, []byte("ext4")) {
			s.t.Logf("%s:\n%s", name, stack)
		}
	}
	must(s.t, syscall.Kill(server.Pid(), syscall.SIGQUIT))
	wait.Within(10*time.Second, func() bool { return strings.Contains(server.Log(), "\ngoroutine 1 ") })
	s.t.Log(server.Log())
}

// freezeMember returns when the status names the member. Clients use the ports of the first node.
func (s *storm) freezeMember() (mend func()) {
	primary := s.group.WaitPrimary()
	member := s.group.Others(primary, s.group.Nodes[0])[0]
	member.Pause()
	wait.For(s.t, "the report of the member", func() bool {
		status, err := primary.Status()
		return err == nil && strings.Contains(fmt.Sprint(status.Problems), member.Addr())
	})
	return member.Resume
}

// calm makes some parts fast, or all.
func (s *storm) calm(parts ...string) {
	for part, mend := range s.slow {
		if mend != nil && (parts == nil || slices.Contains(parts, part)) {
			delete(s.slow, part)
			mend()
		}
	}
}

func (s *storm) readsGoOn() {
	wait.NoError(s.t, "reads", func() error {
		_, ping := ask(s.addr, "PING")
		_, info := ask(s.addr, "INFO")
		_, get := ask(s.addr, "GET", "quiet")
		return errors.Join(ping, info, get)
	})
}

func (s *storm) othersGoOn() {
	s.readsGoOn()
	before := s.written.Load()
	wait.For(s.t, "a write", func() bool { return s.written.Load() > before })
	wait.For(s.t, "the near consumers", func() bool { return min(s.seen[0].Load(), s.seen[1].Load()) > before })
	wait.For(s.t, "the subscriber", func() bool { return s.heard.Load() > before })

	if mb := megabytes(s.t, s.first(), "RssAnon"); mb > s.limitMB {
		s.t.Fatalf("the server takes %d MB", mb)
	}
}

// megabytes returns a field of a process's status.
func megabytes(t *testing.T, server *proc.Server, field string) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", server.Pid()))
	must(t, err)
	var kb int
	_, rest, _ := strings.Cut(string(status), field+":")
	_, err = fmt.Sscan(rest, &kb)
	must(t, err)
	return kb >> 10
}

func (s *storm) allAreCurrent() {
	n := s.written.Load()
	for i := range s.seen {
		wait.For(s.t, fmt.Sprint("consumer ", i), func() bool { return s.seen[i].Load() >= n })
	}
	wait.For(s.t, "the sink", func() bool { return s.sunk.Load() >= n })
	wait.For(s.t, "the replica", func() bool { return numberOn(s.replica.Addr) >= n })
	if s.group != nil {
		s.group.WaitInSync()
	}
}

// archiveHasAll stops the primary beside a frozen client, and restores its archive.
func (s *storm) archiveHasAll() {
	s.slowDown("client", true)
	s.othersGoOn()
	n := s.written.Load()
	s.restart(0)
	wait.For(s.t, "the archive", func() bool {
		dir := s.t.TempDir() + "/data"
		if code, _, complaint := proc.Run(s.t, "restore", "--from", s.archive, "--to", dir); code != 0 {
			s.t.Fatal(complaint)
		}
		return numberOn(proc.StartIn(s.t, dir).Addr) >= n
	})
}
