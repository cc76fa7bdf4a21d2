package relaytest

import (
	"bytes"
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

// patience bounds each wait for something that has to happen.
const patience = 2 * time.Minute

// Exit codes of a relay.
const (
	exitGap    = 3 // changes are missing
	exitFenced = 4 // a newer relay has taken the name
)

// process is a running kevy feed relay.
type process struct {
	cmd     *exec.Cmd
	logFile string
	done    chan struct{} // closed when the process has ended
}

// startRelay starts kevy feed relay. The process ends with the test.
func startRelay(t testing.TB, flags ...string) *process {
	t.Helper()
	return startRelayOf(t, "", flags...)
}

// startRelayOf is startRelay for another program, unless binary is empty.
func startRelayOf(t testing.TB, binary string, flags ...string) *process {
	t.Helper()
	own, err := proc.Kevy()
	must(t, err)
	p := &process{
		cmd:     exec.Command(cmp.Or(binary, own), append([]string{"feed", "relay"}, flags...)...),
		logFile: filepath.Join(t.TempDir(), "relay.log"), done: make(chan struct{}),
	}
	log, err := os.Create(p.logFile)
	must(t, err)
	defer log.Close()
	p.cmd.Stderr = log
	p.cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "KEVY_") })
	must(t, p.cmd.Start())
	go func() { _ = p.cmd.Wait(); close(p.done) }()
	t.Cleanup(p.kill)
	return p
}

// signal sends a signal. Callers learn from exited that the process has ended before.
func (p *process) signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

func (p *process) kill() {
	p.signal(syscall.SIGKILL)
	<-p.done
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// exitCode returns the exit code. REQUIRES: the process has exited.
func (p *process) exitCode() int { return p.cmd.ProcessState.ExitCode() }

func (p *process) log() []byte {
	log, _ := os.ReadFile(p.logFile) // the test has created the file
	return log
}

// hasCommitted reports whether the relay has made its first commit.
func (p *process) hasCommitted() bool { return bytes.Contains(p.log(), []byte("the relay is running")) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
