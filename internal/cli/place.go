package cli

import (
	"fmt"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/source"
)

// openPlace opens a place on the command line: a data directory or an archive. Call done
// after the last use of src, to remove what was fetched.
func (t *tool) openPlace(place string) (src history.Source, done func(), err error) {
	return source.Open(t.archiveContext(), place)
}

// isArchive reports whether a place is opened as an archive.
func isArchive(place string) bool { return source.IsURL(source.Resolve(place)) }

// sayWaiting prints why the tool waits for an archive.
func (t *tool) sayWaiting(why string) { fmt.Fprintf(t.stderr, "%s: %s\n", t.name, why) }

// openHistory opens the history of a place. Call done at the end.
func (t *tool) openHistory(place string, need history.Need) (h *history.History, done func(), err error) {
	src, gone, err := t.openPlace(place)
	if err != nil {
		return nil, nil, err
	}
	if h, err = history.OpenFor(src, need, func(*history.History) error { return nil }); err != nil {
		gone()
		return nil, nil, err
	}
	return h, func() {
		h.Close()
		gone()
	}, nil
}

// timeUsage describes times for --help.
const timeUsage = `A time is 10:42 (today), yesterday 10:42, Friday 9am, 2026-03-01 10:42:05, -15m, 2 hours ago, or unix
seconds or milliseconds. docs/reference/configuration.md lists all forms. If a time names no time
zone, that of your shell (TZ) applies.`
