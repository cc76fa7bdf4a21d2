package proc

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// Freeze stops a process with SIGSTOP, and waits until all its threads have stopped. The signal
// alone is not enough: a thread may still answer a request that is sent afterwards. Without /proc,
// Freeze does not wait.
func Freeze(pid int) error {
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return err
	}
	for end := time.Now().Add(signalLimit); time.Now().Before(end); time.Sleep(time.Millisecond) {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
		if !slices.ContainsFunc(threads, runs) {
			return nil
		}
	}
	return fmt.Errorf("proc: process %d has not stopped %v after SIGSTOP", pid, signalLimit)
}

// runs reports whether the thread with the given stat file has neither stopped nor ended. The state
// follows the name, which is in parentheses.
func runs(statFile string) bool {
	stat, _ := os.ReadFile(statFile)
	state := bytes.TrimSpace(stat[bytes.LastIndexByte(stat, ')')+1:])
	return len(state) > 0 && !bytes.ContainsAny(state[:1], "TtZX")
}
