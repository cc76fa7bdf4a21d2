package daemon

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"
	_ "time/tzdata" // the container image has no time zone files

	"github.com/kevydb/kevy/internal/config"
)

// InitProcess prepares the process for the server and for the tools. linked is the version that the
// linker has set. REQUIRES: no other goroutine runs yet.
func InitProcess(linked string) {
	version = linked
	abortOnCrash()
	useEmbeddedZone()
}

// abortOnCrash makes a panic or a fatal error of the runtime end the process with SIGABRT. By
// default Go exits with 2, which here means a wrong setting, and the systemd unit does not restart
// the server after that.
func abortOnCrash() { debug.SetTraceback("crash") }

// surviveHangup keeps the process running when its terminal closes (SIGHUP) or the reader of its
// log exits (SIGPIPE), as Redis does. It catches the signals and drops them: signal.Ignore would be
// inherited by child processes.
func surviveHangup() { signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGPIPE) }

// useEmbeddedZone sets the local time zone from the zones in the binary, if the machine has no file
// for TZ. Go looks for the local zone only once, and an imported package asks for it before the
// embedded zones are registered. REQUIRES: no other goroutine runs yet.
func useEmbeddedZone() {
	if time.Local.String() != "UTC" {
		return
	}
	if zone, err := time.LoadLocation(strings.TrimPrefix(os.Getenv("TZ"), ":")); err == nil {
		time.Local = zone
	}
}

// CheckTimeZone returns an error if TZ names no time zone that Go knows. Go then uses UTC without a
// message, and a restore to "10:42" would be hours off.
func CheckTimeZone() error {
	zone := strings.TrimPrefix(os.Getenv("TZ"), ":")
	if time.Local.String() != "UTC" || slices.Contains([]string{"", "UTC", "UTC0", "GMT0"}, zone) {
		return nil
	}
	return fmt.Errorf("TZ=%q is an unknown time zone, so times are in UTC: use a name such as Europe/Berlin", zone)
}

// announceAsRedis writes Redis's "Ready to accept connections" for each kind of listener. Test
// harnesses that start redis-server wait for this line. They look where Redis writes it: in the log
// file if there is one, or else on standard output.
func announceAsRedis(cfg *config.Config, logger *slog.Logger, stdout io.Writer) {
	for _, listener := range []struct {
		kind string
		open bool
	}{{"tcp", cfg.Port != 0}, {"unix", cfg.UnixSocket != ""}, {"tls", cfg.TLSPort != 0}} {
		line := "Ready to accept connections " + listener.kind
		switch {
		case !listener.open:
		case cfg.LogFile != "":
			logger.Info(line)
		default:
			fmt.Fprintf(stdout, "%d:M %s * %s\n", os.Getpid(), time.Now().Format("02 Jan 2006 15:04:05.000"), line)
		}
	}
}
