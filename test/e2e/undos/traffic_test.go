package undos

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestPreviewOfABusyQueue: a dry run does not hold the 100 MB of jobs that have passed through a
// queue since the accident.
func TestPreviewOfABusyQueue(t *testing.T) {
	tier.Full(t)
	tier.NoRace(t, "it measures memory")
	s, err := proc.StartKevy(t.TempDir(), "--maxmemory", "32mb")
	if err != nil {
		t.Fatal(err)
	}
	defer s.KillAndCheck(t)
	send, push := newSender(t, s), "LPUSH q #"+strings.Repeat("j", 1024)
	send(100, push)
	send(1, "CLIENT SETNAME bad; DEL q; CLIENT SETNAME app")
	send(100_000, push+"; RPOP q")

	before := peakMiB(t, s)
	if plan := send(1, "PAST.UNDO SINCE -1h CLIENT bad ONCONFLICT MERGE DRYRUN"); !plan.IsAggregate() {
		t.Fatalf("the dry run has failed: %s", plan.Str)
	}
	after := peakMiB(t, s)
	t.Logf("peak memory: %.0f MiB before the dry run, %.0f MiB after it", before, after)
	if after > before+50 {
		t.Error("want at most 50 MiB more")
	}
}

// BenchmarkTraffic measures merges of busy keys in a server, each with a tenth of the traffic and
// with all of it. It reports the server's CPU time and peak memory, and the longest wait of a
// client that keeps writing the busy key. Run it with -benchtime 1x.
func BenchmarkTraffic(b *testing.B) {
	job := strings.Repeat("j", 1024)
	for _, c := range []struct {
		name    string
		size    int
		prepare func(good, bad sender, n int)
		live    string
	}{
		{"queue", 100_000, func(good, bad sender, n int) {
			good(100, "LPUSH q #"+job)
			bad(1, "DEL q")
			good(n, "LPUSH q #"+job+"; RPOP q")
		}, "LPUSH q job; RPOP q"},
		{"stream", 200_000, func(good, bad sender, n int) {
			good(n, "XADD s 1-# job #")
			good(1, "XGROUP CREATE s g 0")
			bad(1, "DEL s")
			good(1, "XGROUP CREATE s g $ MKSTREAM")
		}, "XADD s * job new; XREADGROUP GROUP g c STREAMS s >"},
		{"counter", 128_000, func(_, bad sender, n int) { bad(n, "MULTI; SET k# v; INCR n; EXEC") }, "INCR n"},
		{"shared", 128_000, func(_, bad sender, n int) { // the application increments the counter too
			bad(n, "CLIENT SETNAME bad; MULTI; SET k# v; INCR n; EXEC; CLIENT SETNAME app; INCR n")
		}, "INCR n"},
	} {
		for _, n := range []int{c.size / 10, c.size} {
			b.Run(fmt.Sprint(c.name, "/", n), func(b *testing.B) {
				s, err := proc.StartKevy(b.TempDir())
				if err != nil {
					b.Fatal(err)
				}
				defer s.KillAndCheck(b)
				good, bad := newSender(b, s), newSender(b, s)
				bad(1, "CLIENT SETNAME bad")
				c.prepare(good, bad, n)
				measureMerge(b, s, c.live)
			})
		}
	}
}

// sender sends commands that semicolons separate, n times. A # stands for the number of the round.
// It returns the last reply.
type sender func(n int, commands string) wire.Reply

func newSender(b testing.TB, s *proc.Server) sender {
	c, err := s.Dial()
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { c.Close() })
	c.Timeout = time.Hour
	return func(n int, commands string) (last wire.Reply) {
		var batch [][][]byte
		for i := 1; i <= n; i++ {
			for line := range strings.SplitSeq(strings.ReplaceAll(commands, "#", strconv.Itoa(i)), ";") {
				batch = append(batch, bytes.Fields([]byte(line)))
			}
			if i%200 == 0 || i == n {
				replies, err := c.Pipeline(batch)
				if err != nil {
					b.Error(err)
					break
				}
				batch, last = nil, replies[len(replies)-1]
			}
		}
		return last
	}
}

// measureMerge undoes the client "bad", while another one sends the live commands every 10 ms.
func measureMerge(b *testing.B, s *proc.Server, live string) {
	admin, client := newSender(b, s), newSender(b, s)
	cpu := func() float64 {
		info := string(admin(1, "INFO cpu").Str)
		return numberAfter(info, "used_cpu_user:") + numberAfter(info, "used_cpu_sys:")
	}
	var done atomic.Bool
	longest := make(chan time.Duration)
	go func() {
		var most time.Duration
		for ; !done.Load(); time.Sleep(10 * time.Millisecond) {
			began := time.Now()
			client(1, live)
			most = max(most, time.Since(began))
		}
		longest <- most
	}()

	before := cpu()
	b.ResetTimer()
	if reply := admin(1, "PAST.UNDO SINCE -1h CLIENT bad ONCONFLICT MERGE"); !reply.IsAggregate() {
		b.Errorf("the undo has failed: %s", reply.Str)
	}
	b.StopTimer()
	done.Store(true)
	b.ReportMetric(1000*(cpu()-before), "cpu-ms")
	b.ReportMetric(float64((<-longest).Milliseconds()), "wait-ms")
	b.ReportMetric(peakMiB(b, s), "peak-MiB")
}

// peakMiB returns the most resident memory that the server has had.
func peakMiB(t testing.TB, s *proc.Server) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Pid()))
	if err != nil {
		t.Skip("needs /proc:", err)
	}
	return numberAfter(string(status), "VmHWM:") / 1024
}

func numberAfter(text, label string) (n float64) {
	_, rest, _ := strings.Cut(text, label)
	fmt.Sscan(rest, &n)
	return n
}
