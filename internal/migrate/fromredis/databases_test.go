package fromredis_test

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// stored returns the strings that a directory has, as "database key value".
func stored(t *testing.T, dir string) string {
	t.Helper()
	e, _, err := engine.Open(engine.Options{Databases: 16, Log: log.Options{Dir: dir}})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close(true) //nolint:errcheck // over
	c, w := e.NewCtx(), resp.Writer{}
	do := func(args ...string) []string {
		w.Buf = w.Buf[:0]
		c.Cmd, c.W, c.Args = command.Lookup([]byte(args[0])), &w, nil
		for _, a := range args {
			c.Args = append(c.Args, []byte(a))
		}
		e.Run(c, new(engine.Ticket))
		return strings.Split(strings.TrimSpace(string(w.Buf)), "\r\n")
	}
	var all []string
	for db := range 16 {
		c.Select(db)
		for _, line := range do("keys", "*") {
			if !strings.ContainsAny(line[:1], "*$") {
				all = append(all, strconv.Itoa(db)+" "+line+" "+do("get", line)[1])
			}
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// TestDatabases imports an append-only file with several databases. All of them keep their numbers.
// If one is chosen, it becomes database 0, and what would move keys between it and others is
// refused.
func TestDatabases(t *testing.T) {
	const plain = "SET zero 1|SELECT 3|SET three 1|MULTI|SELECT 0|SET both 1|SELECT 3|SET both 2|EXEC|SET last 1"
	const moves = "SELECT 1|SET a 1|SET b 1|SET c 1|MOVE a 2|COPY b b2 DB 3|SELECT 3|COPY b2 own DB 3|SWAPDB 1 4|" +
		"SELECT 5|SET x 1|FLUSHDB|SET y 1"
	const all = -1
	for _, c := range []struct {
		commands string
		db       int
		want     string
	}{
		{plain, all, "0 both 1, 0 zero 1, 3 both 2, 3 last 1, 3 three 1"},
		{plain, 0, "0 both 1, 0 zero 1"},
		{plain, 3, "0 both 2, 0 last 1, 0 three 1"},
		{moves, all, "2 a 1, 3 b2 1, 3 own 1, 4 b 1, 4 c 1, 5 y 1"},
		{moves, 5, "0 y 1"},
		{moves, 1, "!it moves keys between databases"},
		{moves, 2, "!it moves keys between databases"},
		{moves, 3, "!it moves keys between databases"},
		{"SELECT 1|SET a 1|COPY a b DB 2|COPY a c DB 1|SWAPDB 2 3|FLUSHALL|SET a 1|COPY a c DB 1", 1, "0 a 1, 0 c 1"},
		{"EVAL redis.call('select',2)redis.call('set',KEYS[1],1) 1 a|SET b 1", all, "0 b 1, 2 a 1"},
		{"SELECT 2|EVAL redis.call('select',0)redis.call('set',KEYS[1],1) 1 a", 2, "!can't be imported"},
		{"SELECT 70000|FLUSHALL|SELECT 0|SET a 1", all, "0 a 1"},
	} {
		path := write(t, filepath.Join(t.TempDir(), "a.aof"), aof(strings.Split(c.commands, "|")...))
		to := filepath.Join(t.TempDir(), "new")
		o := fromredis.Options{AOF: path, To: to, Shards: 2, DB: max(0, c.db), Chosen: c.db != all}
		_, err := fromredis.Run(t.Context(), o)
		if bad, refused := strings.CutPrefix(c.want, "!"); refused {
			if err == nil || !strings.Contains(err.Error(), bad) {
				t.Errorf("%d of %s: %v", c.db, c.commands, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%d of %s: %v", c.db, c.commands, err)
			continue
		}
		if got := stored(t, to); got != c.want {
			t.Errorf("%d of %s:\n%s, want\n%s", c.db, c.commands, got, c.want)
		}
	}
}
