package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/kevydb/kevy/internal/base/procage"
	"github.com/kevydb/kevy/internal/base/unixsocket"
	"github.com/kevydb/kevy/internal/config"
)

// logFile is the file that the setting logfile names. Like Redis, it is opened for each message. So
// the file can be moved away while the server runs, and a new one begins.
type logFile struct{ path string }

// Write appends p to the file.
func (l *logFile) Write(p []byte) (int, error) {
	f, err := os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return 0, err
	}
	n, err := f.Write(p)
	return n, errors.Join(err, f.Close())
}

// writePID writes the process ID into the file at path, and returns a function that removes it. As
// in Redis, the server also runs if that fails.
func writePID(path string, logger *slog.Logger) (remove func()) {
	if path == "" {
		return func() {}
	}
	if err := os.WriteFile(path, fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
		logger.Warn("no file with the process ID", "pidfile", path, "error", err)
		return func() {}
	}
	return func() {
		// A Redis with the same pidfile may have started since.
		if readPID(path) == os.Getpid() {
			_ = os.Remove(path)
		}
	}
}

// readPID returns the process ID in a file, or 0 if there is none.
func readPID(path string) int {
	text, _ := os.ReadFile(path)
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return max(pid, 0)
}

// pidFileOwner returns the other living process that a pidfile names, or 0.
func pidFileOwner(path string) int {
	file, err := os.Stat(path)
	if err != nil || !file.Mode().IsRegular() {
		return 0
	}
	pid := readPID(path)
	if pid == 0 || pid == os.Getpid() || errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		return 0
	}

	// After a reboot any process may have the number. That process is younger than the file.
	const clockSlack = 2 * time.Second
	if age := procage.Of(pid); age > 0 && age+clockSlack < time.Since(file.ModTime()) {
		return 0
	}
	return pid
}

// leaveFilesInUse removes the pidfile and the unixsocket from the settings if a living process uses
// them. That happens when kevy starts with the redis.conf of a running Redis.
func leaveFilesInUse(cfg *config.Config, logger *slog.Logger) {
	if pid := pidFileOwner(cfg.PIDFile); pid != 0 {
		logger.Warn("kevy writes no pidfile, because a running process has this one: name another with --pidfile",
			"pidfile", cfg.PIDFile, "pid", pid)
		cfg.PIDFile = ""
	}

	// Without a port nobody could reach the server, so the start fails at the socket.
	hasPort := cfg.Port != 0 || cfg.TLSPort != 0
	if hasPort && unixsocket.InUse(cfg.UnixSocket) {
		logger.Warn("kevy opens no Unix socket, because a running process has this one: name another with --unixsocket",
			"unixsocket", cfg.UnixSocket)
		cfg.UnixSocket = ""
	}
}
