package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"sync"
	"syscall"

	"github.com/kevydb/kevy/internal/config"
)

// backgroundMark is the environment variable of a server that its parent has started in the
// background.
const backgroundMark = "_KEVY_IN_BACKGROUND"

// defaultPIDFile is where a server in the background writes its process ID if pidfile is empty, as
// Redis does.
const defaultPIDFile = "/var/run/redis.pid"

// exitSettings is the exit code with which the program reports ErrSettings.
const exitSettings = 2

// startInBackground does what daemonize yes asks for. Its errors are those of Serve.
func startInBackground(args []string, cfg *config.Config, stderr io.Writer) error {
	err := startChild(args, cfg.Input)
	exit, exited := errors.AsType[*exec.ExitError](err)
	if exited && exit.ExitCode() == exitSettings {
		return ErrSettings
	}

	// A child with an exit code has said why it failed. One that a signal has ended could not.
	if err != nil && (!exited || exit.ExitCode() < 0) {
		fmt.Fprintln(stderr, "kevy: the server in the background:", err)
	}
	return err
}

// startChild starts this program again in a session of its own, and waits until that process serves
// clients or has failed. input is the child's standard input, or nil.
func startChild(args []string, input []byte) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	ready, told, err := os.Pipe()
	if err != nil {
		return err
	}
	child := &exec.Cmd{
		Path: program, Args: append([]string{os.Args[0]}, args...), Env: append(os.Environ(), backgroundMark+"=1"),
		ExtraFiles: []*os.File{os.Stderr, told}, SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	if input != nil {
		child.Stdin = bytes.NewReader(input)
	}
	if err := errors.Join(child.Start(), told.Close()); err != nil {
		return err
	}

	// The child writes one byte when it is ready. If it ends first, the pipe closes.
	if n, _ := ready.Read(make([]byte, 1)); n == 1 {
		return nil
	}
	if err := child.Wait(); err != nil {
		return err
	}
	return errors.New("it has stopped")
}

// InBackground reports whether a parent has started this process for daemonize yes. The command
// line is then that of Serve.
func InBackground() bool { return os.Getenv(backgroundMark) != "" }

// background is the output of a server in the background. What the server writes before it serves
// clients goes to the standard error of its parent. Later output goes nowhere, as in Redis.
type background struct {
	mu       sync.Mutex
	messages *os.File // nil: the server is ready
	told     *os.File // where the parent waits
}

// asBackground returns the output if this process was started by startInBackground, or else nil.
func asBackground() *background {
	if !InBackground() {
		return nil
	}
	_ = os.Unsetenv(backgroundMark)
	b := &background{messages: os.NewFile(3, "messages"), told: os.NewFile(4, "told")}
	_ = debug.SetCrashOutput(b.messages, debug.CrashOptions{}) // without it, the parent does not show a panic
	return b
}

// Write implements io.Writer.
func (b *background) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.messages == nil {
		return len(p), nil
	}
	return b.messages.Write(p)
}

// ready tells the parent that the server serves clients, and leaves the parent's terminal alone
// from then on.
func (b *background) ready() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	err := errors.Join(debug.SetCrashOutput(nil, debug.CrashOptions{}), b.messages.Close())
	b.messages = nil
	_, told := b.told.Write([]byte{1})
	return errors.Join(err, told, b.told.Close())
}
