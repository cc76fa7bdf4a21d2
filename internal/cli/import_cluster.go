package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/migrate/clustercopy"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
)

// serverImport has the flags of an import from running servers into running servers.
type serverImport struct {
	overwrite, compare bool
	copy               *clustercopy.Copy // nil for other imports
}

func (s *serverImport) addFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&s.overwrite, "overwrite", false, "with --from and --addr: also if the target has keys; those that "+
		"the source does not have are deleted")
	fs.BoolVar(&s.compare, "compare", false, "with --from and --addr: copy nothing, but compare all keys, TTLs and "+
		"functions")
}

// check checks the flags. importServers has completed the options.
func (s *serverImport) check(o *fromredis.Options) error {
	switch {
	case o.From == nil || o.Addr == "":
		if s.overwrite || s.compare {
			return errors.New("--overwrite and --compare go with --from and --addr")
		}
		return nil
	case o.Replace:
		return errors.New("--replace goes with a file; a running source takes --overwrite")
	case s.compare && (o.Follow || s.overwrite):
		return errors.New("--compare only reads: it takes neither --follow nor --overwrite")
	}
	s.copy = &clustercopy.Copy{
		Source: clustercopy.Side{Addr: o.From.Addr, Connect: o.From.ConnectTo},
		Target: clustercopy.Side{Addr: o.Addr, Connect: o.ConnectTo},
		Chosen: o.Chosen, DB: o.DB, LeaveOut: o.LeaveOut,
		Overwrite: s.overwrite, Follow: o.Follow,
	}
	return nil
}

// run runs the import or the comparison.
func (s *serverImport) run(ctx context.Context, t *tool) int {
	if s.compare {
		return t.compareServers(ctx, &s.copy.Options)
	}

	// The lines continue during the last round, which begins when ctx ends.
	ended := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { t.sayCopyProgress(s.copy, ended) })
	r, err := s.copy.Run(ctx)
	close(ended)
	wg.Wait()
	if err != nil {
		return t.fail(errors.New(harmless(err.Error())))
	}
	return t.print(r, func() []byte { return describeCopy(r) })
}

// sayCopyProgress prints how far a copy is, until ended is closed. A line that begins with another
// word than the last one is printed within a second, because writers wait for "in sync".
func (t *tool) sayCopyProgress(c *clustercopy.Copy, ended <-chan struct{}) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var lastWord string
	var lastTime time.Time
	for {
		select {
		case now := <-tick.C:
			line := harmless(copyProgress(c.Status(), now))
			if word, _, _ := strings.Cut(line, " "); word != lastWord || now.Sub(lastTime) >= lagEvery {
				fmt.Fprintln(t.stderr, line)
				lastWord, lastTime = word, now
			}
		case <-ended:
			return
		}
	}
}

// copyProgress returns the line that says how far a copy is.
func copyProgress(s clustercopy.Status, now time.Time) string {
	const quietEnough = time.Second
	copied := counted(int64(s.Copied), "key") + " copied"
	switch {
	case s.Problem != nil:
		return fmt.Sprintf("not in sync, trying again: %v", s.Problem)
	case s.Complete.IsZero():
		return "copying: " + copied
	case s.Sweeping > 0:
		return fmt.Sprintf("copying %s again: %s", counted(int64(s.Sweeping), "slot"), copied)
	case !s.Quiet.IsZero() && s.Complete.Sub(s.Quiet) >= quietEnough:
		return fmt.Sprintf("in sync: no write at the source for %s; %s", s.Complete.Sub(s.Quiet).Round(time.Second), copied)
	}
	return fmt.Sprintf("behind: %.1fs, %d waiting; %s", now.Sub(s.Complete).Seconds(), s.Waiting, copied)
}

// describeCopy describes the result of a copy for people.
func describeCopy(r *clustercopy.Result) (out []byte) {
	const named = 1000
	for _, what := range r.LeftOut[:min(len(r.LeftOut), named)] {
		out = fmt.Appendf(out, "left out: %s\n", what)
	}
	if n := len(r.LeftOut) - named; n > 0 {
		out = fmt.Appendf(out, "left out: %d more\n", n)
	}
	out = fmt.Appendf(out, "the target has %s, %d function libraries, and every write that the source acknowledged "+
		"before %s\n", counted(int64(r.Keys), "key"), r.Libraries,
		time.UnixMilli(r.CompleteMS).UTC().Format("2006-01-02T15:04:05.000Z"))
	if r.Writing {
		out = append(out, "WARNING: the source still gets writes, and the target does not have them\n"...)
	}
	return out
}

// compareServers runs kevy import --compare.
func (t *tool) compareServers(ctx context.Context, o *clustercopy.Options) int {
	c, err := clustercopy.Compare(ctx, o)
	if err != nil {
		return t.fail(errors.New(harmless(err.Error())))
	}
	code := t.print(c, func() (out []byte) {
		for _, what := range c.Differences {
			out = fmt.Appendf(out, "%s\n", harmless(what))
		}
		keys := counted(int64(c.Keys), "key")
		switch {
		case c.Equal:
			return fmt.Appendf(out, "equal: %s, %d function libraries\n", keys, c.Libraries)
		case c.Different == 0:
			return fmt.Appendf(out, "NOT PROVEN: clients kept changing %d of %s; the others are equal\n", c.Changing, keys)
		}
		return fmt.Appendf(out, "DIFFERENT: %s in %s; clients kept changing %d more\n",
			counted(int64(c.Different), "difference"), keys, c.Changing)
	})
	if code == exitOK && !c.Equal {
		return exitFound
	}
	return code
}
