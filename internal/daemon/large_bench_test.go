package daemon

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// largeCount returns the number of elements or keys of the benchmarks of large groups.
func largeCount() int {
	if os.Getenv("BENCH_SHORT") != "" {
		return 20_000
	}
	return 1_000_000
}

// awaitBackground waits for the server's background work. A short run has little of that.
func awaitBackground(d time.Duration) { time.Sleep(d * time.Duration(largeCount()) / 1_000_000) }

// BenchmarkLargeKey runs RENAME, MOVE and COPY on a key with 1M elements of each type, and shows
// what other clients notice. Use -benchtime 1x.
func BenchmarkLargeKey(b *testing.B) {
	for _, kind := range [][2]string{
		{"list", "RPUSH src element:%07[1]d"},
		{"set", "SADD src member:%07[1]d"},
		{"hash", "HSET src field:%07[1]d value:%07[1]d"},
		{"zset", "ZADD src %[1]d member:%07[1]d"},
		{"stream", "XADD src * field value:%07[1]d"},
	} {
		b.Run(kind[0], func(b *testing.B) {
			s := startLargeBench(b)
			s.load(kind[1])
			for _, lines := range [][]string{
				{"RENAME src dst", "RENAME dst src"},
				{"MOVE src 1", "SELECT 1", "MOVE src 0", "SELECT 0"},
				{"COPY src dst", "DEL dst"},
			} {
				b.Run(strings.Fields(lines[0])[0], func(b *testing.B) { s.measure(b, lines[0], lines[1:]) })
			}
		})
	}
}

// BenchmarkLargeRestore undoes a FLUSHALL of 1M keys of 64 bytes with PAST.RESTORE, as one group.
// Use -benchtime 1x.
func BenchmarkLargeRestore(b *testing.B) {
	s := startLargeBench(b)
	s.load("SET key:%07[1]d %064[1]d")
	_, used, _ := strings.Cut(s.do("INFO memory"), "used_memory_dataset:")
	data, _ := strconv.ParseFloat(strings.Fields(used + " 0")[0], 64)
	s.do("FLUSHALL")
	s.measure(b, "PAST.RESTORE before:FLUSHALL PREFIX key:", []string{"FLUSHALL"})
	b.ReportMetric(data/1e6, "data-MB")
}

// BenchmarkSmallQuestion asks about the past of a few keys in a store of 2M keys: once with all
// keys only in the log, and once with a snapshot. Use -benchtime 1x.
func BenchmarkSmallQuestion(b *testing.B) {
	for _, base := range []string{"log", "snapshot"} {
		b.Run(base, func(b *testing.B) {
			s := startLargeBench(b, "--save", "", "--auto-aof-rewrite-percentage", "0")
			s.load("MSET key:%07[1]d %064[1]d more:%07[1]d %064[1]d")
			if base == "snapshot" {
				s.do("SAVE")
			}
			ask := func(name, line string) { b.Run(name, func(b *testing.B) { s.measure(b, line, nil) }) }

			// The point lies before a change of every hundredth key of the store.
			time.Sleep(2 * time.Millisecond)
			point, keys := time.Now().Format(time.RFC3339Nano), ""
			time.Sleep(2 * time.Millisecond)
			for i := 0; i < largeCount(); i += 50 {
				s.do(fmt.Sprintf("SET key:%07d changed", i))
			}
			for i := range 101 {
				keys += fmt.Sprintf(" key:%07d", i*(largeCount()/101))
			}

			ask("AT-101-keys", "PAST.AT "+point+" MGET"+keys)
			ask("DIFF-COUNT-10", "PAST.DIFF "+point+" latest COUNT 10")
			s.do("SWAPDB 0 1")
			s.do("SELECT 1")
			ask("AT-after-SWAPDB", "PAST.AT latest GET key:0000001")
			ask("DIFF-COUNT-10-across-SWAPDB", "PAST.DIFF "+point+" latest COUNT 10")
		})
	}
}

// largeBench is a server, and the client of its large commands.
type largeBench struct {
	*proc.Server
	b    *testing.B
	conn *wire.Conn
}

func startLargeBench(b *testing.B, flags ...string) *largeBench {
	s := &largeBench{Server: proc.ForTest(b, flags...), b: b}
	s.conn = s.connect()
	return s
}

func (s *largeBench) connect() *wire.Conn {
	c, err := s.Dial()
	if err != nil {
		s.b.Fatal(err)
	}
	c.Timeout = 5 * time.Minute
	s.b.Cleanup(c.Close)
	return c
}

func (s *largeBench) do(line string) string {
	r, err := s.conn.Must(strings.Fields(line)...)
	if err != nil {
		s.b.Fatal(line, err)
	}
	return r.Text()
}

// load runs a command largeCount times, with the numbers from 0 on.
func (s *largeBench) load(format string) {
	for i := 0; i < largeCount(); {
		var batch [][][]byte
		for ; len(batch) < 1000; i++ {
			batch = append(batch, wire.Bytes(strings.Fields(fmt.Sprintf(format, i))...))
		}
		if _, err := s.conn.Pipeline(batch); err != nil {
			s.b.Fatal(err)
		}
	}
}

// resident returns the server's resident memory in bytes, or 0 without /proc.
func (s *largeBench) resident() int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", s.Pid()))
	var all, pages int64
	_, _ = fmt.Sscan(string(text), &all, &pages)
	return pages * int64(os.Getpagesize())
}

// measure runs line, and after it the commands that take it back. Meanwhile one client writes other
// keys and one sends PING. measure reports their longest waits, and the server's highest memory.
func (s *largeBench) measure(b *testing.B, line string, back []string) {
	writer, pinger := s.connect(), s.connect()
	var write, ping time.Duration
	var before, peak int64
	longest := func(c *wire.Conn, most *time.Duration, args ...string) {
		began := time.Now()
		if _, err := c.Must(args...); err != nil {
			b.Error(err)
		}
		*most = max(*most, time.Since(began))
	}

	for b.Loop() {
		b.StopTimer()
		awaitBackground(2 * time.Second) // the server frees and syncs what was done before
		before = s.resident()
		var done atomic.Bool
		var wg sync.WaitGroup
		for _, step := range []func(i int){
			func(i int) { longest(writer, &write, "SET", "other:"+strconv.Itoa(i%100), "x") },
			func(int) { longest(pinger, &ping, "PING") },
			func(int) { peak = max(peak, s.resident()) },
		} {
			wg.Go(func() {
				for i := 0; !done.Load(); i++ {
					step(i)
					time.Sleep(time.Millisecond)
				}
			})
		}

		b.StartTimer()
		s.do(line)
		b.StopTimer()
		awaitBackground(500 * time.Millisecond) // the sync and the freeing count too
		done.Store(true)
		wg.Wait()
		for _, line := range back {
			s.do(line)
		}
		b.StartTimer()
	}
	b.ReportMetric(write.Seconds()*1e3, "SET-wait-ms")
	b.ReportMetric(ping.Seconds()*1e3, "PING-wait-ms")
	b.ReportMetric(float64(before)/1e6, "before-MB")
	b.ReportMetric(float64(peak)/1e6, "peak-MB")
}
