package slowdisk

import (
	_ "embed" // for the device's source
	"encoding/binary"
	"errors"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

//go:embed device/slowdisk.c
var source []byte

const size = 3 << 30

// The fields of the device's control file.
const (
	latencyUS = iota
	bytesPerSecond
	requestsPerSecond
	stallUntilUS
	hasCache
	powerCut
)

// Limits are those of a volume. The zero value has none.
type Limits struct {
	Latency  time.Duration
	MB, IOPS int64 // a second
}

// Small is a small cloud volume without burst credit.
var Small = Limits{Latency: 4 * time.Millisecond, MB: 25, IOPS: 120}

// Disk is a mounted file system.
type Disk struct {
	Path string

	t          testing.TB
	control    *os.File
	file, loop string
}

// New mounts an empty file system, such as ext4, until the test ends. Where that can't be done the
// test is skipped, unless CI is set.
func New(t testing.TB, fs string) *Disk {
	t.Helper()
	_, noFUSE := os.Stat("/dev/fuse")
	_, noMkfs := exec.LookPath("mkfs." + fs)
	flags, noLibrary := exec.Command("pkg-config", "--cflags", "--libs", "fuse3").Output()
	if err := errors.Join(noFUSE, noMkfs, noLibrary); (err != nil || os.Geteuid() != 0) && os.Getenv("CI") == "" {
		t.Skipf("a slow disk needs root, FUSE, libfuse3-dev and mkfs.%s: %v", fs, err)
	}

	fuse, program := t.TempDir(), filepath.Join(t.TempDir(), "slowdisk")
	d := &Disk{Path: t.TempDir(), t: t, file: filepath.Join(fuse, "disk")}
	d.must(os.WriteFile(program+".c", source, 0o600))
	d.run("gcc", append([]string{"-O1", "-o", program, program + ".c"}, strings.Fields(string(flags))...)...)

	// ext4 must not initialize its tables in the background, at the cost of the test's writes.
	image, options := d.create(size).Name(), []string{"-q"}
	if fs == "ext4" {
		options = append(options, "-E", "lazy_itable_init=0,lazy_journal_init=0")
	}
	d.run("mkfs."+fs, append(options, image)...)

	d.control = d.create(4096)
	device := exec.Command(program, image, d.control.Name(), fuse)
	d.must(device.Start())
	t.Cleanup(func() {
		_ = device.Process.Signal(syscall.SIGTERM) // it unmounts its file
		_ = device.Wait()
	})
	wait.NoError(t, "the device", func() error { _, err := os.Stat(d.file); return err })

	d.attach()
	t.Cleanup(func() {
		d.Limit(Limits{})
		d.Thaw()
		d.detach()
	})
	return d
}

// Limit changes the limits.
func (d *Disk) Limit(l Limits) {
	d.set(latencyUS, l.Latency.Microseconds())
	d.set(bytesPerSecond, l.MB*1e6)
	d.set(requestsPerSecond, l.IOPS)
}

// Freeze lets no request end until Thaw. A process that waits for one can't be killed.
func (d *Disk) Freeze() { d.set(stallUntilUS, math.MaxInt64) }

// Thaw ends Freeze.
func (d *Disk) Thaw() { d.set(stallUntilUS, 0) }

// UseCache makes a power failure lose random pages of the writes that no flush has covered.
func (d *Disk) UseCache() { d.set(hasCache, 1) }

// FailPower stops the device, calls kill, and mounts the file system again with empty caches.
func (d *Disk) FailPower(kill func()) {
	d.set(powerCut, 1)
	d.Thaw()
	kill()
	d.detach()

	f, err := os.OpenFile(d.file, os.O_RDWR, 0)
	d.must(err)
	_ = f.Sync() // fails, and drops the device's cache
	d.must(f.Close())
	d.set(powerCut, 0)
	d.attach()
}

func (d *Disk) attach() {
	d.loop = d.run("losetup", "--find", "--show", "--direct-io=on", d.file)
	d.run("mount", d.loop, d.Path)
}

func (d *Disk) detach() {
	wait.NoError(d.t, "the unmount", func() error { return exec.Command("umount", d.Path).Run() })
	d.run("losetup", "-d", d.loop)
}

// create returns a sparse file in memory.
func (d *Disk) create(bytes int64) *os.File {
	f, err := os.CreateTemp("/dev/shm", "slowdisk-")
	d.must(err)
	d.t.Cleanup(func() { d.must(errors.Join(f.Close(), os.Remove(f.Name()))) })
	d.must(f.Truncate(bytes))
	return f
}

func (d *Disk) set(field, value int64) {
	_, err := d.control.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(value)), 8*field)
	d.must(err)
}

func (d *Disk) run(program string, args ...string) string {
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (d *Disk) must(err error) {
	if err != nil {
		d.t.Helper()
		d.t.Fatal(err)
	}
}
