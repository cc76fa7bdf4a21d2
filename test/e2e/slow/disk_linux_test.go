package slow

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/slowdisk"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

var fileSystems = []string{"ext4", "xfs"}

// Each write sets keys of several shards to its number. A power failure must leave them equal, and
// under always it must keep the last acknowledged one.
func TestPowerFailures(t *testing.T) {
	tier.Full(t)
	for _, fs := range fileSystems {
		t.Run(fs, func(t *testing.T) {
			t.Parallel()
			disk, rng := slowdisk.New(t, fs), rand.New(rand.NewPCG(*seed, 0))
			disk.UseCache()
			var promised int64
			for round := range 16 {
				policy := []string{"always", "everysec", "no"}[round%3]
				s := proc.StartIn(t, filepath.Join(disk.Path, "data"), "--appendfsync", policy, "--shards", "4",
					"--log-segment-size", "1mb")
				got := dial(t, s.Addr).Do("MGET", "a", "b", "c", "d", "e")
				n, _ := strconv.ParseInt(got.Elems[0].Text(), 10, 64)
				for i := range got.Elems {
					if n < promised || got.Elems[i].Text() != got.Elems[0].Text() {
						t.Fatalf("round %d has %v, and %d was durable", round, got, promised)
					}
				}
				acknowledged := writeUntilPowerFails(t, s, disk, n, rng)
				if promised = n; policy == "always" {
					promised = acknowledged
				}
			}
		})
	}
}

func writeUntilPowerFails(t *testing.T, s *proc.Server, disk *slowdisk.Disk, n int64, rng *rand.Rand) int64 {
	var last atomic.Int64
	var writer sync.WaitGroup
	c, filler := wire.DialT(t, s.Addr), strings.Repeat("x", 10<<10)
	writer.Go(func() {
		for i := n + 1; ; i++ {
			v := strconv.FormatInt(i, 10)
			if _, err := c.Must("MSET", "a", v, "b", v, "c", v, "d", v, "e", v, "filler", filler); err != nil {
				return
			}
			last.Store(i)
		}
	})
	wait.For(t, "a write", func() bool { return last.Load() > 0 })

	disk.Limit(slowdisk.Small)
	time.Sleep(time.Duration(rng.IntN(2500)) * time.Millisecond)
	if rng.IntN(3) == 0 {
		disk.Freeze()
		time.Sleep(1500 * time.Millisecond)
	}
	disk.Limit(slowdisk.Limits{})
	disk.FailPower(func() { s.Kill() })
	writer.Wait()
	return last.Load()
}

// BenchmarkReads reports the longest wait of PING, INFO and the GET of a quiet key: in a stall of
// 20 seconds, and beside 15 MB of writes a second on a volume of 25.
func BenchmarkReads(b *testing.B) {
	for _, fs := range fileSystems {
		for _, policy := range []string{"everysec", "no"} {
			b.Run(fs+"/"+policy+"/stall", func(b *testing.B) { measureReads(b, fs, policy, 1000, (*slowdisk.Disk).Freeze) })
			b.Run(fs+"/"+policy+"/load", func(b *testing.B) { measureReads(b, fs, policy, 75_000, func(*slowdisk.Disk) {}) })
		}
	}
}

// measureReads writes 200 values of a size each second.
func measureReads(b *testing.B, fs, policy string, size int, fault func(*slowdisk.Disk)) {
	const length, pause = 20 * time.Second, 5 * time.Millisecond
	disk := slowdisk.New(b, fs)
	s := proc.StartIn(b, filepath.Join(disk.Path, "data"), "--appendfsync", policy)
	reader, writer := dial(b, s.Addr), wire.DialT(b, s.Addr)
	value := strings.Repeat("x", size)
	reader.Do("SET", "quiet", "1")
	disk.Limit(slowdisk.Small)

	ctx, cancel := context.WithTimeout(b.Context(), length+3*time.Second)
	defer cancel()
	var writes atomic.Int64
	began := time.Now()
	go func() {
		for ctx.Err() == nil {
			if _, err := writer.Must("SET", fmt.Sprint("k", writes.Load()%500), value); err != nil {
				return
			}
			time.Sleep(time.Until(began.Add(time.Duration(writes.Add(1)) * pause)))
		}
	}()
	time.Sleep(2 * time.Second)
	fault(disk)
	defer disk.Thaw()
	defer time.AfterFunc(length, disk.Thaw).Stop()

	longest := map[string]time.Duration{}
	for ; ctx.Err() == nil; time.Sleep(pause) {
		for _, args := range [][]string{{"PING"}, {"INFO"}, {"GET", "quiet"}} {
			sent := time.Now()
			reader.Do(args...)
			longest[args[0]] = max(longest[args[0]], time.Since(sent))
		}
	}
	for name, d := range longest {
		b.ReportMetric(float64(d.Milliseconds()), name+"-ms")
	}
	b.ReportMetric(float64(writes.Load())*float64(size)/1e6/time.Since(began).Seconds(), "written-MB/s")
	disk.Limit(slowdisk.Limits{})
}
