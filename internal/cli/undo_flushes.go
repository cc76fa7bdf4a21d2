package cli

import (
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
)

// seriesPause is the longest time between two flushes of one series.
const seriesPause = 15 * time.Minute

// earlierFlushes describes the flushes shortly before the one that --command FLUSHALL has found. A
// test suite flushes before each test, so its last flush has deleted only a fixture.
type earlierFlushes struct {
	Since string `json:"since"` // the --since that selects them too
	Keys  int64  `json:"keys"`  // that such an undo changes
}

// noteEarlierFlushes adds the earlier flushes to a plan, if the request means the newest flush.
// They are only advice, so the plan only mentions a failure.
func (u *undoTool) noteEarlierFlushes(c *client.Conn, plan *undoReply) {
	if u.flags.Changed("since") || spreadOf("before:"+u.value("command")) == 0 || plan.oldServer || plan.NoMatch != "" {
		return
	}
	since, err := seriesBefore(c, plan.Since)
	var all *undoReply
	if since != "" {
		wider := u.request.with("since", since).with("until", plan.UntilCursors)
		wider.evict = false // only the keys are counted, whether or not there is room for them
		all, err = wider.send(c, true)
	}
	switch {
	case err != nil:
		plan.flushesUnknown = err
	case all != nil && (all.Keys > plan.Keys || all.Keys+all.Conflicts > plan.Keys+plan.Conflicts):
		plan.EarlierFlushes = &earlierFlushes{since, all.Keys}
	}
}

// addEarlierFlushes adds the earlier flushes of a cluster's group, which may be nil.
func (r *undoReply) addEarlierFlushes(more *earlierFlushes) {
	switch known := r.EarlierFlushes; {
	case known == nil:
		r.EarlierFlushes = more
	case more != nil:
		r.EarlierFlushes = &earlierFlushes{min(known.Since, more.Since), known.Keys + more.Keys}
	}
}

// seriesBefore returns the time before the first flush of a series, or "" if the series has only
// one flush. last describes the last flush, and begins with its time.
func seriesBefore(c *client.Conn, last string) (since string, err error) {
	text, _, _ := strings.Cut(last, " ")
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return "", err
	}
	info, err := c.DoLong(client.LongSilence, "PAST.INFO")
	events, _ := respmap.Field(info, "events").([]any)

	first, flushes := at.UnixMilli(), 0
	for _, e := range slices.Backward(events) {
		event, _ := e.([]any)
		if len(event) < 2 || (event[1] != "flushall" && event[1] != "flushdb") {
			continue
		}
		if ms, _ := event[0].(int64); ms <= first && first-ms <= seriesPause.Milliseconds() {
			first = ms
			flushes++
		}
	}
	if flushes < 2 {
		return "", err
	}
	return history.FormatMS(first - 1), nil
}
