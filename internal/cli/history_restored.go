package cli

import (
	"fmt"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/client"
)

// mentionRestore says how to reach the changes from before a restore on start, which the server's
// directory lacks. Without --since, it does so for a day.
func (h *historyTool) mentionRestore(c *client.Conn) {
	reply, _ := c.Do(replyLimit, "INFO", "persistence") // a restricted user gets no hint
	seconds, err := strconv.ParseInt(client.ParseInfo(reply)["archive_restored_time"], 10, 64)
	restored := time.Unix(seconds, 0)
	if err != nil || (h.value("since") == "" && time.Since(restored) > 24*time.Hour) {
		return
	}

	url := "ARCHIVE-URL"
	reply, _ = c.Do(replyLimit, "CONFIG", "GET", "archive-url") // or only the placeholder
	if pair, _ := reply.([]any); len(pair) == 2 {
		url = words.ForShell(fmt.Sprintf("%s", pair[1]))
	}
	fmt.Fprintf(h.stderr, "%s: note: the server was restored at %s. Only its archive has earlier changes:\n"+
		"  to list them:    kevy log dump %s --since %s\n  to undo a flush: %s\n",
		h.name, restored.Format(time.RFC3339), url, restored.Add(-time.Hour).Format(time.RFC3339),
		h.undoLine(h.server, "--command", "FLUSHALL"))
}
