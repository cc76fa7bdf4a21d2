package undo

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// TestPlansWatchTheMemory: plans make garbage that no claim hears of, also if nothing is written.
// Here the memory runs out with the first plan, and the undo must notice that before it goes on.
func TestPlansWatchTheMemory(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.author = log.NewAuthor("default", "shop")
	s.fill("SET k%d " + strings.Repeat(sessionText, 2))
	s.author = log.NewAuthor("default", "bad")
	s.fill("SET k%d 1" + sessionText)

	for name, c := range map[string]struct {
		req  Request
		fits error
	}{
		"exact growth": {Request{ByField: true}, errors.New("near maxmemory")},
		"repairable":   {Request{}, nil},
		"dry run":      {Request{ByField: true, DryRun: true}, nil},
	} {
		phase := ""
		read := func() spare.Reading {
			if r := s.running.Load(); !reflect.ValueOf(r.plans).IsZero() {
				phase = r.phase.Load().name
				return spare.Reading{Limit: 1 << 30, Spare: -1 << 30}
			}
			return spare.Reading{Limit: 1 << 30, Spare: 1 << 29}
		}
		host := Host{Memory: spare.New(read), Past: &past.Past{
			Reach: history.Reach{Engine: s.Engine}, Fits: func(int64) error { return c.fits },
			Admit: func(context.Context, bool, *engine.Ticket) error { return nil },
		}}
		c.req.Since, c.req.DB = new(history.Empty()), history.AllDatabases
		c.req.Clients = []string{"bad"}
		_, err := s.Undo(t.Context(), host, c.req, new(engine.Ticket))
		if err == nil || !strings.Contains(err.Error(), "close to its memory limit") || phase != "reading" {
			t.Errorf("%s: %v, in the phase %q", name, err, phase)
		}
	}
}
