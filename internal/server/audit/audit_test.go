package audit

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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
		time.Sleep(period)
		synctest.Wait()

		const own = mostSources + burst
		if strings.Count(out.String(), "\n") != own+1 || !strings.Contains(out.String(), fmt.Sprint("more=", 10_000-own)) {
			t.Error(out.String())
		}
	})
}
