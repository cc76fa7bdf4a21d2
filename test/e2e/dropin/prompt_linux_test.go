package dropin

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// openTerminal returns the user's and the program's end of a new pseudo-terminal.
func openTerminal(t *testing.T) (user, program *os.File) {
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skip(err)
	}
	n, err := unix.IoctlGetInt(int(user.Fd()), unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0)); err == nil {
		program, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { program.Close(); user.Close() })
	return user, program
}

func TestArrowKeysAtThePrompt(t *testing.T) {
	const left, up = "\x1b[D", "\x1b[A"
	s := proc.ForTest(t)
	user, program := openTerminal(t)
	var screen proc.Output
	go io.Copy(&screen, user)
	cmd := exec.CommandContext(t.Context(), kevyAs(t, "redis-cli"), "-p", fmt.Sprint(s.Port))
	cmd.Stdin, cmd.Stdout = program, program
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	wait.Match(t, "the prompt", "> ", screen.String)
	fmt.Fprint(user, "APPEND k ac"+left+"b\r"+up+"\rquit\r")
	err := cmd.Wait()
	if got := wire.Text(t, wire.DialT(t, s.Addr), "GET", "k"); err != nil || got != "abcabc" {
		t.Errorf("k is %q, %v; the screen has %q", got, err, screen.String())
	}
}
