package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/history/undo"
)

// explainInterrupt makes Ctrl-C say that the undo goes on, until stop is called. id is "" if the
// server chooses it.
func (u *undoTool) explainInterrupt(id string) (stop func()) {
	signals, done := make(chan os.Signal, 1), make(chan struct{})
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	go func() {
		select {
		case <-done:
		case sig := <-signals:
			signal.Stop(signals) // a second Ctrl-C ends the process at once
			fmt.Fprintf(u.stderr, "\n%s: interrupted. The server continues the undo.\n", u.name)
			if id == "" {
				id = u.runningID()
			}
			if id == "" {
				fmt.Fprintln(u.stderr, "kevy history shows its id.")
			} else {
				fmt.Fprintf(u.stderr, "To take it back:\n  %s\n", u.commandLine("--id", id))
			}
			os.Exit(128 + int(sig.(syscall.Signal))) // what a shell reports for that signal
		}
	}()
	return func() {
		signal.Stop(signals)
		close(done)
	}
}

// runningID returns the ID of the undo that the server is running, or "".
func (u *undoTool) runningID() string {
	c, err := u.server.Connect(context.Background())
	if err != nil {
		return ""
	}
	defer c.Close()
	reply, _ := c.Do(replyLimit, "PAST.PROGRESS") // after an error the ID is unknown
	progress, _ := respmap.Read[undo.Progress](reply)
	return progress.ID
}
