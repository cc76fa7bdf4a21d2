package daemon

import (
	"log/slog"
	"net"
	"os"
)

// notify tells systemd the state of the server, for units with Type=notify. systemd names its
// socket in the environment; without it notify does nothing.
func notify(logger *slog.Logger, state string) {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return
	}
	conn, err := net.Dial("unixgram", path) // a leading @ means an abstract name
	if err == nil {
		_, err = conn.Write([]byte(state + "\n"))
		_ = conn.Close()
	}
	if err != nil {
		logger.Warn("can't tell systemd the state of the server", "state", state, "error", err)
	}
}
