package sweep

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/bench"
)

// Train sends the commands of the small and medium cells, each cell for about the given time. It
// measures nothing: its purpose is a CPU profile for the compiler. start returns the address of a
// new server.
func Train(ctx context.Context, start func() string, each time.Duration) error {
	var s *server
	var last cell
	for _, c := range choose(regexp.MustCompile("")) {
		if c.size > medium || c.clients > 0 || strings.Contains(c.row, "{spare}") {
			continue
		}

		// The data of a group may change settings.
		if c.group != last.group {
			addr := start()
			client, err := bench.Connect(addr)
			if err != nil {
				return err
			}
			defer client.Close()
			s = &server{kevy: true, client: client, target: &bench.Target{Addr: addr}}
		}
		if c.size != last.size {
			s.filled = ""
		}
		last = c
		if err := train(ctx, c, s, each); err != nil {
			return fmt.Errorf("%s: %w", c, err)
		}
	}
	return nil
}

// train repeats one cell until a run has taken about the given time.
func train(ctx context.Context, c cell, s *server, each time.Duration) error {
	t, err := new(runner).prepare(ctx, c, s, c.fillScript())
	for enough := t == nil; !enough && err == nil; {
		began := time.Now()
		_, err = t.run(ctx, 1)
		enough = t.adjust(time.Since(began), each)
	}
	return err
}
