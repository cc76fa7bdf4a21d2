package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// fillFiles uses up the file descriptors of a process. It lowers the limit to somewhat more than
// the number of open files, and connects until a connection is refused. The caller closes the
// clients, which frees enough descriptors for a snapshot.
func fillFiles(t *testing.T, pid int, addr string) (clients []*wire.Conn) {
	t.Helper()
	names, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		t.Fatal(err)
	}
	highest := 0
	for _, n := range names {
		fd, _ := strconv.Atoi(n.Name())
		highest = max(highest, fd)
	}
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &limit); err != nil {
		t.Fatal(err)
	}
	limit.Cur = uint64(highest) + 32
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, &limit, nil); err != nil {
		t.Fatal(err)
	}
	for range limit.Cur {
		c, err := wire.Dial(addr)
		if err != nil {
			return clients
		}
		if _, err := c.Must("PING"); err != nil {
			c.Close()
			return clients
		}
		clients = append(clients, c)
	}
	t.Fatalf("more than %d clients with %d descriptors", len(clients), limit.Cur)
	return nil
}

// TestNoDescriptorLeft checks a server without free file descriptors. It must accept writes even
// when segments end. Commands that need files fail with an error that names the reason, and work
// again when there are descriptors.
func TestNoDescriptorLeft(t *testing.T) {
	s := proc.StartIn(t, filepath.Join(t.TempDir(), "d"), "--shards", "2", "--log-segment-size", "64kb")
	c := wire.DialT(t, s.Addr)
	if _, err := c.Must("SET", "k", "v"); err != nil {
		t.Fatal(err)
	}
	clients := fillFiles(t, s.Pid(), s.Addr)
	value := strings.Repeat("x", 20<<10)
	for i := range 50 {
		if _, err := c.Must("SET", fmt.Sprint("k", i), value); err != nil {
			t.Fatal(err)
		}
	}
	for _, command := range []string{"FLUSHALL", "SAVE"} {
		if r, err := c.Do(command); err != nil || !strings.Contains(r.String(), "too many open files") {
			t.Errorf("%s: %v %v", command, r, err)
		}
	}
	if _, err := c.Must("SET", "k", "v"); err != nil {
		t.Fatal(err)
	}
	for _, x := range clients {
		x.Close()
	}
	for _, command := range []string{"SAVE", "FLUSHALL"} {
		wait.For(t, command, func() bool { _, err := c.Must(command); return err == nil })
	}
	if _, err := c.Must("SET", "k", "v"); err != nil {
		t.Fatal(err)
	}
}
