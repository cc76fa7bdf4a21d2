package daemon

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestMemoryRefused checks a server to which the system refuses memory. The write gets an error,
// and everything else continues. After a restart all accepted writes are there.
func TestMemoryRefused(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t, "the detector ends a process to which the system refuses memory")
	dir := t.TempDir()
	s := proc.StartIn(t, dir, "--shards", "1")
	var before unix.Rlimit
	limit := unix.Rlimit{Cur: 700 << 20, Max: unix.RLIM_INFINITY}
	if err := unix.Prlimit(s.Pid(), unix.RLIMIT_DATA, &limit, &before); err != nil {
		t.Skip("the limit of memory can't be set:", err)
	}
	c := wire.DialT(t, s.Addr)
	value := string(bytes.Repeat([]byte("x"), 32<<20))
	taken := 0
	for ; ; taken++ {
		r, err := c.Do("SET", "large"+strings.Repeat("x", taken), value)
		if err != nil {
			t.Fatalf("after %d values: %v\n%s", taken, err, s.Log())
		}
		if strings.HasPrefix(r.Text(), "OOM ") {
			break
		}
		if taken > 30 {
			t.Fatal("more than the limit was accepted")
		}
	}
	if taken == 0 {
		t.Error("nothing was accepted")
	}
	for _, step := range [][2]string{
		{"PING", "PONG"},
		{"SET small 1", "OK"},
		{"INCR small", "2"},
		{"DBSIZE", ""},
		{"STRLEN large", "33554432"},
		{"DEL large", "1"},
	} {
		r, err := c.Must(strings.Fields(step[0])...)
		if err != nil || step[1] != "" && r.Text() != step[1] {
			t.Errorf("%s: %q, %v", step[0], r.Text(), err)
		}
	}
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	r, err := wire.DialT(t, proc.StartIn(t, dir).Addr).Must("DBSIZE")
	if n, _ := r.Int(); err != nil || n != int64(taken) { // without the deleted key, and with the small one
		t.Errorf("after a restart %d keys, want %d: %v", n, taken, err)
	}
}

// processBytes returns a size from the status of a process, such as VmRSS.
func processBytes(t *testing.T, pid int, name string) uint64 {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), name+":")
	var kB uint64
	if _, err := fmt.Sscan(rest, &kB); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return kB << 10
}

// TestMemoryRefusedUnderLock checks a short request that makes a large value. So the memory is
// first refused while the shard is locked. Other clients must go on, and the server must stop.
func TestMemoryRefusedUnderLock(t *testing.T) {
	tier.NoRace(t, "the detector ends a process to which the system refuses memory")
	s := proc.StartIn(t, t.TempDir(), "--shards", "1")
	limit := unix.Rlimit{Cur: processBytes(t, s.Pid(), "VmData") + 300<<20, Max: unix.RLIM_INFINITY}
	if err := unix.Prlimit(s.Pid(), unix.RLIMIT_DATA, &limit, nil); err != nil {
		t.Skip("the limit of memory can't be set:", err)
	}
	for _, step := range [][2]string{{"SETRANGE large 500000000 x", "OOM "}, {"PING", "PONG"}, {"SET small 1", "OK"}} {
		r, err := wire.DialT(t, s.Addr).Do(strings.Fields(step[0])...)
		if err != nil || !strings.HasPrefix(r.Text(), step[1]) {
			t.Errorf("%s: %q, %v", step[0], r.Text(), err)
		}
	}
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
}

// TestMemoryOfDatabases uses one database after the other until the system refuses memory.
func TestMemoryOfDatabases(t *testing.T) {
	tier.NoRace(t, "the detector ends a process to which the system refuses memory")
	const room = 400 << 20
	s := proc.StartIn(t, t.TempDir(), "--shards", "1", "--databases", "1000")
	limit := unix.Rlimit{Cur: processBytes(t, s.Pid(), "VmData") + room, Max: unix.RLIM_INFINITY}
	if err := unix.Prlimit(s.Pid(), unix.RLIMIT_DATA, &limit, nil); err != nil {
		t.Skip("the limit of memory can't be set:", err)
	}
	c := wire.DialT(t, s.Addr)
	used, reply := 0, "OK"
	for ; reply == "OK"; used++ {
		wire.Text(t, c, "SELECT", fmt.Sprint(used))
		reply = wire.Text(t, c, "SET", "k", "v")
	}
	if !strings.HasPrefix(reply, "OOM ") || used < room/(8<<20) {
		t.Fatalf("SET in database %d: %s", used-1, reply)
	}

	// Refused writes must not use up the memory that is left.
	for db := used; db < used+40; db += 2 {
		wire.Text(t, c, "SELECT", fmt.Sprint(db))
		for _, command := range []string{"SET k v", fmt.Sprint("SWAPDB 2 ", db+1)} {
			if reply := wire.Text(t, c, strings.Fields(command)...); !strings.HasPrefix(reply, "OOM ") {
				t.Fatalf("%s in database %d: %s", command, db, reply)
			}
		}
	}
	for _, step := range [][2]string{
		{"EXISTS k", "0"}, {"SELECT 1", "OK"}, {"GET k", "v"}, {"SET k w", "OK"}, {"DEL k", "1"}, {"FLUSHALL", "OK"},
	} {
		if got := wire.Text(t, c, strings.Fields(step[0])...); got != step[1] {
			t.Errorf("%s: %s", step[0], got)
		}
	}
}
