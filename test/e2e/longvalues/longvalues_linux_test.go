package longvalues

import (
	"bytes"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// size is the length of the values. A step that is not interrupted touches that much new memory.
const size = 12 << 20

// longestStep calls f, and returns the most new memory that the process has touched while another
// goroutine could not run. Memory is a measure of time that does not depend on the machine's load.
func longestStep(t *testing.T, f func()) (most int) {
	t.Helper()
	statm, err := syscall.Open("/proc/self/statm", syscall.O_RDONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(statm)
	text := make([]byte, 256)
	resident := func() int {
		n, _ := syscall.Pread(statm, text, 0)
		_, rest, _ := bytes.Cut(text[:n], []byte(" "))
		pages, _, _ := bytes.Cut(rest, []byte(" "))
		count, _ := strconv.Atoi(string(pages))
		return count * os.Getpagesize()
	}

	done := make(chan struct{})
	last := resident()
	go func() {
		defer close(done)
		f()
	}()
	for running := true; running; runtime.Gosched() {
		select {
		case <-done:
			running = false
		default:
		}
		now := resident()
		most, last = max(most, now-last), now
	}
	return most
}

func TestNoStepTouchesAWholeValue(t *testing.T) {
	tier.Long(t)
	tier.NoRace(t, "the detector touches memory of its own")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // so that all memory is new
	e, _, err := engine.Open(engine.Options{Log: log.Options{
		FS: vfs.OS(), Dir: t.TempDir(), Shards: 1, SegmentBytes: 1 << 30,
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close(true)
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)

	for _, line := range []string{
		"SETBIT bits " + strconv.Itoa(8*size) + " 1", "SETRANGE range " + strconv.Itoa(size) + " x",
		"BITFIELD field SET u8 " + strconv.Itoa(8*size) + " 1", "SET string *", "APPEND string *", "GET bits",
		"BITOP NOT not bits", "BITOP OR or string bits", "BITOP ONE one bits range", "COPY bits copy", "DUMP bits",
		"HSET hash f *", "HGET hash f", "RPUSH list *", "LPUSH list x", "LSET list 0 *", "RPOP list", "SADD set *",
		"ZADD zset 1 *", "XADD stream * f *", "XRANGE stream - +",
	} {
		c, w := e.NewCtx(), new(resp.Writer)
		for i, word := range strings.Fields(line) {
			if c.Args = append(c.Args, []byte(word)); word == "*" && !(i == 2 && strings.HasPrefix(line, "XADD")) {
				c.Args[i] = value
			}
		}
		c.Cmd, _ = command.Resolve(c.Args)
		c.W = w
		most := longestStep(t, func() {
			var ticket engine.Ticket
			e.Run(c, &ticket)
			err = e.Await(&ticket)
		})
		if err != nil || len(w.Buf) > 0 && w.Buf[0] == '-' {
			t.Fatalf("%s: %v, %.100q", line, err, w.Buf)
		}
		if most > size*3/4 {
			t.Errorf("%s: one step has touched %d MB", line, most>>20)
		}
	}
}
