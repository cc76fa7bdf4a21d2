package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/activity"
	"github.com/kevydb/kevy/internal/history/past"
)

const historyHelp = `Usage: kevy history [KEY] [flags]

Lists what has happened on a running server, with the unusual first. An unusual row comes with the
kevy undo that takes it back. With a KEY, it lists the changes of that key, newest first.
Of a write that saves a whole JSON object or hash, it shows the fields that have changed.
It names the span that it has read, and where older states are. It reads no archive.

  kevy history                             the last 15 minutes
  kevy history --since 10:30 --until 10:45
  kevy history user:7

In a cluster --addr is any node, and the list covers all replica groups.
`

// historyRow is a row of kevy history.
type historyRow struct {
	activity.Row
	UndoCommand   string `json:"undo_command,omitempty"`   // for a shell
	RevertCommand string `json:"revert_command,omitempty"` // takes back the undo of an undone row
}

// historyTool is a running kevy history.
type historyTool struct {
	*tool
	before    []string // see keyBefore
	server    client.Endpoint
	options   []string // of PAST.ACTIVITY, without COUNT
	count, db int
	reach     logReach
}

func historyCommand() *command {
	return &command{
		name: "history", summary: "list what has happened on a running server, the unusual first",
		help: historyHelp, exitCodes: "Exit codes: 0 listed, 1 failed, 2 a wrong flag.\n",
		outputs: []jsonOutput{prints[[]historyRow]("without a key"), prints[[]past.LogEntry]("with a key")},
		define:  defineHistory,
	}
}

func defineHistory(t *tool) (check func() error, run func() int) {
	h := &historyTool{tool: t}
	t.flags.String("since", "", "changes after this `point`, such as 10:42 or -1h (default: 15 minutes before the end)")
	t.flags.String("until", "", "changes up to this `point` (default: now)")
	t.flags.String("prefix", "", "only keys with this `prefix`")
	t.flags.IntVar(&h.count, "count", 10, "the `number` of rows; 0 lists all")
	t.flags.IntVar(&h.db, "db", 0, "the `number` of the KEY's database")
	t.addrFlags("`server` to ask")
	return h.check, h.run
}

func (h *historyTool) check() (err error) {
	for _, name := range []string{"since", "until", "prefix"} {
		value := h.value(name)
		if value == "" {
			continue
		}
		if h.flags.NArg() > 0 {
			return fmt.Errorf("--%s does not go with a KEY; put a value with spaces in quotes", name)
		}
		if name != "prefix" {
			if value, err = history.WithZone(value, time.Now()); err != nil {
				return fmt.Errorf("--%s: %w", name, err)
			}
		}
		h.options = append(h.options, name, value)
	}
	switch {
	case h.flags.NArg() > 1:
		return h.atMostArguments(1)
	case h.count < 0:
		return errors.New("--count is negative")
	case h.flags.Changed("db") && h.flags.NArg() == 0:
		return errors.New("--db needs a KEY: the list covers all databases")
	}
	h.server, err = h.endpoint("addr")
	return err
}

func (h *historyTool) run() int {
	c, err := h.server.Connect(context.Background())
	if err != nil {
		return h.fail(err)
	}
	defer c.Close()

	// The list also mentions the unusual rows of a day.
	link := linkOf(c)
	h.warnIfNotRecording(c, link, cmp.Or(h.value("since"), "-24h"), h.value("until"))
	restored := h.mentionRestore(c)
	if h.flags.NArg() == 1 {
		changes, err := h.changesOf(c, h.flags.Arg(0))
		if err != nil {
			return h.fail(explainUnknown(err))
		}
		span := h.reach.spanText("", "")
		effects := effectTexts(changes, h.before)
		if h.count > 0 && len(changes) >= h.count {
			changes = changes[:h.count]
			span = "Read only the newest changes. --count 0 lists all that the log has.\n"
		} else if !restored {
			h.mentionOlder("", link)
		}
		return h.print(changes, func() []byte { return append(keyHistoryText(changes, effects, h.db), span...) })
	}

	stop := h.watchServer(h.server, false, "PAST.PROGRESS", "ACTIVITY")
	found, err := askActivity(c, h.server, h.options, h.count, 0, &h.reach)
	stop()
	if err != nil {
		return h.fail(err)
	}
	line := func(flags ...string) string {
		if url := link.redisURL(); url != "" {
			flags = append(flags, "--write-to", url)
		}
		return h.undoLine(h.server, flags...)
	}
	rows := make([]historyRow, len(found))
	for i, r := range found {
		rows[i].Row = r
		if len(r.Undo) > 0 {
			rows[i].UndoCommand = line(r.UndoFlags()...)
		}
		if r.UndoneBy != "" {
			rows[i].RevertCommand = line("--id", r.UndoneBy, "--on-conflict", mergeConflicts)
		}
	}

	since, until := h.since(), h.value("until")
	span, wholeDay := h.reach.spanText(since, until), !h.json && h.value("since") == "" && until == ""
	if wholeDay {
		since = "-24h"
	}
	if !restored {
		h.mentionOlder(since, link)
	}
	code := h.print(rows, func() []byte { return append([]byte(span), historyText(rows)...) })
	if code == exitOK && wholeDay {
		h.mentionEarlier(c)
	}
	return code
}

