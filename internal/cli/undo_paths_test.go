package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

const deploy = "--since -1h --client v2 "

// fill sends a command for each number below n. # stands for the number.
func (u *undoTest) fill(n int, line string) {
	var commands [][][]byte
	for i := range n {
		commands = append(commands, wire.Bytes(strings.Fields(strings.ReplaceAll(line, "#", fmt.Sprint(i)))...))
	}
	if _, err := u.conn.Pipeline(commands); err != nil {
		u.t.Fatal(err)
	}
}

// followGoal runs the command that the output offers for a goal.
func followGoal(t *testing.T, out, goal string) string {
	t.Helper()
	_, rest, found := strings.Cut(out, goal)
	if !found {
		t.Fatalf("%q is missing in:\n%s", goal, out)
	}
	return followAdvice(t, strings.Split(rest, "\n")[1])
}

func TestPlanLeadsToOnlyField(t *testing.T) {
	tier.Long(t)
	u := startUndoTest(t)
	u.fill(300, `SET product:# {"price":450,"stock":1#,"at":1}`)
	u.send("SET visits 1", "HSET h price 450 stock 10", "CLIENT SETNAME v2", "INCR visits", "HSET h price 0 stock 9",
		"HSET order:7 user 3 total 450 status new")
	u.fill(300, `SET product:# {"price":0,"stock":#,"at":2#}`)
	u.send("CLIENT SETNAME v3", "HSET order:7 user 3 total 450 status paid")

	plan := u.undo("n\n", exitFailed, deploy, ".price  301 keys  450 -> 0\n", "and other values")
	if strings.Contains(plan, "--by-field") {
		t.Errorf("the new order is no reason for --by-field:\n%s", plan)
	}
	u.undo("", exitFailed, deploy+"--only-field .price --only-field .prize --yes",
		"have not changed the path .prize", "They have changed .price, .stock, .at")
	u.undo("", exitUsage, deploy+"--only-field .items[0]", ".items is an array")
	u.undo("", exitUsage, deploy+"--only-field price --on-conflict keep", "--only-field is a merge")
	u.expect("HGET h price", "0")

	out := followGoal(t, plan, "To repair only one path")
	u.expect("GET product:7", `{"price":450,"stock":7,"at":27}`, "HGET h price", "450", "HGET h stock", "9",
		"GET visits", "2")
	u.undo("", exitOK, deploy+"--only-field price --yes", "No key has to change")

	u.send(`SET product:7 {"price":450,"stock":6,"at":3}`)
	_, back, _ := strings.Cut(out, "To take this back: ")
	followAdvice(t, strings.Split(back, "\n")[0])
	u.expect("GET product:7", `{"price":0,"stock":6,"at":3}`, "HGET h price", "0")

	u.undo("", exitOK, deploy+"--by-field --yes")
	u.expect("HGET order:7 total", "450", "HGET order:7 status", "paid", "HGET h stock", "10")
}

func TestPathsOfALargePlan(t *testing.T) {
	tier.Long(t)
	u := startUndoTest(t)
	u.fill(3000, `SET p:# {"price":450}`)
	u.send("CLIENT SETNAME v2")
	u.fill(3000, `SET p:# {"price":0}`)
	u.send("CLIENT SETNAME v3")
	u.fill(3000, `SET p:# {"price":0,"n":1}`)
	u.undo("", exitOK, deploy+"--dry-run", ".price  about ", "repair about ")
	u.undo("", exitOK, deploy+"--dry-run --by-field", ".price  3000 keys")
}

func TestOddPathsStayText(t *testing.T) {
	tier.Long(t)
	u := startUndoTest(t)
	const object = `{"a.b":{"it's\"$(x)<b>\u001b":%d},"list":[%[1]d]}`
	u.send("SET k "+fmt.Sprintf(object, 1), "CLIENT SETNAME v2", "SET k "+fmt.Sprintf(object, 0))
	u.undo("", exitFailed, deploy+"--only-field .list.n --yes", ".list is an array")
	plan := u.undo("n\n", exitFailed, deploy, `."a.b"."it's\"$(x)<b>\x1b"  1 key`)
	followGoal(t, plan, "To repair only one path")
	u.expect("GET k", strings.Replace(fmt.Sprintf(object, 1), "[1]", "[0]", 1))
}

