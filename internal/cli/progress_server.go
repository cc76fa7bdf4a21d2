package cli

import (
	"context"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history/undo"
)

// watchServer shows the progress that a command of the server reports, until stop is called. dry
// says that an undo writes nothing.
func (t *tool) watchServer(server client.Endpoint, dry bool, command ...string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	if _, ok := terminal(t.stderr); ok {
		wg.Go(func() { t.followProgress(ctx, server, dry, command) })
	}
	stopDisplay := t.watch()
	return func() {
		cancel()
		wg.Wait()
		stopDisplay()
	}
}

// followProgress copies the server's progress into the meter until ctx ends. The answer does not
// depend on that, so errors only end the display.
func (t *tool) followProgress(ctx context.Context, server client.Endpoint, dry bool, command []string) {
	c, err := server.Connect(ctx)
	if err != nil {
		return
	}
	defer c.Close()
	for ctx.Err() == nil {
		reply, err := c.Do(replyLimit, command...)
		if err != nil {
			return
		}
		if p, _ := respmap.Read[*undo.Progress](reply); p != nil {
			if p.Phase == "writing" && dry {
				p.Phase = "comparing"
			}
			t.meter.Set(p.Phase, uint64(p.Done), uint64(p.Total))
		}
		_ = retry.Sleep(ctx, 200*time.Millisecond) // the loop ends with ctx
	}
}
