package proc

import (
	"bufio"
	"bytes"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"
)

// StartIn starts a kevy in dir that ends with the test at the latest.
func StartIn(t testing.TB, dir string, flags ...string) *Server {
	t.Helper()
	s, err := StartKevy(dir, flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.KillAndCheck(t) })
	return s
}

// KevyAndPort returns the path of a kevy binary, and a free port for it.
func KevyAndPort(t testing.TB) (kevy string, port int) {
	t.Helper()
	kevy, err := Kevy()
	if err != nil {
		t.Fatal(err)
	}
	if port, err = FreePort(); err != nil {
		t.Fatal(err)
	}
	return kevy, port
}

// StartAndAwait starts cmd with the pipe that connect gets, and reads until a line contains text.
// It returns the reading end.
func StartAndAwait(t testing.TB, cmd *exec.Cmd, connect func(*os.File), text string) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	connect(w)
	if err := errors.Join(cmd.Start(), w.Close(), r.SetReadDeadline(time.Now().Add(20*time.Second))); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		if strings.Contains(lines.Text(), text) {
			return r
		}
	}
	t.Fatalf("no line with %q: %v", text, lines.Err())
	return nil
}

// Output collects the output of several goroutines.
type Output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *Output) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *Output) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// Run runs the kevy binary to its end, and returns its exit code and what it has printed.
func Run(t testing.TB, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	binary, err := Kevy()
	if err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	cmd := exec.Command(binary, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); cmd.ProcessState == nil { // it did not start
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}
