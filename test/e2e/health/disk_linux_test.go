package health

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// fill writes another file that takes all space of a node's disk, and returns its name.
func fill(t *testing.T, n *group.Node) string {
	t.Helper()
	f, err := os.Create(filepath.Join(filepath.Dir(n.Dir), "other"))
	must(t, err)
	defer f.Close()
	for block := make([]byte, 64<<10); err == nil; {
		_, err = f.Write(block)
	}
	return f.Name()
}

func TestFullDisks(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	g := group.New(t, group.Options{Flags: []string{"--shards", "2"}})
	for _, n := range g.Nodes {
		disk := t.TempDir()
		if err := unix.Mount("tmpfs", disk, "tmpfs", 0, "size=96m"); err != nil {
			t.Skipf("mounting a tmpfs needs root: %v", err)
		}
		t.Cleanup(func() { must(t, unix.Unmount(disk, unix.MNT_DETACH)) })
		n.Dir = filepath.Join(disk, "data")
	}
	g.StartAll()
	old := g.WaitInSync()
	others := g.Others(old)

	// The group is idle, and still notices.
	files := []string{fill(t, old)}
	awaitStatus(others[0], 3, "The disk of "+old.Addr()+" is full")
	awaitWrite(g, others...)

	// Nobody could do better.
	files = append(files, fill(t, others[0]), fill(t, others[1]))
	for _, n := range others {
		awaitStatus(n, 4, "is full")
	}

	for _, name := range files {
		must(t, os.Remove(name))
	}
	awaitWrite(g, g.Nodes...)
	awaitStatus(old, 0, "healthy")
}
