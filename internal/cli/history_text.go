package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/kevydb/kevy/internal/engine/harm"
	"github.com/kevydb/kevy/internal/history/activity"
	"github.com/kevydb/kevy/internal/history/past"
)

// historyText has a numbered line for each row, and below an unusual one its undo.
func historyText(rows []historyRow) (text []byte) {
	if len(rows) == 0 {
		return []byte("Found no change. kevy history --since names another span.\n")
	}
	if rows[0].Unusual == "" {
		text = []byte("Found no flush, swap, loss, eviction, burst or new kind of change. " +
			"A slow mistake can look usual.\n")
	}
	lines := aligned(len(rows), func(i int) string { return fmt.Sprintf("%2d\t%s", i+1, rowText(&rows[i].Row)) })
	for i, r := range rows {
		if r.Unusual == "" && (i == 0 || rows[i-1].Unusual != "") {
			text = append(text, "\nUsual changes, the most first (kevy history --json has their undos):\n"...)
		}
		text = fmt.Appendln(text, lines[i])
		if r.Unusual != "" && r.UndoCommand != "" && (r.UndoneBy == "" || r.Conflicts > 0) {
			text = fmt.Appendln(text, "     ", r.UndoCommand)
		}
		if r.RevertCommand != "" {
			text = fmt.Appendln(text, "      To revert its undo:", r.RevertCommand)
		}
	}
	return text
}

// rowText returns the columns of a row, with tabs between them.
func rowText(r *activity.Row) string {
	status := string(r.Unusual)
	if r.UndoneBy != "" {
		status += ", undone"
	}
	if r.UndoneBy != "" && r.Conflicts > 0 {
		status += " except for " + counted(r.Conflicts, "conflict")
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s",
		clockText(r.FirstMS, time.TimeOnly), writerText(r.Address, r.User, r.Client), changesText(r), status)
}

// changesText says what a row has changed, as in "1,500 UNLINK on sess:*" or "4 flushes in 3 s".
func changesText(r *activity.Row) string {
	n := withCommas(r.Changes)
	text := n + " " + strings.Join(append([]string{cmp.Or(r.Command, r.Cause)}, r.OtherCommands...), ", ")
	switch {
	case r.Unusual == activity.Flush && r.Changes > 1:
		text = n + " flushes"
	case r.Unusual == activity.Copy || r.Copy != nil:
		return n + " changed by a full resync from Redis" + lossText(r.Copy)
	case r.Prefix != activity.AnyPrefix && r.Keys != "" && r.Keys != r.Prefix+"*":
		text += " on " + plainText(r.Keys)
	case r.Prefix == "":
		text += " on keys without a colon"
	case r.Prefix != activity.AnyPrefix:
		text += " on " + plainText(r.Prefix) + "*"
	}
	if r.OtherPrefixes > 0 {
		text += fmt.Sprintf(" and %d more", r.OtherPrefixes)
	}
	if r.Unusual != "" && r.Harm > r.Changes {
		text += " (" + withCommas(r.Harm) + " elements)"
	}
	if r.DB != nil && *r.DB != 0 {
		text += fmt.Sprintf(" (db %d)", *r.DB)
	}
	switch seconds := (r.LastMS - r.FirstMS + 500) / 1000; {
	case seconds >= 120:
		text += fmt.Sprintf(" in %d min", (seconds+30)/60)
	case seconds > 0:
		text += fmt.Sprintf(" in %d s", seconds)
	}
	return text
}

// lossText continues the sentence about a full copy. c is nil if an older version has logged it.
func lossText(c *harm.Copy) string {
	if c == nil {
		return ""
	}
	what := "may have lost data"
	switch c.Lost {
	case harm.LostNothing, harm.LostEverything:
		what = "has lost " + string(c.Lost)
	case harm.LostRecent:
		what = "has lost the writes since " + clockText(c.DumpMS, time.TimeOnly)
	}
	return fmt.Sprintf(", which %s (keys: %s before, %s after)",
		what, withCommas(int64(c.KeysBefore)), withCommas(int64(c.KeysAfter)))
}

// keyHistoryText has a line for each change of a key, which ends with the text of its effect.
func keyHistoryText(changes []past.LogEntry, effects []string, db int) []byte {
	if len(changes) == 0 {
		return fmt.Appendf(nil, "Found no change of this key in database %d.\n", db)
	}
	lines := aligned(len(changes), func(i int) string {
		c := &changes[i]
		return fmt.Sprintf("%s\t%s\t%s\t%s", clockText(c.TimeMS, time.TimeOnly+".000"),
			writerText(c.Address, c.User, c.Client), cmp.Or(c.Command, c.Cause), effects[i])
	})
	return fmt.Appendln(nil, strings.Join(lines, "\n"))
}

// aligned returns n lines, with their tabs replaced so that the columns line up.
func aligned(n int, line func(i int) string) (lines []string) {
	var b bytes.Buffer
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for i := range n {
		fmt.Fprintln(w, line(i))
	}
	_ = w.Flush() // a buffer takes everything
	for l := range strings.Lines(b.String()) {
		lines = append(lines, strings.TrimRight(l, " \n"))
	}
	return lines
}

// writerText names a writer with all that is known, or is "-".
func writerText(address, user, client string) string {
	text := address
	if client != "" {
		text += " " + plainText(client)
	}
	if user != "" && user != "default" {
		text += " (user " + plainText(user) + ")"
	}
	return cmp.Or(strings.TrimSpace(text), "-")
}

// plainText returns a user's text for a terminal: cut if it is long, and quoted unless it is plain.
func plainText(text string) string {
	const longest = 60
	switch {
	case len(text) > longest:
		return plainText(text[:longest]) + "..."
	case plainWord.MatchString(text):
		return text
	}
	return strconv.Quote(text)
}

// clockText returns a local time, with its date unless that is today.
func clockText(ms int64, layout string) string {
	t := time.UnixMilli(ms)
	if t.Format(time.DateOnly) != time.Now().Format(time.DateOnly) {
		layout = time.DateOnly + " " + layout
	}
	return t.Format(layout)
}

func withCommas(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}
