package dropin

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// oneKey is an RDB file in which n is 7.
const oneKey = "REDIS0004\x00\x01n\x017\xff"

// volume is a working directory, in which one server after the other runs.
type volume struct {
	wire.Client

	t     *testing.T
	dir   string
	port  int
	cmd   *exec.Cmd
	log   *proc.Output
	ended chan struct{}
}

func newVolume(t *testing.T) *volume {
	_, port := proc.KevyAndPort(t)
	v := &volume{t: t, dir: t.TempDir(), port: port}
	v.Client = wire.Redial(t, func() (*wire.Conn, error) { return wire.Dial(fmt.Sprint("127.0.0.1:", v.port)) })
	return v
}

func (v *volume) check(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

// try starts a server, and reports whether it has become ready.
func (v *volume) try(program string, flags ...string) (ready bool) {
	cmd := exec.Command(program, append([]string{"--bind", "127.0.0.1", "--port", fmt.Sprint(v.port)}, flags...)...)
	ended := make(chan struct{}, 1)
	v.cmd, v.ended = cmd, ended
	v.log, cmd.Dir = new(proc.Output), v.dir
	cmd.Stdout, cmd.Stderr = v.log, v.log
	v.check(cmd.Start())
	go func() { cmd.Wait(); ended <- struct{}{}; close(ended) }()
	v.t.Cleanup(func() { cmd.Process.Kill(); <-ended })
	wait.For(v.t, "the start", func() bool {
		ready = strings.Contains(v.log.String(), "Ready to accept")
		return ready || len(ended) > 0
	})
	return ready
}

func (v *volume) start(program string, flags ...string) {
	v.t.Helper()
	if !v.try(program, flags...) {
		v.t.Fatal(v.log)
	}
}

func (v *volume) stop(how syscall.Signal) {
	v.check(v.cmd.Process.Signal(how))
	<-v.ended
}

func (v *volume) want(line, text string) {
	v.t.Helper()
	if got := v.Lines(line); got != text {
		v.t.Fatalf("%s gives %q, want %q\n%s", line, got, text, v.log)
	}
}

func (v *volume) wantLog(part string) {
	v.t.Helper()
	if !strings.Contains(v.log.String(), part) {
		v.t.Fatalf("%q is missing in:\n%s", part, v.log)
	}
}

// dump returns the content of dump.rdb, or "".
func (v *volume) dump() string {
	b, _ := os.ReadFile(filepath.Join(v.dir, "dump.rdb"))
	return string(b)
}

func (v *volume) putDump(content string) {
	v.check(os.WriteFile(filepath.Join(v.dir, "dump.rdb"), []byte(content), 0o600))
}

func TestDumpInTheWorkingDirectory(t *testing.T) {
	v, kevy := newVolume(t), kevyAs(t, "redis-server")
	v.putDump(oneKey)
	v.start(kevy)
	v.want("INCR n", "8")
	v.stop(syscall.SIGKILL)
	v.check(os.Remove(filepath.Join(v.dir, "dump.rdb")))
	v.start(kevy)
	v.want("GET n", "8")

	// A store in ./kevy-data stays in use.
	v = newVolume(t)
	v.start(kevy)
	v.Lines("SET n 1")
	v.stop(syscall.SIGKILL)
	v.putDump(oneKey)
	v.start(kevy)
	v.want("GET n", "1")
	v.wantLog("--dir . uses")
}

func TestValkeyReadsTheDump(t *testing.T) {
	valkey, v := proc.NeedPeer(t, "valkey91"), newVolume(t)
	v.start(kevyAs(t, "valkey-server"), "--dir", ".", "--dbfilename", "dump.rdb")
	v.Lines("HSET h f v", "HEXPIRE h 1000 FIELDS 1 f", "SAVE")
	v.stop(syscall.SIGTERM)
	v.start(valkey)
	v.want("HGET h f", "v")
}
