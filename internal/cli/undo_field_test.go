package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history/past"
)

// TestUndoLeadsToByField: a merge says what it has not repaired, and its advice repairs that.
func TestUndoLeadsToByField(t *testing.T) {
	u := startUndoTest(t)
	u.send(`SET a {"price":450,"stock":10}`, `SET b {"price":450}`, `SET c {"price":450}`, "HSET h price 450 stock 10",
		"CLIENT SETNAME bad", `SET a {"price":0,"stock":10}`, `SET b {"price":0}`, `SET c {"price":0}`,
		"HSET h price 0 stock 10",
		"CLIENT SETNAME shop", `SET a {"price":0,"stock":9}`, `SET c {"price":7}`, "HSET h price 0 stock 9")
	const bad = "--since -1h --client bad "
	u.undo("", exitUsage, bad+"--by-field --on-conflict keep", "--by-field is a merge")
	plan := u.undo("", exitOK, bad+"--dry-run", "repair 2 keys", "--dry-run --by-field")
	followAdvice(t, u.undo("", exitOK, bad+"--dry-run --by-field", "value .price", "0 -> 450", "7, was 450", "on purpose"))

	out := u.undo("", exitOK, bad+"--on-conflict merge --yes", "Changed 1 key", "Not repaired: 4 changes", "repair 2 keys")
	if strings.Contains(plan+out, "resolves") {
		t.Errorf("nothing is resolved:\n%s\n%s", plan, out)
	}
	out = followAdvice(t, out)
	u.expect("GET a", `{"price":450,"stock":9}`, "HGET h price", "450", "HGET h stock", "9", "GET c", `{"price":7}`)
	if history := followAdvice(t, out); !strings.Contains(history, "SET c .price: 0 -> 7") {
		t.Errorf("%s\n%s", out, history)
	}
}

// TestByFieldInATransaction: a MULTI on one key is one save, whose TTL each later save replaces.
func TestByFieldInATransaction(t *testing.T) {
	u := startUndoTest(t)
	for i, fields := range []string{"price 450 stock 10", "price 0 stock 10", "price 0 stock 9"} {
		u.send(fmt.Sprint("CLIENT SETNAME v", i), "MULTI", "HSET h "+fields, fmt.Sprint("EXPIRE h ", 1000+i), "EXEC")
	}
	u.undo("", exitOK, "--since -1h --client v1 --by-field --yes", "Changed 1 key, with 0 conflicts")
	u.expect("HGET h price", "450", "HGET h stock", "9")
}

func TestHistoryShowsChangedFields(t *testing.T) {
	long := strings.Repeat("x", 100)
	var changes []past.LogEntry
	for _, step := range [][2]string{
		{`SET k {}`, `SET k "{}"`},
		{`SET k {"a":{"\u001b":1}}`, `SET k .a: (none) -> {"\u001b":1}`},
		{"PERSIST k", "PERSIST k"},
		{`SET k {"a":{"\u001b":2}} PXAT 5`, `SET k .a."\x1b": 1 -> 2 PXAT 5`},
		{"DEL k", "DEL k"},
		{"HSET k a 1 b {}", `HSET k a 1 b "{}"`},
		{"HSET k a 1 b {}", "HSET k (no field has changed)"},
		{`HSET k a 2 b {"n":1} c ` + long, "HSET k a: 1 -> 2, b .n: (none) -> 1, c: " + long[:60] + "..."},
		{"HSET k a 2 c " + long + "y", "HSET k c: ..." + long[:20] + " -> ..." + long[:20] + "y"},
	} {
		changes = slices.Insert(changes, 0, past.LogEntry{Effect: strings.Fields(step[0])})
		if got := effectTexts(changes, nil)[0]; got != step[1] {
			t.Errorf("%s is shown as\n%s, want\n%s", step[0], got, step[1])
		}
	}
}
