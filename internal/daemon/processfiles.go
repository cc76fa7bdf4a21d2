package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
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
	return func() { _ = os.Remove(path) }
}
