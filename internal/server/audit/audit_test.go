package audit

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kevydb/kevy/internal/command"
)

// TestOwnCommandsAreAudited covers kevy's own commands that write or administer.
func TestOwnCommandsAreAudited(t *testing.T) {
	for _, c := range command.All() {
		changes := c.Flags&(command.Admin|command.Write) != 0 && c.Job != command.Copies && c.Name != "cluster.status"
		if strings.Contains(c.Name, ".") && changes && c.Audit == command.NotAudited {
			t.Errorf("the row of %s has no Audit", c.Name)
		}
	}
}

// A flood from many addresses is counted completely, in few lines.
func TestFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		l := New(slog.New(slog.NewTextHandler(&out, nil)))
		for i := range 10_000 {
			l.FailedLogin("ada", true, fmt.Sprintf("10.0.%d.%d:5000", i/256, i%256))
		}
		synctest.Sleep(period)

		const own = mostSources + burst
		if strings.Count(out.String(), "\n") != own+1 || !strings.Contains(out.String(), fmt.Sprint("more=", 10_000-own)) {
			t.Error(out.String())
		}
	})
}

// The line of an undo says how and over which time it has worked, and shows no key or value.
func TestArgumentsOfPastCommands(t *testing.T) {
	for line, want := range map[string]string{
		"command FLUSHALL since 2026-03-01T10:41:52.306Z until -5m ONCONFLICT merge BYFIELD": "command ? " +
			"since 2026-03-01T10:41:52.306Z until -5m ONCONFLICT merge BYFIELD",
		"SINCE 7:120,7:98 UNTIL latest ONCONFLICT OVERWRITE":  "SINCE 7:120,7:98 UNTIL latest ONCONFLICT OVERWRITE",
		"SINCE before:secret UNTIL since:10:42,before:secret": "SINCE ? UNTIL ?",
		"SINCE 10:42 KEY 10:43 PREFIX merge":                  "SINCE 10:42 KEY ? PREFIX ?",
		"ID 1772361712306 WRITETO 5f3a WRITEPASSWORD partial": "ID ? WRITETO ? WRITEPASSWORD ?",
		"10:42 KEY 10:43 MISSING":                             "10:42 KEY ? MISSING",
		"BEFORE -1h DRYRUN":                                   "BEFORE -1h DRYRUN",
	} {
		got := describe(bytes.Fields([]byte(line)), shows[command.AuditKeywords])
		if got != strings.ReplaceAll(want, "?", redacted) {
			t.Errorf("%s is logged as %s", line, got)
		}
	}
}
