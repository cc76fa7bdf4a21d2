package dropin

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

func TestCacheWithoutADisk(t *testing.T) {
	onKevyAndRedis(t, func(v *volume, program string) {
		v.dir = "/proc/sys" // not even root can write there
		v.start(program, append(inImage, "--save", "", "--appendonly", "no")...)
		v.want("INCR n", "1")
		v.stop(syscall.SIGTERM)

		tmpfs, err := os.MkdirTemp("/dev/shm", "kevy-") //nolint:usetesting // it must be a tmpfs
		if err != nil {
			v.t.Skip(err)
		}
		defer os.RemoveAll(tmpfs)
		v.dir = tmpfs
		v.putDump(oneKey)
		v.start(program, append(inImage, "--save", "", "--appendonly", "no")...)
		v.want("INCR n", "8")
		v.stop(syscall.SIGTERM)
		if files, _ := os.ReadDir(tmpfs); len(files) != 1 || v.dump() != oneKey || !v.cmd.ProcessState.Success() {
			v.t.Errorf("the tmpfs has %v\n%s", files, v.log)
		}
	})
}

func TestInMemory(t *testing.T) {
	tier.Long(t)
	v, kevy := newVolume(t), kevyAs(t, "redis-server")
	v.try(kevy, "--in-memory", "yes", "--appendonly", "yes")
	v.wantLog("appendonly yes needs a data directory")

	// 200 MB of changes leave little history, but enough for an undo.
	v.start(kevy, "--in-memory", "yes", "--shards", "2")
	runClient(t, kevyAs(t, "redis-cli"), v.port, "-r 2000 -x SET big", strings.Repeat("x", 100_000))
	v.Lines("SET k good", "FLUSHALL", "PAST.UNDO COMMAND FLUSHALL")
	v.want("GET k", "good")
	if got := client.ParseInfo(v.Lines("INFO"))["aof_enabled"]; got != "0" {
		t.Errorf("aof_enabled is %q, and nothing is on disk", got)
	}
	v.want("CONFIG SET appendonly no", "OK")
	v.want("CONFIG GET appendonly", "appendonly no")
	if rss, _ := client.ParseInfo(v.Lines("INFO")).Int("used_memory_rss"); !tier.Race && (rss == 0 || rss > 150<<20) {
		t.Errorf("the server takes %d bytes", rss)
	}
	for _, line := range []string{"SAVE", "BGSAVE", "CONFIG SET appendonly yes", "CONFIG SET save '1 1'"} {
		if got := runClient(t, kevyAs(t, "redis-cli"), v.port, line, ""); !strings.Contains(got.stdout, "memory") {
			t.Errorf("%s gives %#v", line, got)
		}
	}

	replica := newVolume(t)
	replica.start(kevy, "--in-memory", "yes", "--replicaof", "127.0.0.1", fmt.Sprint(v.port))
	wait.NoComplaint(t, "the replica", func() string {
		if replica.Lines("GET k") != "good" {
			return replica.log.String()
		}
		return ""
	})
	if files, _ := os.ReadDir(v.dir); len(files) > 0 {
		t.Errorf("the directory has %v", files)
	}
}
