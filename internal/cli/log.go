package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
)

const logHelp = `Usage: kevy log list|dump DIR [flags]

Reads the log of a data directory. DIR is only read, so a server may be using it. It can also be an
archive: its folder, file:///dir or s3://bucket/prefix.
`

const logListHelp = `Usage: kevy log list DIR [flags]

Shows the times that can be restored, then for each shard the segments of the log and its generations,
and the snapshot sets. It reads only the beginning of each file; kevy verify finds all damage. Times are
in the time zone of your shell (TZ).
`

const logListExitCodes = `Exit codes: 0 listed, 1 the directory can't be read, 2 a wrong flag.
`

func logCommand() *command {
	list := &command{
		name: "list", summary: "show which points in time can be restored", readsArchives: true,
		help: logListHelp, exitCodes: logListExitCodes, outputs: []jsonOutput{prints[logListing]("")},
		define: func(t *tool) (func() error, func() int) { return t.oneDir, t.listLog },
	}
	return &command{
		name: "log", summary: "read the log of a data directory", help: logHelp,
		verbs: []*command{list, logDumpCommand()},
	}
}

// oneDir wants a single argument, which names a directory or an archive.
func (t *tool) oneDir() error {
	if t.flags.NArg() != 1 || t.flags.Arg(0) == "" {
		return errors.New("want one argument: the data directory")
	}
	return nil
}

// logListing is the output of kevy log list.
type logListing struct {
	history.Listing
	History   int               `json:"history,omitempty"`   // of an archive: the one that is listed
	Histories []archive.Summary `json:"histories,omitempty"` // of an archive: all of them
}

// listLog runs kevy log list.
func (t *tool) listLog() int {
	dir := t.flags.Arg(0)
	from, err := source.Inspect(t.archiveContext(), dir)
	if err != nil {
		return t.fail(err)
	}
	defer from.Close()
	h, err := history.Open(from.Source)
	if err != nil {
		return t.fail(err)
	}
	defer h.Close()

	l := logListing{Listing: *h.List(), History: from.HistoryID}
	if from.Catalog != nil {
		l.Dir, l.Histories = dir, from.Catalog.Histories
	}
	return t.print(l, func() []byte {
		out := describeListing(&l.Listing, from.Catalog != nil)
		if len(l.Histories) > 1 {
			url, _, _ := archive.SplitHistory(dir) // Inspect has checked it
			out = fmt.Appendf(out, "that is history %d of the archive:\n%s%s\n", l.History,
				source.DescribeHistories(from.Catalog), source.HowToChoose(url))
		}
		return out
	})
}

// describeListing describes what a data directory has, for people.
func describeListing(l *history.Listing, ofArchive bool) []byte {
	state := "in use, or not closed cleanly"
	switch {
	case ofArchive: // it always reads as a closed directory, also while its server runs
		state = "an archive"
	case l.Clean:
		state = "closed cleanly"
	}
	out := fmt.Appendf(nil, "%s: %d shards, %s\n", l.Dir, len(l.Shards), state)

	out = append(out, "times that can be restored (kevy restore --time):\n"...)
	for _, w := range l.Windows {
		end := "to " + history.FormatMS(w.ToMS)
		if w.Latest {
			end += " (the newest frame)"
		}
		out = fmt.Appendf(out, "  %s %s, from %s\n", history.FormatMS(w.FromMS), end, w.Base)
	}
	for _, g := range l.Gaps {
		out = fmt.Appendf(out, "  gap: %s to %s\n", history.FormatMS(g.FromMS), history.FormatMS(g.ToMS))
	}

	out = append(out, '\n')
	for i := range l.Shards {
		out = appendShard(out, &l.Shards[i])
	}

	out = append(out, "snapshot sets:\n"...)
	if len(l.Sets) == 0 {
		out = append(out, "  none\n"...)
	}
	for _, s := range l.Sets {
		switch {
		case s.Err != "":
			out = fmt.Appendf(out, "  %s  can't be used: %s\n", s.ID, s.Err)
		case s.InUse:
			out = fmt.Appendf(out, "  %s  %s  %d keys  %d bytes  (the next start loads it)\n", s.ID, history.FormatMS(s.TimeMS),
				s.Keys, s.Bytes)
		default:
			out = fmt.Appendf(out, "  %s  %s  %d keys  %d bytes\n", s.ID, history.FormatMS(s.TimeMS), s.Keys, s.Bytes)
		}
	}

	for _, held := range l.Held {
		out = fmt.Appendf(out, "held for %s: %d bytes of log, from %s\n", held.For, held.Bytes,
			strings.Trim(fmt.Sprint(held.From), "[]"))
	}
	return out
}

// appendShard describes a shard: generations, segments, restorable windows, gaps and damage.
func appendShard(out []byte, s *history.ShardListing) []byte {
	out = fmt.Appendf(out, "shard %d: tail %s, %s, %d bytes\n", s.Shard, s.Tail, history.FormatMS(s.TailMS), s.Bytes)
	for _, g := range s.Generations {
		from := ""
		if g.Parent != 0 {
			from = fmt.Sprintf(" of %d at %d", g.Parent, g.ParentOffset)
		}
		out = fmt.Appendf(out, "  %s%d  %s%s, %s, frames 0 to %d, %d segments here\n",
			strings.Repeat("  ", min(g.Depth, 12)), g.Generation, g.CauseName, from, history.FormatMS(g.TimeMS),
			g.End, g.Segments)
	}

	for _, g := range s.Segments {
		sealed := ""
		if g.Sealed {
			sealed = fmt.Sprintf("  sealed (%d raw)", g.RawBytes)
		}
		out = fmt.Appendf(out, "  segment %d  %s to %d  %d bytes  %s to %s%s\n",
			g.Number, g.Start, g.End, g.Bytes, history.FormatMS(g.FirstMS), history.FormatMS(g.LastMS), sealed)
		if g.Broken != nil {
			out = fmt.Appendf(out, "    does not continue the one before: %v\n", g.Broken)
		}
	}

	for _, w := range s.Windows {
		out = fmt.Appendf(out, "  restorable: %s to %s, from %s\n", w.From, w.To, w.Base)
	}
	for _, g := range s.Gaps {
		out = fmt.Appendf(out, "  gap: %s to %s: %s\n", g.From, g.To, g.Why)
	}
	for _, d := range s.Damage {
		out = fmt.Appendf(out, "  damage: %s\n", d)
	}
	if s.UncleanTail != "" {
		out = fmt.Appendf(out, "  unclean tail: %s\n", s.UncleanTail)
	}
	return out
}
