package activity

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history"
)

// redis is the sender of all changes beside Redis.
var redis history.Sender

// every writes some lines in turn, at regular times.
func (w *world) every(from, to, step int64, by history.Sender, lines ...string) {
	for ms := from; ms < to; ms += step {
		for _, line := range lines {
			w.write(ms, 1, by, line)
		}
	}
}

// script writes n changes for each line, in one transaction.
func (w *world) script(ms int64, n int, by history.Sender, lines ...string) {
	from := len(*w)
	for _, line := range lines {
		w.write(ms, n, by, line)
	}
	for i := range (*w)[from:] {
		c := &(*w)[from+i]
		c.ms, c.grouped = ms, true
		c.txn.txn = uint64(ms)
	}
}

// rival is a small accident. The cases on ranking have larger rows, which must come after it.
func (w *world) rival() { w.write(end-minute, 150, port(99), "HDEL account:") }

const rival = "150 HDEL account:"

// heuristics has a case for each guess. want has the unusual rows, with a "?" for a doubt.
var heuristics = map[string]struct {
	happen func(w *world)
	want   string
}{
	// What is unusual.
	"new kind": {func(w *world) { w.every(then, then+minute, second, port(7), "HDEL user:") }, "60 HDEL user:"},
	"one DEL":  {func(w *world) { w.write(then, 1, port(7), "DEL user:") }, "1 DEL user:"},
	"heartbeat": {func(w *world) {
		w.script(then-5*second, 1, port(1), "HSET workers:", "EXPIRE workers:")
		w.script(then, 1, port(1), "UNLINK workers:")
	}, ""},
	"plain DEL": {func(w *world) {
		w.script(then-5*second, 1, port(1), "HSET sess:", "EXPIRE sess:")
		w.write(then, 1, port(7), "DEL sess:")
	}, "1 DEL sess:"},
	"plain DEL beside a heartbeat": {func(w *world) {
		w.script(then-5*second, 2, port(1), "HSET sess:", "EXPIRE sess:")
		w.script(then, 1, port(1), "DEL sess:")
		w.write(then+second, 1, port(7), "DEL sess:")
	}, "1 DEL sess:; 1 DEL sess:"},
	"TTLs of another host": {func(w *world) {
		w.script(then-5*second, 2, port(1), "HSET sess:", "EXPIRE sess:")
		w.script(then, 2, history.Sender{Addr: netip.MustParseAddrPort("10.0.0.9:7")}, "DEL sess:")
	}, "2 DEL sess:"},
	"TTLs outside transactions": {func(w *world) {
		w.script(then-15*second, 1, port(1), "HSET sess:", "EXPIRE sess:")
		w.every(then-10*second, then, 5*second, port(1), "HSET sess:", "EXPIRE sess:")
		w.script(then, 3, port(7), "DEL sess:")
	}, "3 DEL sess:"},
	"old sessions": {func(w *world) {
		w.script(then-2*minute, 2, port(1), "HSET sess:", "EXPIRE sess:")
		w.script(then, 2, port(7), "DEL sess:")
	}, "2 DEL sess:"},
	"more than written": {func(w *world) {
		w.script(then-5*second, 1, port(1), "HSET sess:", "EXPIRE sess:")
		w.script(then, 2, port(7), "DEL sess:")
	}, "2 DEL sess:"},
	"later TTLs": {func(w *world) {
		w.write(then-5*second, 2, port(7), "HSET user:")
		w.script(then, 2, port(7), "DEL user:")
		w.script(then+5*second, 2, port(1), "HSET user:", "EXPIRE user:")
	}, "2 DEL user:"},
	"edits by hand": {func(w *world) {
		w.every(then-10*second, then, 5*second, port(7), "HSET user:", "EXPIRE user:")
		w.script(then, 2, port(7), "DEL user:")
	}, "2 DEL user:"},
	"new host": {func(w *world) {
		w.every(start, end, 100, port(1), "DEL sess:")
		w.every(then, then+20*second, 200, history.Sender{Addr: netip.MustParseAddrPort("10.0.0.9:7")}, "DEL sess:")
	}, "100 DEL sess:"},
	"slow burst": {func(w *world) {
		w.every(start, end, 30*second, port(1), "SET price:")
		w.every(then, then+150*54, 54, port(7), "SET price:")
	}, "150 SET price:"},
	"startup":      {func(w *world) { w.every(start+3*second, end, 25, port(1), "SET sess:") }, ""},
	"first writes": {func(w *world) { w.write(start+300, 500, port(1), "SET user:") }, ""},
	"drain": {func(w *world) {
		w.write(start+300, 500, port(1), "SET user:")
		w.every(start+5*second, end, 25, port(7), "DEL user:")
	}, "47800 DEL user:"},
	"habit": {func(w *world) {
		for ms := start + 30*second; ms < end; ms += minute {
			w.write(ms, 200, port(7), "DEL tmp:")
		}
	}, ""},
	"capped stream": {func(w *world) {
		w.every(start, end, 500, port(1), "XADD events:")
		w.every(then, end, 500, port(1), "XTRIM events:")
	}, ""},
	"rare kinds": {func(w *world) {
		for i := range int64(100) {
			w.write(then+i, 1, port(7), fmt.Sprintf("HDEL user:%c%c:", 'a'+i/10, 'a'+i%10))
		}
	}, "100 HDEL user:"},

	// What belongs to a row.
	"split at undos": {func(w *world) {
		w.write(then, 200, port(7), "DEL user:")
		w.write(then+second, 1, port(8), "PAST.UNDO")
		w.write(then+2*second, 100, port(7), "DEL user:")
	}, "200 DEL user:; 100 DEL user:"},
	"series of flushes": {func(w *world) {
		for i := range 3 {
			w.write(then+int64(i)*5*second, 1, port(7+i), "FLUSHALL")
		}
	}, "3 FLUSHALL *"},
	"long burst": {func(w *world) {
		for ms := end - 8*minute; ms < end; ms += 8 {
			w.write(ms, 1, port(1000+int(ms/8%60_000)), "RPUSH log:")
		}
		w.every(start, end, 100, port(1), "DEL sess:")
		w.write(end-minute, 500, port(7), "DEL sess:")
	}, "500 DEL sess:; 30000 RPUSH log:; 30000 RPUSH log:?"},
	"same program": {func(w *world) {
		w.write(then, 200, port(7), "DEL job:")
		w.every(then, then+200, 50, port(8), "DEL job:", "XADD events:")
	}, "200 DEL job:?"},
	"passing connections": {func(w *world) {
		for ms := start; ms < end; ms += 200 {
			w.write(ms, 1, port(1000+int(ms-start)/200), "DEL sess:")
		}
		w.write(then, 500, port(7), "DEL sess:")
	}, "500 DEL sess:?"},
	"own writes": {func(w *world) {
		w.write(then, 100, port(7), "SET user:")
		w.write(then+3*second, 100, port(7), "DEL user:")
	}, "100 DEL user:; 100 SET user:"},
	"little else": {func(w *world) {
		w.every(start, end, 50, port(1), "SET sess:")
		w.every(then-2*second, then+2*second, 50, port(7), "SET sess:")
		w.write(then, 30, port(7), "DEL user:")
	}, "30 DEL user:"},
	"was there": {func(w *world) {
		w.every(start, end, 5*second, port(7), "DEL sess:")
		w.write(then, 500, port(7), "DEL sess:")
	}, "500 DEL sess:?"},
	"in one go": {func(w *world) {
		w.write(then-5*second, 1, port(7), "SET sess:")
		w.write(then, 500, port(7), "DEL user:")
	}, "500 DEL user:"},
	"innocent": {func(w *world) {
		w.every(start, end, 50, port(1), "DEL sess:")
		w.every(then, then+5*second, 5, port(7), "DEL sess:")
		w.write(then+second, 15, port(1), "DEL sess:")
	}, "1000 DEL sess:"},
	"other steps": {func(w *world) {
		w.script(then, 30, redis, "LTRIM bull:")
		w.script(then+50, 200, redis, "DEL bull:")
	}, "230 DEL bull:"},
	"come and go": {func(w *world) {
		w.every(then, then+500, 50, redis, "SET lock:", "DEL lock:")
		w.write(then, 500, redis, "DEL user:")
	}, "500 DEL user:?; 10 DEL lock:?"},
	"own pace": {func(w *world) {
		w.every(then, then+3*second, 200, redis, "HDEL job:")
		w.write(then, 500, redis, "HDEL user:")
	}, "500 HDEL user:?"},

	// The order of rows.
	"pops": {func(w *world) { w.write(then, 500, port(7), "RPOP queue:") }, rival + "; 500 RPOP queue:"},
	"written again": {func(w *world) {
		w.every(then, then+500, 1, redis, "SET lock:", "DEL lock:")
	}, rival + "; 500 SET lock:; 500 DEL lock:?"},
	"moved": {func(w *world) {
		w.every(then, then+500, 1, port(7), "ZREM schedule:", "LPUSH queue:")
	}, rival + "; 1000 ZREM schedule:"},
	"one kind": {func(w *world) { w.script(then, 100, port(7), "DEL job:", "ZREM done:") }, rival + "; 200 DEL job:"},
	"adds": {func(w *world) {
		w.write(start, 1, port(1), "ZADD schedule:")
		w.write(then, 500, port(7), "ZADD schedule:")
	}, rival + "; 500 ZADD schedule:"},
	"unwritten": {func(w *world) { w.write(then, 500, port(7), "SET page:") }, rival + "; 500 SET page:"},
	"released locks": {func(w *world) {
		w.every(then-minute, then+30*second, 40, redis, "SET lock:", "DEL lock:")
		w.write(then-10*second, 1, port(8), "PAST.UNDO")
	}, rival + "; 1250 SET lock:?; 1000 SET lock:?; 1000 DEL lock:?; 1250 DEL lock:?"},
	"application": {func(w *world) {
		w.every(start, end, second, port(1), "SET sess:")
		w.script(then, 200, port(1), "DEL page:")
	}, rival + "; 200 DEL page:"},
	"recurs": {func(w *world) {
		w.write(then-2*minute, 400, port(7), "DEL job:")
		w.write(then, 500, port(8), "DEL job:")
	}, rival + "; 500 DEL job:; 400 DEL job:"},
}

func TestHeuristics(t *testing.T) {
	for name, c := range heuristics {
		var w world
		w.write(start, 1, port(1), "SET boot:") // the host is not new
		c.happen(&w)
		if strings.HasPrefix(c.want, rival) {
			w.rival()
		}
		rows, err := newSurvey(&Query{}, w.read, start, span{start, end}).rows(t.Context())
		must(t, err)

		var lines []string
		for _, r := range where(rows, func(r Row) bool { return r.Unusual != "" }) {
			lines = append(lines, fmt.Sprintf("%d %s %s%.*s", r.Changes, r.Command, r.Prefix, len(r.Doubt), "?"))
		}
		if got := strings.Join(lines, "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
