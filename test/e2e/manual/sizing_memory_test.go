package manual

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/kevydb/kevy/internal/bench"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestSizingOfMemory runs a cache within the memory that docs/guides/operate.md gives, while it
// takes snapshots and compresses its log. Then it kills the cache, and starts it from the
// compressed log.
func TestSizingOfMemory(t *testing.T) {
	tier.Full(t)
	tier.NoRace(t, "the race detector takes memory")
	const maxmemory, keys = 100 << 20, 85_000 // about so many keys fit
	limit := memoryOnPage(t, maxmemory)
	kevy, dir := kevyWithin(t, limit), t.TempDir()
	start := func() *cacheServer {
		return startCache(t, kevy, dir, "--maxmemory", strconv.Itoa(maxmemory), "--maxmemory-policy", "allkeys-lru",
			"--shards", "2", "--log-seal-after", "0", "--auto-aof-rewrite-percentage", "0")
	}

	// Each new key evicts an old one. The log after the last snapshot has whole segments.
	s := start()
	s.write(keys)
	for range 2 {
		wire.Text(t, s.conn, "BGSAVE")
		s.write(keys)
		s.await("rdb_bgsave_in_progress")
	}
	s.write(3 * keys / 2)
	s.await("log_segments_to_seal")
	if sealed := wire.InfoField(t, s.conn, "log_sealed_segments"); sealed == "0" {
		t.Error("no segment was compressed")
	}
	s.checkPeak(limit)

	if err := s.Kill(); err != nil {
		t.Fatal(err)
	}
	start().checkPeak(limit)
}

// TestOneRuleForMemory checks that the warning at the start has the rule of the page.
func TestOneRuleForMemory(t *testing.T) {
	for _, maxmemory := range []int64{199 << 20, 200 << 20, 1600 << 20} {
		if page, code := memoryOnPage(t, maxmemory), config.MemoryFor(maxmemory); page != code {
			t.Errorf("the page gives %d bytes, and the server wants %d", page, code)
		}
	}
}

// TestCacheWithoutHistory: with history-keep-time 0 the log is not compressed, until history is
// turned on.
func TestCacheWithoutHistory(t *testing.T) {
	kevy, _ := proc.KevyAndPort(t)
	s := startCache(t, kevy, t.TempDir(),
		"--history-keep-time", "0", "--shards", "1", "--log-seal-after", "0", "--log-segment-size", "128kb")
	for wire.InfoField(t, s.conn, "log_segments") == "1" {
		s.write(500)
	}
	for _, field := range []string{"log_segments_to_seal", "log_sealed_segments"} {
		if n := wire.InfoField(t, s.conn, field); n != "0" {
			t.Errorf("without history, %s is %s", field, n)
		}
	}

	wire.Text(t, s.conn, "CONFIG", "SET", "history-keep-time", "1h")
	wait.For(t, "a compressed segment", func() bool { return wire.InfoField(t, s.conn, "log_sealed_segments") != "0" })
}

// memoryOnPage returns the bytes that the page's rule gives for a maxmemory.
func memoryOnPage(t *testing.T, maxmemory int64) int64 {
	formula := "([\\d.]+) × `maxmemory` \\+ (\\d+) MB"
	if maxmemory < 200<<20 {
		formula = "below 200 MB,\\s+give it " + formula
	}
	m := regexp.MustCompile(formula).FindStringSubmatch(readPage(t, "docs/guides/operate.md"))
	if m == nil {
		t.Fatal("the page has no rule for memory")
	}
	factor, _ := strconv.ParseFloat(m[1], 64) // a malformed number is 0, and fails the test
	fixed, _ := strconv.ParseInt(m[2], 10, 64)
	return int64(factor*float64(maxmemory)) + fixed<<20
}

// kevyWithin returns a program that runs kevy with a memory limit, in a new control group below
// that of the test. Where the test can't make one, it returns kevy, and only checkPeak judges.
func kevyWithin(t *testing.T, limit int64) string {
	kevy, _ := proc.KevyAndPort(t)
	own, _ := os.ReadFile("/proc/self/cgroup") // without it nothing matches
	for _, version := range []struct{ line, root, file string }{
		{`(?m)^\d+:memory:(.*)$`, "/sys/fs/cgroup/memory", "memory.limit_in_bytes"},
		{`(?m)^0::(.*)$`, "/sys/fs/cgroup", "memory.max"},
	} {
		m := regexp.MustCompile(version.line).FindSubmatch(own)
		if m == nil {
			continue
		}
		parent := filepath.Join(version.root, string(m[1]))
		if _, err := os.Stat(filepath.Join(parent, "cgroup.procs")); err != nil {
			continue
		}
		group, err := os.MkdirTemp(parent, "kevy-test-") //nolint:usetesting // a folder there is a control group
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = os.Remove(group) })
		if os.WriteFile(filepath.Join(group, version.file), []byte(strconv.FormatInt(limit, 10)), 0o600) != nil {
			continue
		}

		program := filepath.Join(t.TempDir(), "kevy")
		script := fmt.Sprintf("#!/bin/sh\necho $$ >'%s/cgroup.procs' && exec '%s' \"$@\"\n", group, kevy)
		if err := os.WriteFile(program, []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		return program
	}
	t.Log("no control group: the limit is measured, but not enforced")
	return kevy
}

// cacheServer is a server that gets new keys with 1 KiB of JSON.
type cacheServer struct {
	*proc.Server
	t    *testing.T
	conn *wire.Conn
	rand *rand.Rand
}

func startCache(t *testing.T, kevy, dir string, flags ...string) *cacheServer {
	s, err := proc.StartBinary(kevy, dir, flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Kill() })
	return &cacheServer{s, t, wire.DialT(t, s.Addr), rand.New(rand.NewPCG(1, 2))}
}

// write sets n new keys, rounded up to whole pipelines.
func (s *cacheServer) write(n int) {
	batch := make([][][]byte, 100)
	for i := range batch {
		batch[i] = wire.Bytes("SET", "", orderJSON(s.rand), "EX", "3600")
	}
	for ; n > 0; n -= len(batch) {
		for _, command := range batch {
			command[1] = fmt.Appendf(nil, "page:%x", s.rand.Uint64())
		}
		replies, err := s.conn.Pipeline(batch)
		if err != nil {
			s.t.Fatal(err, s.Explain())
		}
		for _, r := range replies {
			if r.IsError() {
				s.t.Fatal(r.Err())
			}
		}
	}
}

// await waits until a field of INFO is 0.
func (s *cacheServer) await(field string) {
	wait.For(s.t, field+":0", func() bool { return wire.InfoField(s.t, s.conn, field) == "0" })
}

func (s *cacheServer) checkPeak(limit int64) {
	peak, err := bench.PeakRSS(s.Pid())
	s.t.Logf("%d MB of %d MB", peak>>20, limit>>20)
	if err != nil || peak > limit {
		s.t.Errorf("the process has had %d MB, and the page gives %d MB (%v)", peak>>20, limit>>20, err)
	}
}
