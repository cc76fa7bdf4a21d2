package dropin

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// shell runs a command line in the volume.
func (v *volume) shell(line string) {
	v.t.Helper()
	cmd := exec.Command("sh", "-ec", line)
	cmd.Dir = v.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		v.t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// TestWeeksRoutine begins and ends on Redis. In between it restores each kind of backup.
func TestWeeksRoutine(t *testing.T) {
	onKevyAndRedis(t, func(v *volume, program string) {
		redis, cli := proc.NeedPeer(v.t, "redis88"), kevyAs(v.t, "redis-cli")
		flags := append(inImage, "--repl-diskless-sync-delay", "0")
		v.start(redis)
		v.Lines("HSET user name Ada")
		v.stop(syscall.SIGTERM)
		v.start(program, flags...)

		days := []struct{ backUp, restore string }{
			{"cp dump.rdb ../backup", "cp ../backup dump.rdb"},
			{fmt.Sprint(cli, " -p ", v.port, " --rdb ../backup"), "cp ../backup dump.rdb"},
			{"tar -cf ../backup . || [ $? = 1 ]", "rm -r ./*; tar -xf ../backup"}, // 1: a file has changed
			{"tar -cf ../backup . || [ $? = 1 ]", "tar -xf ../backup"},
			{"tar -cf ../backup . || [ $? = 1 ]", "tar -xf ../backup"},
		}
		for i, day := range days {
			v.t.Log(day.restore)
			v.Lines("RPUSH days x", "SAVE")
			v.shell(day.backUp)
			wait.Match(v.t, "the end of the copy", "bgsave_in_progress:0", func() string { return v.Lines("INFO") })
			v.Lines([]string{"FLUSHALL", "DEL days"}[i%2], "HSET user name spoiled", "SET junk 1", "SAVE", "SET more 1")
			v.stop(syscall.SIGTERM)
			v.shell(day.restore)
			v.start(program, flags...)
			v.want("HGET user name", "Ada")
			v.want("LLEN days", strconv.Itoa(i+1))
			v.want("DBSIZE", "2")
		}

		for i, next := range []string{redis, program, redis} {
			v.Lines("RPUSH days x")
			v.stop(syscall.SIGTERM)
			v.start(next, flags...)
			v.want("LLEN days", strconv.Itoa(len(days)+i+1))
		}
	})
}

func TestRestoreCanBeTakenBack(t *testing.T) {
	v, kevy := newVolume(t), kevyAs(t, "redis-server")
	v.start(kevy, inImage...)
	v.Lines("SET n newer")
	v.stop(syscall.SIGTERM)
	v.putDump(oneKey[:12])
	if v.try(kevy, inImage...) {
		t.Fatal("half a dump is loaded")
	}
	v.wantLog("To keep kevy's data")

	v.putDump(oneKey)
	v.start(kevy, inImage...)
	v.want("GET n", "7")
	v.Lines(regexp.MustCompile(`PAST.RESTORE [^"]*`).FindString(v.log.String()))
	v.stop(syscall.SIGKILL)
	v.start(kevy, inImage...)
	v.want("GET n", "newer")
}

// In each case the dump is older than the store, and nobody has asked for it.
func TestWhatIsNoRestore(t *testing.T) {
	tier.Long(t)
	v, kevy := newVolume(t), kevyAs(t, "redis-server")
	v.putDump(oneKey)
	v.start(kevy, inImage...)
	for _, c := range []struct{ before, line string }{
		{"PING", "cp -r . ../copy; rm -r ./*; mv ../copy/* ."},
		{"SAVE", "touch dump.rdb"},
		{"SAVE", "rm RDBFILE"},
		{"CONFIG SET dbfilename other.rdb\nSAVE", "true"},
	} {
		n := v.Lines(append(strings.Split(c.before, "\n"), "INCR n")...)
		v.stop(syscall.SIGKILL)
		v.shell(c.line)
		v.start(kevy, inImage...)
		v.want("GET n", n)
	}

	// A released version saves, and knows nothing of restores.
	released := filepath.Join(t.TempDir(), "redis-server")
	v.check(os.Symlink(proc.Release{Commit: "2bc5348"}.Build(t), released))
	v = newVolume(t)
	for i, program := range []string{released, kevy, released, kevy} {
		v.start(program, inImage...)
		v.Lines("SAVE")
		v.want("INCR n", strconv.Itoa(i+1))
		v.stop(syscall.SIGKILL)
	}
}

// The flush begins a segment, which the tar does not overwrite.
func TestTarOverNewerSegments(t *testing.T) {
	tier.Long(t)
	v, kevy := newVolume(t), kevyAs(t, "redis-server")
	v.start(kevy, inImage...)
	v.Lines("SET k good")
	v.stop(syscall.SIGTERM)
	v.shell("tar -cf ../backup .")
	v.start(kevy, inImage...)
	v.Lines("FLUSHALL", "SET k spoiled", "SAVE")
	v.stop(syscall.SIGTERM)

	v.shell("tar -xf ../backup")
	v.try(kevy, inImage...)
	v.wantLog("move all its files away, and unpack the backup again")
	v.shell("mkdir ../away; mv ./* ../away; tar -xf ../backup")
	v.start(kevy, inImage...)
	v.want("GET k", "good")
}
