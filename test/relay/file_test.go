package relaytest

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/relay/sink/jsonl/jsonltest"
	"github.com/kevydb/kevy/internal/relay/sink/sinktest"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

func TestFaults(t *testing.T) { Faults(t, jsonltest.System) }

func TestKill(t *testing.T) {
	for _, mode := range []Mode{
		{Emit: sink.Changes},
		{Emit: sink.Changes, Copy: true},
		{Emit: sink.Keys},
		{Emit: sink.Documents},
		{Emit: sink.Outbox},
	} {
		t.Run(mode.String(), func(t *testing.T) {
			t.Parallel()
			Kill(t, jsonltest.System, mode)
		})
	}
}

// appendLines is the plain program for a file: one write and one fsync for each batch.
func appendLines(b *testing.B, to *sinktest.Destination) func([]sink.Event) {
	u, err := url.Parse(to.URL)
	must(b, err)
	f, err := os.OpenFile(u.Path, os.O_WRONLY|os.O_APPEND, 0)
	must(b, err)
	b.Cleanup(func() { _ = f.Close() })
	var buf []byte
	return func(events []sink.Event) {
		buf = buf[:0]
		for i := range events {
			buf = append(append(buf, events[i].JSON...), '\n')
		}
		_, err := f.Write(buf)
		must(b, err)
		must(b, f.Sync())
	}
}

func BenchmarkRate(b *testing.B) {
	for _, emit := range []sink.Emit{sink.Changes, sink.Documents} {
		b.Run(string(emit), func(b *testing.B) { Compare(b, jsonltest.System, emit, appendLines) })
	}
}

func BenchmarkLatency(b *testing.B) {
	for _, emit := range []sink.Emit{sink.Changes, sink.Documents} {
		b.Run(string(emit), func(b *testing.B) { Latency(b, jsonltest.System, emit) })
	}
}

// BenchmarkMemory reports the peak resident memory of a relay that copies all keys to a file, while
// 500,000 of them are written again. It needs Linux.
func BenchmarkMemory(b *testing.B) {
	for _, millions := range []int{1, 10} {
		b.Run(fmt.Sprint(millions, "M"), func(b *testing.B) {
			server := proc.ForTest(b, "--feed-retention", "log")
			fill(b, server, sink.Changes, 0, millions*1_000_000)
			peaks := map[sink.Emit]float64{}
			for b.Loop() {
				for _, emit := range []sink.Emit{sink.Changes, sink.Documents} {
					peaks[emit] = max(peaks[emit], peakOfCopy(b, server, emit))
				}
			}
			b.ReportMetric(0, "ns/op")
			for emit, megabytes := range peaks {
				b.ReportMetric(megabytes, string(emit)+"-MB")
			}
		})
	}
}

func peakOfCopy(b *testing.B, server *proc.Server, emit sink.Emit) (megabytes float64) {
	path := b.TempDir() + "/events.jsonl"
	defer os.Remove(path)
	p := startRelay(b, "--from", "redis://"+server.Addr, "--to", jsonltest.At(path).URL, "--emit", string(emit), "--copy")
	defer p.kill()
	wait.Within(patience, p.hasCommitted)
	fill(b, server, sink.Changes, 0, 500_000)
	copied := func() bool { return p.exited() || bytes.Contains(p.log(), []byte("the keys are copied")) }
	if !wait.Within(20*patience, copied) || p.exited() {
		b.Fatalf("the copy has not ended:\n%s", p.log())
	}

	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	must(b, err)
	kilobytes, err := strconv.ParseFloat(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	must(b, err)
	return kilobytes * 1024 / 1e6
}
