package proc

import (
	"os/exec"
	"strconv"
	"testing"
)

// Follow runs kevy follow on dir until the test ends. It does not wait for the copy. If kevy does
// not start, the error has what it has printed.
func Follow(t testing.TB, url, dir string, flags ...string) (*Server, error) {
	t.Helper()
	bin, err := Kevy()
	if err != nil {
		return nil, err
	}
	s, err := startOnFreePort(dir, func(port int) *exec.Cmd {
		return exec.Command(bin, append([]string{"follow", url, "--port", strconv.Itoa(port), "--dir", dir}, flags...)...)
	})
	if err == nil {
		t.Cleanup(func() { s.KillAndCheck(t) })
	}
	return s, err
}

// Again starts a server that has ended once more, with the same port and command line, until the
// test ends.
func (s *Server) Again(t testing.TB) *Server {
	t.Helper()
	next, err := start(Loopback, s.Dir, s.Port, exec.Command(s.cmd.Path, s.cmd.Args[1:]...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { next.KillAndCheck(t) })
	return next
}
