package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

func TestHistoryMentionsEarlierRows(t *testing.T) {
	dir, clock := t.TempDir(), &gate.Clock{MS: time.Now().Add(-10 * time.Hour).UnixMilli()}
	e, _, err := engine.Open(engine.Options{Now: clock.Now, Log: log.Options{Dir: dir, Policy: log.No}})
	if err != nil {
		t.Fatal(err)
	}
	s := gate.Over(t, e, vfs.OS(), clock)
	for _, format := range []string{"SET account:%d 1", "DEL account:%d"} {
		for i := range 500 {
			s.Do(fmt.Sprintf(format, i))
		}
		clock.Advance(time.Hour.Milliseconds())
	}
	s.Close()

	_, out, errs := kevy("history", "--addr", proc.StartIn(t, dir).Addr)
	if _, earlier, _ := strings.Cut(out, "Unusual before these 15 minutes"); !strings.Contains(earlier, "DEL") {
		t.Errorf("the deletions are not mentioned:\n%s%s", out, errs)
	}
}
