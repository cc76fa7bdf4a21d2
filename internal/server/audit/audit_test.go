package audit

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/command"
)

func TestLoggedCommandsExist(t *testing.T) {
	for name := range logged {
		if !slices.ContainsFunc(command.All(), func(c *command.Command) bool { return c.Name == name }) {
			t.Errorf("there is no command %s", name)
		}
	}
}

// A flood from many addresses is counted completely, in few lines.
func TestFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		l := New(slog.New(slog.NewTextHandler(&out, nil)))
		for i := range 10_000 {
			l.FailedLogin("ada", fmt.Sprintf("10.0.%d.%d:5000", i/256, i%256))
		}
		time.Sleep(period)
		synctest.Wait()

		const own = mostSources + burst
		if strings.Count(out.String(), "\n") != own+1 || !strings.Contains(out.String(), fmt.Sprint("more=", 10_000-own)) {
			t.Error(out.String())
		}
	})
}
