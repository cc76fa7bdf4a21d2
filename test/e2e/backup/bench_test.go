package backup

import (
	"os/exec"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/bench/bill"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/s3"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// BenchmarkKey backs up and restores sessions without a key and with one, in turns. It reports the
// CPU time without the key, and the factor by which the key raises it.
func BenchmarkKey(b *testing.B) {
	for _, store := range []string{"s3", "folder"} {
		b.Run(store, func(b *testing.B) {
			var upload, restore [2]time.Duration
			for b.Loop() {
				for i, flags := range [][]string{nil, {keyFlag, newKey(b)}} {
					url := "file://" + b.TempDir()
					if store == "s3" {
						url = s3.Start(b).URL("kevy")
					}
					upload[i] += uploadCPU(b, url, flags)
					restore[i] += restoreCPU(b, url, flags)
				}
			}
			for name, cpu := range map[string][2]time.Duration{"upload": upload, "restore": restore} {
				b.ReportMetric(cpu[0].Seconds()/float64(b.N), name+"-s")
				b.ReportMetric(cpu[1].Seconds()/cpu[0].Seconds(), name+"-factor")
			}
		})
	}
}

// uploadCPU returns the CPU time in which an idle server archives a snapshot and its log. The log
// is compressed first, so that this work does not hide that of the upload.
func uploadCPU(b *testing.B, url string, flags []string) time.Duration {
	s := start(b, newDir(b), "", append(flags, "--save", "", "--log-seal-after", "1s", "--log-segment-size", "8mb")...)
	keys := uint64(tier.BenchmarkSize(100_000))
	write := func() {
		_, err := bench.Load(b.Context(), &bench.Target{Addr: s.Addr}, bench.LoadOptions{
			Generate: bill.SetSession, Keys: keys, Count: keys, Clients: 1, Pipeline: 100,
		})
		must(b, err)
	}
	write()
	s.Save()
	write()
	s.await("log_segments_to_seal", "0")

	before, err := bench.CPU(s.Pid())
	must(b, err)
	s.Do("CONFIG", "SET", "archive-url", url)
	s.await("archive_snapshot_sets", "1")
	s.archived()
	after, err := bench.CPU(s.Pid())
	must(b, err)
	must(b, s.Stop())
	return after - before
}

func restoreCPU(b *testing.B, url string, flags []string) time.Duration {
	kevy, err := proc.Kevy()
	must(b, err)
	args := append([]string{"restore", "--from", url, "--to", newDir(b)}, flags...)
	cmd := exec.CommandContext(b.Context(), kevy, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}
