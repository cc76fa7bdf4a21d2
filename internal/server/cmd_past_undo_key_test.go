package server

import (
	"strings"
	"testing"
)

// TestUndoOneKey: KEY leaves alone the keys whose names only begin with that of the key.
func TestUndoOneKey(t *testing.T) {
	c := start(t, testOptions{}).client()
	c.all("MSET {u}1 old {u}10 old {u}11 old", "ACL SETUSER shop on >pw ~cart:* +@all")
	then := moment()
	c.all("MSET {u}1 new {u}10 new")
	c.undo(1, 0, "SINCE", then, "KEY", "{u}1")
	c.want("MGET {u}1 {u}10", "*[old new]")

	c.all("FLUSHALL")
	c.undo(1, 0, "COMMAND", "FLUSHALL", "KEY", "{u}1")
	c.want("KEYS *", "*[{u}1]")

	c.want("PAST.UNDO SINCE "+then+" KEY {u}1 PREFIX cart:", "-ERR syntax error: give PREFIX or KEY*")
	c.all("AUTH shop pw")
	c.want("PAST.UNDO SINCE "+then+" KEY {u}1", "-NOPERM*")
	c.undo(0, 0, "SINCE", then, "KEY", "cart:1")
}

// TestUndoOneKeyPermission: KEY needs the permission for that key only, and shows no other key.
func TestUndoOneKeyPermission(t *testing.T) {
	s := start(t, testOptions{})
	admin, app := s.client(), s.client()
	admin.all("MSET app:1 old app:10 secret", "ACL SETUSER app on >pw ~app:1 +@all", "DEL app:1 app:10")
	app.all("AUTH app pw")
	plan := app.do("PAST.UNDO COMMAND DEL KEY app:1 DRYRUN")
	if !strings.Contains(plan, "keys :1 ") || strings.Contains(plan, "secret") || strings.Contains(plan, "app:10") {
		t.Errorf("the plan is %s", plan)
	}
	app.undo(1, 0, "COMMAND", "DEL", "KEY", "app:1")
	admin.want("MGET app:1 app:10", "*[old nil]")

	app.want("PAST.UNDO COMMAND DEL KEY app:10", "-NOPERM*")
	admin.has("ACL LOG 1", "object app:10")
}
