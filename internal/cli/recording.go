package cli

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/base/respmap"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
)

// linkInfo is a server's INFO replication. It is empty if the user may not know.
type linkInfo client.Info

// linkOf asks a server about its link to a primary. "-@dangerous" takes INFO away, so PAST.PROGRESS
// has the same fields. An older server has only INFO.
func linkOf(c *client.Conn) linkInfo {
	reply, err := c.Do(replyLimit, "PAST.PROGRESS", "LINK")
	if err != nil {
		reply, _ = c.Do(replyLimit, "INFO", "replication")
	}
	return linkInfo(client.ParseInfo(reply))
}

// primary returns the address of the server's primary, or "".
func (l linkInfo) primary() string {
	if l["master_host"] == "" {
		return ""
	}
	return net.JoinHostPort(l["master_host"], l["master_port"])
}

// redisURL says how the server reaches its primary, if that is a Redis. Otherwise it returns "".
func (l linkInfo) redisURL() string {
	switch {
	case l["repl_source"] != "stock":
		return ""
	case l["repl_tls"] == "1":
		return "rediss://" + l.primary()
	}
	return "redis://" + l.primary()
}

// warnIfNotRecording warns if the server is a replica whose link is down, or was down between two
// points. The answer would otherwise say that nothing has changed, even after a FLUSHALL on the
// primary. If since or until is not a timestamp, that end of the span is unbounded.
func (t *tool) warnIfNotRecording(c *client.Conn, link linkInfo, since, until string) {
	warn := func(format string, args ...any) {
		fmt.Fprintf(t.stderr, "%s: warning: %s\n", t.name, fmt.Sprintf(format, args...))
	}
	if link["role"] == "" {
		if hello, _ := c.Do(replyLimit, "HELLO"); respmap.Field(hello, "role") == "replica" {
			warn("the server is a replica, and may not be recording: to know, this user needs +past.progress")
		}
	}
	if link["master_link_status"] == "down" {
		state := "has not come up"
		if seconds, err := strconv.Atoi(link["master_link_down_since_seconds"]); err == nil && seconds >= 0 {
			state = fmt.Sprintf("has been down for %s", time.Duration(seconds)*time.Second)
		}
		if cause := link["repl_error"]; cause != "" {
			state += fmt.Sprintf(" (%q)", cause)
		}
		warn("the server is not recording, and may lack changes: its link to %s %s", link.primary(), state)
	}

	for i := 0; link[fmt.Sprint("repl_gap", i)] != ""; i++ {
		gap := client.Info(link).Parts(fmt.Sprint("repl_gap", i))
		from, _ := gap.Int("from")
		to, _ := gap.Int("to")
		if timeOr(since, 0) <= to && from <= timeOr(until, math.MaxInt64) {
			t.warnOfGap(fromredis.Gap{FromMS: from, ToMS: to, Cause: gap["cause"]})
		}
	}
}

// warnIfNotRecorded warns if a point of a directory or an archive is a time at which its server did
// not receive the changes of its Redis.
func (t *tool) warnIfNotRecorded(from *source.Opened, point history.Point) {
	var gaps []fromredis.Gap
	if from.Catalog == nil {
		gaps = fromredis.ReadGaps(from.FS, from.Dir)
	} else {
		for _, gap := range from.Catalog.Find(from.HistoryID).Gaps {
			gaps = append(gaps, fromredis.Gap(gap))
		}
	}

	ms, isTime := point.Time()
	for _, gap := range gaps {
		if isTime && gap.FromMS <= ms && ms <= cmp.Or(gap.ToMS, math.MaxInt64) {
			t.warnOfGap(gap)
		}
	}
}

func (t *tool) warnOfGap(gap fromredis.Gap) {
	end := "now"
	if gap.ToMS != 0 {
		end = clockText(gap.ToMS, time.TimeOnly)
	}
	fmt.Fprintf(t.stderr, "%s: warning: the server was not recording from %s to %s: %s. "+
		"Changes of that time are missing, or appear at its end\n",
		t.name, clockText(gap.FromMS, time.TimeOnly), end, gap.Cause)
}

// timeOr returns the time of a point, or other if the point is not a timestamp.
func timeOr(text string, other int64) int64 {
	point, err := history.ParsePoint(text, time.Now())
	if ms, ok := point.Time(); ok && err == nil {
		return ms
	}
	return other
}
