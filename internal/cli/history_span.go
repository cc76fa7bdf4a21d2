package cli

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
)

// logReach says how far back the logs of the asked servers go. An empty list of changes means
// nothing without that.
type logReach struct {
	unknown bool  // a server has not told
	sinceMS int64 // all have every change from this time on; 0: from the first one

	// Where the server with the shortest log has older states. Each may be "".
	moments, former, archive string
}

// add asks one more server.
func (r *logReach) add(c *client.Conn) {
	reply, _ := c.DoLong(client.LongSilence, "PAST.INFO") // a restricted user gets no fields
	sinceMS, told := respmap.Field(reply, "log-since").(int64)
	r.unknown = r.unknown || !told
	if sinceMS > r.sinceMS {
		reply, _ = c.Do(replyLimit, "INFO", "disk")
		info := client.ParseInfo(reply)
		*r = logReach{r.unknown, sinceMS, info["history_moments"], info["history_former"], archiveOf(c)}
	}
}

// anyArchive stands for the archive in advice to a user who may not read the settings.
const anyArchive = "ARCHIVE-URL"

// archiveOf returns the URL of a server's archive for a shell, or "" if it has none.
func archiveOf(c *client.Conn) string {
	reply, _ := c.Do(replyLimit, "CONFIG", "GET", "archive-url")
	switch url, told := respmap.Field(reply, "archive-url").(string); {
	case !told:
		return anyArchive
	case url != "":
		return words.ForShell(url)
	}
	return ""
}

// spanText names what was read of the changes between two points. since is "" for all changes.
func (r *logReach) spanText(since, until string) string {
	name := func(point string) string {
		if ms := timeOr(point, 0); ms != 0 {
			return clockText(ms, time.TimeOnly)
		}
		return point
	}
	begin, end := clockText(r.sinceMS, time.TimeOnly), name(cmp.Or(until, "-0s"))
	switch {
	case timeOr(until, r.sinceMS) < r.sinceMS:
		return fmt.Sprintf("Nothing was read: the log begins at %s, after %s.\n", begin, end)
	case r.unknown:
		return fmt.Sprintf("Read what the log still has from %s to %s. PAST.INFO has not told where it begins.\n",
			name(cmp.Or(since, "its beginning")), end)
	case r.lacks(since):
		return fmt.Sprintf("Read the changes from %s, where the log begins, to %s.\n", begin, end)
	}
	return fmt.Sprintf("Read the changes from %s to %s.\n", name(cmp.Or(since, "the first one")), end)
}

// lacks reports whether changes after a point are gone. The server has found a point that is no
// time in its log.
func (r *logReach) lacks(since string) bool {
	return r.sinceMS > 0 && (since == "" || timeOr(since, r.sinceMS) < r.sinceMS)
}

// mentionOlder says where the states before the log are, if the question reaches that far back.
func (h *historyTool) mentionOlder(since string, link linkInfo) {
	r := &h.reach
	if !r.lacks(since) {
		return
	}
	lines := []string{"the server's log has no changes before " + history.FormatMS(r.sinceMS)}
	if link.primary() != "" && link.redisURL() == "" {
		lines = append(lines, "its primary may have them: --addr "+link.primary())
	}
	if r.moments != "" {
		lines = append(lines, "PAST.AT and PAST.DIFF read the states of "+strings.ReplaceAll(r.moments, ",", ", "))
	}
	if r.former != "" {
		lines = append(lines, "its data directory has history that was set aside, in "+r.former)
	}

	if r.archive != "" {
		dump := "kevy log dump " + r.archive
		if since != "" {
			dump += " --since " + history.FormatMS(timeOr(since, 0))
		}
		dump += " --until " + history.FormatMS(min(timeOr(h.value("until"), r.sinceMS), r.sinceMS))
		if prefix := cmp.Or(h.flags.Arg(0), h.value("prefix")); prefix != "" {
			dump += " --prefix " + shellWord(prefix)
		}
		lines = append(lines, "an archive may have them, and an undo reads that too. To list them: "+dump)
	}
	if len(lines) == 1 {
		lines[0] += ", and it has no archive"
	}
	fmt.Fprintf(h.stderr, "%s: note: %s\n", h.name, strings.Join(lines, "\n  "))
}
