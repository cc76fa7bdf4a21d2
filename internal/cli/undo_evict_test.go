package cli

import (
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// TestUndoAdvisesEvict: the refusal on a full server ends with a command that works.
func TestUndoAdvisesEvict(t *testing.T) {
	tier.Long(t)
	u := startUndoTest(t)
	value := strings.Repeat("v", 1000)
	u.each(300, "SET item:%d "+value)
	u.send("FLUSHALL")
	u.each(600, "SET page:%d "+value+" EX 9000")
	used, _ := client.ParseInfo(u.send("INFO memory")).Int("used_memory")
	u.send("CONFIG SET maxmemory " + strconv.FormatInt(used+100_000, 10))

	const flush = "--command FLUSHALL --yes"
	if out := u.undo("", exitFailed, flush, "OOM the keys need"); strings.Contains(out, "--evict") {
		t.Errorf("noeviction makes no room:\n%s", out)
	}
	u.undo("", exitFailed, flush+" --evict", "is noeviction")
	u.undo("", exitUsage, flush+" --evict --write-to redis://"+u.addr, "--evict does not go with --write-to")

	u.send("CONFIG SET maxmemory-policy volatile-lru")
	u.undo("", exitOK, "--command FLUSHALL --evict --dry-run --json", `"to_evict_bytes":`)
	out := followAdvice(t, u.undo("", exitFailed, flush, "nothing was changed", " --evict "))
	for _, want := range []string{"will evict about", "Changed 300 keys", "none of the undo's own"} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in\n%s", want, out)
		}
	}
	u.expect("EXISTS item:0 item:299", "2")
}

// TestEvictionsOfACluster: the evictions of all groups are added up.
func TestEvictionsOfACluster(t *testing.T) {
	var reports []*undoReply
	for _, key := range []string{"b", "a"} {
		r := &undoReply{}
		r.Evicted = 10
		r.Evictions = past.Evictions{ToEvict: 9, ToEvictBytes: 1 << 20, OwnEvicted: 1}
		r.FirstOwnEvicted = []past.KeyName{{Key: key}}
		reports = append(reports, r)
	}
	text := undoText{undoReply: new(sumOfReports(reports))}
	text.toEvict()
	text.evicted()
	want := "\nTo make room, maxmemory-policy will evict about 18 keys with 2.0 MB.\n" +
		"Evicted 20 keys, with 2 of the undo's own:\n  db 0  \"a\"\n  db 0  \"b\"\n"
	if got := text.String(); got != want {
		t.Errorf("got %q", got)
	}
}