func TestTimestampsHideNoPrice(t *testing.T) {
	tier.Long(t)
	u := startUndoTest(t)
	u.fill(300, `SET cart:# {"price":450,"at":1}`)
	u.send("CLIENT SETNAME v2")
	u.fill(300, `SET cart:# {"price":0,"at":2}`)
	u.send("CLIENT SETNAME v3", `SET cart:99 {"price":450,"at":3}`, `SET cart:98 {"price":500,"at":3}`)
	u.fill(300, `SET cart:# {"price":0,"at":4}`)
	u.send(`SET cart:97 {"price":500,"at":5}`, "CLIENT SETNAME v2", `SET cart:97 {"price":0,"at":6}`)

	out := u.undo("", exitOK, deploy+"--by-field --yes")
	_, result, _ := strings.Cut(out, "Not repaired")
	for _, line := range []string{
		`"cart:99" value .price 0, was 450; somebody else has written the bad value again`,
		`"cart:97" value .price 500, was 450`,
	} {
		if !strings.Contains(strings.Join(strings.Fields(result), " "), line) {
			t.Errorf("%s is missing in:\n%s", line, result)
		}
	}

	var later undoReply
	if err := json.Unmarshal([]byte(followGoal(t, result, "To list all")), &later); err != nil {
		t.Fatal(err)
	}
	if later.Keys != 0 || len(later.FirstOverwritten) != 3 {
		t.Errorf("after the undo: %+v", later.Result)
	}
}

func TestSessionsThatStayWrong(t *testing.T) {
	u := startUndoTest(t)
	u.send(`SET php:1 role|s:5:"admin";n|i:1; EX 1000`, "CLIENT SETNAME v2", `SET php:1 role|s:0:"";n|i:1; EX 1001`,
		"CLIENT SETNAME v3", `SET php:1 role|s:0:"";n|i:2; EX 1002`)
	if out := u.undo("", exitOK, deploy+"--by-field --dry-run", "is no JSON object"); strings.Contains(out, "resolves") {
		t.Errorf("nothing is resolved:\n%s", out)
	}
}

func TestSessionThatOutlivesItsTTL(t *testing.T) {
	tier.Long(t)
	u := startUndoTest(t)

	// On a busy machine the first TTL may pass before the deploy has renewed it.
	var ttl time.Duration
	for reply := ""; reply != "OK"; {
		ttl += 100 * time.Millisecond
		u.send("CLIENT SETNAME v1", fmt.Sprint(`SET s:1 {"role":"admin","n":1} PX `, ttl.Milliseconds()))
		reply = u.send("CLIENT SETNAME v2", `SET s:1 {"role":"","n":2} XX EX 9000`)
	}
	time.Sleep(ttl + 10*time.Millisecond)
	u.send("CLIENT SETNAME v3", `SET s:1 {"role":"","n":3} EX 9000`, "CLIENT SETNAME v2", "SET other 1")

	out := u.undo("", exitOK, deploy+"--by-field --yes", "kept the key beyond its former TTL")
	followGoal(t, out, "outlived their former TTL")
	u.expect("GET s:1", `{"role":"admin","n":3}`)
}

// The good values are older than the log, as they are after the first copy from a Redis.
func TestHistoryComparesWithTheOldestState(t *testing.T) {
	tier.Long(t)
	u := startUndoTest(t)
	session := strings.Repeat("x", 100) + "role|s:%s"
	u.send(`SET json {"price":450}`, "HSET hash price 450 stock 10", "SET php "+fmt.Sprintf(session, "admin"))
	time.Sleep(5 * time.Millisecond)
	u.send("PAST.FORGET BEFORE latest")
	time.Sleep(5 * time.Millisecond)
	u.send(`SET json {"price":0}`, "HSET hash price 0 stock 10", "SET php "+fmt.Sprintf(session, "guest"))
	for key, want := range map[string]string{
		"json": "SET json .price: 450 -> 0", "hash": "HSET hash price: 450 -> 0\n", "php": "role|s:admin",
	} {
		if _, out, _ := proc.Run(t, "history", "--addr", u.addr, key); !strings.Contains(out, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
}
