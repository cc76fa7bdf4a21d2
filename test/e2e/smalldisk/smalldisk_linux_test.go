package smalldisk

import (
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var (
	timeFlag = flag.Duration("smalldisk.time", 0, "how long TestSmallDisk writes; 0: until it has written twice the disk")
	rateFlag = flag.Int("smalldisk.rate", 20, "MB a second that TestSmallDisk writes, if it writes for a time")
	dataFlag = flag.Int("smalldisk.data", 64, "MB of data that TestSmallDisk has, if it writes for a time")
	seedFlag = flag.Uint64("smalldisk.seed", 1, "seed of the values")
)

const mb = 1 << 20

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

// mount returns a directory on a file system in memory of so many bytes, until the test ends.
func mount(t *testing.T, size int) string {
	t.Helper()
	dir := t.TempDir()
	err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+strconv.Itoa(size))
	if err != nil {
		t.Skipf("mounting a tmpfs needs root: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, 0); err != nil {
			t.Errorf("unmounting %s: %v", dir, err)
		}
	})
	return dir
}

// start starts a kevy on a data directory below dir. It is killed when the test ends.
func start(t *testing.T, dir string, flags ...string) *proc.Server {
	t.Helper()
	s, err := proc.StartKevy(filepath.Join(dir, "data"), append([]string{"--shards", "2"}, flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if !s.Exited() {
			_ = s.Kill() // what it had to say has been said
		}
	})
	return s
}

func dial(t *testing.T, s *proc.Server) *wire.Conn {
	t.Helper()
	c, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// must is a command that has to succeed.
func must(t *testing.T, c *wire.Conn, args ...string) string {
	t.Helper()
	r, err := c.Must(args...)
	if err != nil {
		t.Fatal(err)
	}
	return r.Text()
}

// field returns a field of INFO, or nothing if there is none.
func field(t *testing.T, c *wire.Conn, name string) string {
	t.Helper()
	for line := range strings.SplitSeq(must(t, c, "INFO", "disk"), "\r\n") {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			return value
		}
	}
	return ""
}

// writer overwrites keys at random with values that don't compress.
type writer struct {
	c     *wire.Conn
	rng   *rand.Rand
	keys  int
	value []byte
	bytes int // written
}

func newWriter(c *wire.Conn, keys, size int) *writer {
	return &writer{c: c, rng: rand.New(rand.NewPCG(*seedFlag, 1)), keys: keys, value: make([]byte, size)}
}

// write overwrites n keys, from the given one on or, if that is negative, any, and returns the
// first refusal.
func (w *writer) write(n, from int) error {
	cmds := make([][][]byte, n)
	for i := range cmds {
		key := from + i
		if from < 0 {
			key = w.rng.IntN(w.keys)
		}
		for at := 0; at < len(w.value); at += 8 {
			binary.LittleEndian.PutUint64(w.value[at:], w.rng.Uint64())
		}
		cmds[i] = [][]byte{[]byte("SET"), fmt.Appendf(nil, "key:%06d", key), append([]byte(nil), w.value...)}
		w.bytes += len(w.value)
	}
	replies, err := w.c.Pipeline(cmds)
	for i := range replies {
		if err == nil {
			err = replies[i].Err()
		}
	}
	return err
}

// givenUp are the fields of INFO that count what is given up for lack of space, in the order in
// which that happens.
var givenUp = []string{
	"disk_given_up_history_bytes", "disk_given_up_snapshots_bytes", "disk_given_up_feed_bytes", "disk_writes_refused",
}

// tell logs which of givenUp have begun to count.
func tell(t *testing.T, c *wire.Conn, seen map[string]bool, began time.Time) {
	t.Helper()
	for _, name := range givenUp {
		if v := field(t, c, name); v != "" && v != "0" && !seen[name] {
			seen[name] = true
			t.Logf("%8s: %s = %s", time.Since(began).Round(time.Millisecond), name, v)
		}
	}
}