// since returns the beginning of the asked span, as a point if it can.
func (h *historyTool) since() string {
	fallback := "15 minutes earlier"
	if ms := timeOr(cmp.Or(h.value("until"), "-0s"), 0); ms != 0 {
		fallback = history.FormatMS(ms - (15 * time.Minute).Milliseconds())
	}
	return cmp.Or(h.value("since"), fallback)
}

// mentionEarlier prints the unusual rows of the day before the default span. An older server, or
// one that must check each key for a restricted user, may take minutes for a day.
func (h *historyTool) mentionEarlier(c *client.Conn) {
	const rows, patience = 3, 3 * time.Second
	options := append([]string{"SINCE", "-24h", "UNTIL", "-15m"}, h.options...)
	found, err := askActivity(c, h.server, options, rows, patience, nil)
	if err != nil {
		fmt.Fprintln(h.stdout, "\nEarlier hours were not searched. --since -24h searches them.")
		return
	}
	found = slices.DeleteFunc(found, func(r activity.Row) bool { return r.Unusual == "" })
	if len(found) > 0 {
		fmt.Fprintln(h.stdout, "\nUnusual before these 15 minutes; --since -24h shows all, with their undos:")
		lines := aligned(len(found), func(i int) string { return "\t" + rowText(&found[i]) })
		fmt.Fprintln(h.stdout, strings.Join(lines, "\n"))
	}
}

// askActivity returns the first rows of a server, or of its cluster. A count of 0 means all. limit
// is the time for each server's reply, or 0. The servers are added to reach, which may be nil.
func askActivity(
	c *client.Conn, server client.Endpoint, options []string, count int, limit time.Duration, reach *logReach,
) ([]activity.Row, error) {
	ask := func(c *client.Conn, count int) ([]activity.Row, error) {
		do := c.Do
		if limit == 0 {
			do = c.DoLong
		}
		reply, err := do(cmp.Or(limit, client.LongSilence),
			append([]string{"PAST.ACTIVITY", "COUNT", strconv.Itoa(count)}, options...)...)
		if err != nil {
			return nil, explainUnknown(err)
		}
		if reach != nil {
			reach.add(c)
		}
		return respmap.Read[[]activity.Row](reply)
	}
	cluster, m, err := clusterOf(c, server)
	if err != nil {
		return nil, err
	}
	if cluster == nil {
		return ask(c, count)
	}

	var lists [][]activity.Row
	for _, g := range m.Topology.Groups {
		var rows []activity.Row
		primary, err := cluster.Dial(context.Background(), g.Name)
		if err == nil {
			rows, err = ask(primary, 0) // a row of the cluster needs its part from each group
			primary.Close()
		}
		if err != nil && !g.Slots.Empty() {
			return nil, fmt.Errorf("group %s: %w", g.Name, err)
		}
		lists = append(lists, rows)
	}
	rows := activity.Join(lists)
	if count > 0 {
		rows = rows[:min(len(rows), count)]
	}
	return rows, nil
}

func explainUnknown(err error) error {
	if strings.HasPrefix(err.Error(), "ERR unknown command") {
		return errors.New("the server lacks this command: it is Redis, or an older kevy. --addr names another server")
	}
	return err
}

// changesOf returns the changes of a key. In a cluster it asks the node that serves the key.
func (h *historyTool) changesOf(c *client.Conn, key string) ([]past.LogEntry, error) {
	changes, err := h.readLog(c, key)
	if err == nil || !strings.HasPrefix(err.Error(), "MOVED ") {
		return changes, err
	}
	redirect := strings.Fields(err.Error())
	owner, err := h.server.ConnectTo(context.Background(), redirect[len(redirect)-1])
	if err != nil {
		return nil, err
	}
	defer owner.Close()
	return h.readLog(owner, key)
}

// readLog reads PAST.LOG page by page. A page ends early if its values are large. It reads one
// change more than is listed, which tells what the oldest listed one has changed.
func (h *historyTool) readLog(c *client.Conn, key string) ([]past.LogEntry, error) {
	if h.db != 0 {
		if _, err := c.Do(replyLimit, "SELECT", strconv.Itoa(h.db)); err != nil {
			return nil, err
		}
	}
	changes := []past.LogEntry{}
	for h.count == 0 || len(changes) <= h.count {
		args := []string{"PAST.LOG", key, "COUNT", "1000"}
		if h.count > 0 {
			args[3] = strconv.Itoa(min(h.count-len(changes), 999) + 1)
		}
		if len(changes) > 0 {
			args = append(args, "BEFORE", changes[len(changes)-1].Cursor)
		}
		reply, err := c.DoLong(client.LongSilence, args...)
		if err != nil {
			return nil, err
		}
		page, err := respmap.Read[[]past.LogEntry](reply)
		if err != nil || len(page) == 0 {
			h.reach.add(c)
			if err == nil && !h.json {
				h.before = keyBefore(c, key, changes)
			}
			return changes, err
		}
		changes = append(changes, page...)
	}
	return changes, nil
}
