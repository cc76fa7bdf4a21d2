package failover

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/testkit/faults"
	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
)

const diskSize = 96 << 20 // of a node

// prepareMachines gives each node and etcd a disk of its own in memory. Such a disk is quickly
// full, and other tests can't make it slow.
func (s *storm) prepareMachines() {
	s.t.Helper()
	for _, n := range s.Nodes {
		s.mount(n.Dir, strconv.Itoa(diskSize))
		s.injected[n] = new(faults.Set)
		s.inject(n, func(f *faults.Set) { f.Volatile = true })
		if s.traits.has(mixed | failpoints) {
			n.Flags = releasedFormat
		}
	}
	if s.etcd != nil {
		s.etcd.stop()
		s.mount(s.etcd.dir, "1g") // its WAL keeps what each fillEtcd has written
		s.newEtcd()
	}
}

func (s *storm) mount(dir, size string) {
	s.t.Helper()
	must(s.t, os.MkdirAll(dir, 0o700))
	_, err := runOn(proc.Loopback, "mount", "-t", "tmpfs", "-o", "mode=700,size="+size, "kevy", dir)
	must(s.t, err)
	s.t.Cleanup(func() {
		for _, n := range s.Nodes {
			n.Kill()
		}
		_, err := runOn(proc.Loopback, "umount", "--lazy", dir)
		must(s.t, err)
	})
}

func emptyDir(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

var (
	// A node that is short of space removes old history, and may then have enough.
	fullDisk = hazard{
		name: "full disk", layer: inDisk, needs: erasing, codes: []string{"disk-full"}, harmless: true, stops: true,
		latent: true,
		begin:  func(s *storm, n, _ *group.Node) func() { return s.fillDisk(n, false) },
	}
	floodedDisk = hazard{
		name: "disk that stays full", layer: inDisk, needs: erasing, codes: []string{"disk-full"}, stops: true,
		begin: func(s *storm, n, _ *group.Node) func() { return s.fillDisk(n, true) },
	}
	stuckDisk = hazard{
		name: "stuck disk", layer: inDisk, needs: failpoints,
		codes:    []string{"node-down", "node-stuck", "log-failed", "no-commits"},
		harmless: true, // for a release, which has no failpoints
		begin: func(s *storm, n, _ *group.Node) func() {
			s.inject(n, func(f *faults.Set) { f.StuckDisk = true })
			return func() { s.inject(n, func(f *faults.Set) { f.StuckDisk = false }) }
		},
	}
	powerCut = hazard{
		name: "power cut", needs: failpoints, codes: nodeDown, fragile: true,
		begin: func(s *storm, n, _ *group.Node) func() { s.cutPower(n); return n.Launch },
	}
	emptied = hazard{
		name: "loss of all files", needs: erasing, codes: nodeDown, fragile: true,
		begin: func(s *storm, n, _ *group.Node) func() { s.wipe(n); return n.Launch },
	}

	// The node must mend itself. It exits if the other nodes can't help it in time.
	damaged = hazard{
		name: "damaged file", needs: erasing, lasting: true, harmless: true, stops: true, fragile: true, latent: true,
		begin: func(s *storm, n, _ *group.Node) func() {
			n.Kill()
			s.damage(n.Dir)
			n.Launch()
			return nothing
		},
	}
)

// fillDisk lets another file take all free space of a node. A greedy file also takes what the node
// frees afterwards.
func (s *storm) fillDisk(n *group.Node, greedy bool) (end func()) {
	s.t.Helper()
	name := filepath.Join(n.Dir, "filler")
	filler, err := vfs.OS().Create(name)
	must(s.t, errors.Join(err, os.Remove(name)))
	var size int64
	fill := func(context.Context) {
		// The file takes only what is free now. A step fails if the node has taken some of that.
		space, _ := vfs.SpaceOf(vfs.OS(), n.Dir)
		for end, step := size+space.Free, int64(1<<20); size < end && step >= 4<<10; {
			if more := min(step, end-size); filler.Preallocate(size, more) == nil {
				size += more
			} else {
				step /= 2
			}
		}
	}
	fill(s.t.Context())
	stop := nothing
	if greedy {
		stop = s.repeat(fill)
	}

	// A primary has space in reserve, for which the probe alone would need minutes.
	s.errand(n, func(c *wire.Conn) {
		random := rand.NewChaCha8([32]byte{})
		for size, writes := 256<<10, 0; size > probeSize/2 && writes < 100; writes++ {
			value := make([]byte, size)
			_, _ = random.Read(value) // it never fails
			r, err := c.Do("SET", probeKey, string(value))
			if err != nil {
				return
			}
			if r.IsError() {
				size /= 4
			}
		}
	})
	return func() { stop(); must(s.t, filler.Close()) }
}

func (s *storm) wipe(n *group.Node) {
	n.Kill()
	must(s.t, emptyDir(n.Dir))
}

// cutPower ends nodes at once. They lose writes that are not synced, and get a new boot id.
func (s *storm) cutPower(nodes ...*group.Node) {
	s.t.Helper()
	for _, n := range nodes {
		s.inject(n, func(f *faults.Set) { f.PowerCut = true })
	}
	for _, n := range nodes {
		wait.For(s.t, "the power cut", func() bool { return !n.Running() })
		n.Kill()
		s.inject(n, func(f *faults.Set) { f.PowerCut, f.BootID = false, f.BootID+"+" })
	}
}

var numbers = regexp.MustCompile(`[0-9][-0-9a-f]*`)

// damage cuts a file below dir, or flips one of its bytes. Each kind of file is equally likely.
func (s *storm) damage(dir string) {
	s.t.Helper()
	byKind := make(map[string][]string)
	must(s.t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
			kind := numbers.ReplaceAllString(name, "")
			byKind[kind] = append(byKind[kind], name)
		}
		return nil
	}))
	if len(byKind) == 0 {
		return
	}

	// Zeros at the end of a file are only reserved space.
	name := oneOf(s.rng, byKind[oneOf(s.rng, slices.Sorted(maps.Keys(byKind)))])
	data, err := os.ReadFile(filepath.Join(dir, name))
	must(s.t, err)
	at := s.rng.IntN(max(1, len(bytes.TrimRight(data, "\x00"))))
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY, 0)
	must(s.t, err)
	defer f.Close()
	if s.rng.IntN(2) == 0 {
		s.step("%s is cut after %d of %d bytes", name, at, len(data))
		must(s.t, f.Truncate(int64(at)))
	} else {
		s.step("byte %d of %d in %s is flipped", at, len(data), name)
		_, _ = f.WriteAt([]byte{^data[at]}, int64(at)) // a hole on a full disk stays as it is
	}
}