// TestSmallDisk overwrites data at random on a disk of three times its size and a little more. No
// write may be refused, and all is there after a clean stop and after a kill.
func TestSmallDisk(t *testing.T) {
	tier.Long(t)
	data, more, window := 8*mb, 40*mb, "2mb"
	if *timeFlag > 0 {
		data, more, window = *dataFlag*mb, 256*mb, "64mb"
	}
	size := 3*data + more
	dir := mount(t, size)
	s := start(t, dir, "--feed-buffer-size", window)
	c := dial(t, s)
	// More history than there is space for. A binary that keeps no history refuses the setting.
	t.Logf("CONFIG SET history-max-size: %s", reply(t, c, "CONFIG", "SET", "history-max-size", "1gb"))
	w := newWriter(c, data/(4<<10), 4<<10)
	for i := 0; i < w.keys; i += 64 {
		if err := w.write(64, i); err != nil {
			t.Fatal(err)
		}
	}
	began, looked, seen := time.Now(), time.Now(), map[string]bool{}
	for *timeFlag == 0 && w.bytes < 2*size || time.Since(began) < *timeFlag {
		if err := w.write(64, -1); err != nil {
			t.Fatalf("after %v and %d MB: %v\nfree %s, reserved %s\n%s", time.Since(began), w.bytes/mb, err,
				field(t, c, "disk_free"), field(t, c, "disk_reserved_for_snapshot"), s.Log())
		}
		if time.Since(looked) > 100*time.Millisecond {
			looked = time.Now()
			tell(t, c, seen, began)
		}
		if *timeFlag > 0 {
			time.Sleep(time.Duration(w.bytes/(*rateFlag))*time.Second/mb - time.Since(began))
		}
	}
	tell(t, c, seen, began)
	t.Logf("wrote %d MB in %v to a disk of %d MB with %d MB of data", w.bytes/mb, time.Since(began).Round(time.Second),
		size/mb, data/mb)
	for _, name := range append(givenUp, "history_since", "history_shortened_by") {
		t.Logf("%s = %s", name, field(t, c, name))
	}
	if !seen[givenUp[0]] {
		t.Error("nothing of the kept history was given up: this was no small disk")
	}
	for _, stop := range []func() error{s.Stop, nil} {
		digest := must(t, c, "DEBUG", "DIGEST")
		if stop == nil {
			stop = s.Kill
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		s = start(t, dir)
		c = dial(t, s)
		if got := must(t, c, "DEBUG", "DIGEST"); got != digest {
			t.Errorf("the data's digest is %s, and was %s before the restart", got, digest)
		}
	}
}

// fill takes all space that is left on the disk, until free is called. It leaves what a server
// frees meanwhile, such as the reserve that a node gives up when it sees the disk fill.
func fill(t *testing.T, dir string) (free func()) {
	t.Helper()
	name := filepath.Join(dir, "filler")
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil {
		t.Fatal(err)
	}
	block := make([]byte, mb)
	for left := int(disk.Bfree) * int(disk.Bsize); left > 0 && len(block) > 0; {
		n, err := f.Write(block[:min(left, len(block))])
		left -= n
		if err != nil {
			block = block[:len(block)/2]
		}
	}
	return func() {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
}

// strip gives back the space that a killed kevy has reserved ahead, and that of the durable marks:
// then a start finds not even a block for a manifest.
func strip(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "data", "shard-*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		if filepath.Base(name) == "DURABLE" {
			err = os.Remove(name)
		} else if fi, statErr := os.Stat(name); statErr == nil {
			err = os.Truncate(name, fi.Size()) // to the same size: frees what lies behind
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestFullReplicaAtStart starts a replica on a disk without any space. It serves reads, and goes on
// following once there is space.
func TestFullReplicaAtStart(t *testing.T) {
	tier.Long(t)
	primary := start(t, t.TempDir())
	p := dial(t, primary)
	must(t, p, "MSET", "a", "1", "b", "2")
	dir := mount(t, 64*mb)
	follow := []string{"--replicaof", fmt.Sprint("127.0.0.1 ", primary.Port)}
	has := func(s *proc.Server, want string) {
		t.Helper()
		c := dial(t, s)
		wait.NoError(t, "the replica has b = "+want, func() error {
			if got := reply(t, c, "GET", "b"); got != want {
				return fmt.Errorf("%s\n%s", got, s.Log())
			}
			return nil
		})
	}
	s := start(t, dir, follow...)
	has(s, "2")
	if err := s.Kill(); err != nil {
		t.Fatal(err)
	}
	strip(t, dir)
	free := fill(t, dir)
	s = start(t, dir, follow...)
	must(t, p, "SET", "b", "3")
	if got := reply(t, dial(t, s), "GET", "b"); got != "2" {
		t.Errorf("b on the full disk: %s", got)
	}
	free()
	has(s, "3")
}

// TestFullAtStart starts kevy on a disk without any space, after a clean stop and after a kill. It
// serves reads, and writes once there is space.
func TestFullAtStart(t *testing.T) {
	tier.Long(t)
	for name, stop := range map[string]func(*proc.Server) error{
		"clean stop": (*proc.Server).Stop, "kill": (*proc.Server).Kill,
	} {
		t.Run(name, func(t *testing.T) {
			dir := mount(t, 64*mb)
			s := start(t, dir)
			c := dial(t, s)
			must(t, c, "MSET", "a", "1", "b", "2", "c", "3")
			if err := stop(s); err != nil {
				t.Fatal(err)
			}
			strip(t, dir)
			free := fill(t, dir)
			s = start(t, dir)
			c = dial(t, s)
			if got := must(t, c, "GET", "b"); got != "2" {
				t.Fatalf("GET b: %q", got)
			}
			t.Logf("SET on the full disk: %s", reply(t, c, "SET", "b", strings.Repeat("x", mb)))
			free()
			began := time.Now()
			wait.NoError(t, "writes with space", func() error {
				if got := reply(t, c, "SET", "d", "4"); got != "OK" {
					return fmt.Errorf("%s\n%s", got, s.Log())
				}
				return nil
			})
			t.Logf("writes go on %v after there was space", time.Since(began))
			must(t, c, "SAVE")
			if err := stop(s); err != nil {
				t.Fatal(err)
			}
			c = dial(t, start(t, dir))
			if got := must(t, c, "GET", "d"); got != "4" {
				t.Errorf("GET d after another restart: %q", got)
			}
		})
	}
}

// reply returns a reply's text, of an error too.
func reply(t *testing.T, c *wire.Conn, args ...string) string {
	t.Helper()
	r, err := c.Do(args...)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Err(); err != nil {
		return err.Error()
	}
	return r.Text()
}

// TestFullOfData writes new keys until the disk has no room for more. From there DEL leads out,
// also after a restart.
func TestFullOfData(t *testing.T) {
	tier.Long(t)
	dir := mount(t, 48*mb)
	s := start(t, dir)
	c := dial(t, s)
	w := newWriter(c, 0, 8<<10)
	fillUp := func() (refused error) {
		for refused == nil && w.keys < 6<<10 {
			refused = w.write(64, w.keys)
			w.keys += 64
		}
		return refused
	}
	err := fillUp()
	t.Logf("%d MB of data on a disk of 48 MB, then %v", w.bytes/mb, err)
	if err == nil || w.bytes < 12*mb {
		t.Fatalf("refused: %v\n%s", err, s.Log())
	}
	w.value = w.value[:64]
	for range 200 { // small values take the space that was too little for a large one
		_ = w.write(64, w.keys)
		w.keys += 64
	}
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	s = start(t, dir)
	c = dial(t, s)
	for i := range w.keys / 2 {
		if got := reply(t, c, "DEL", fmt.Sprintf("key:%06d", i)); got != "1" && got != "0" {
			t.Fatalf("DEL on the full disk: %s\n%s", got, s.Log())
		}
	}
	wait.NoError(t, "writes after half of the keys were deleted", func() error {
		if reply(t, c, "SET", "new", "1") != "OK" {
			return fmt.Errorf("free %s, reserved %s\n%s",
				field(t, c, "disk_free"), field(t, c, "disk_reserved_for_snapshot"), s.Log())
		}
		return nil
	})
}
