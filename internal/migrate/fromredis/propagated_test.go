package fromredis_test

import (
	"bytes"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
)

// TestStreamDatabase follows a server that is itself a replica. Its stream has no SELECT: only the
// copy says which database is selected. The import stops and continues twice.
func TestStreamDatabase(t *testing.T) {
	fullCopy := func(db string) string {
		var file bytes.Buffer
		if err := rdb.NewFileWriter(&file, rdb.Redis, false, "repl-stream-db", db).End(); err != nil {
			t.Fatal(err)
		}
		mark := strings.Repeat("m", 40)
		return "+FULLRESYNC " + mark + " 7\r\n$EOF:" + mark + "\r\n" + file.String() + mark
	}
	const lost = "+FULLRESYNC another 0\r\n"
	for chosen, want := range map[bool]string{false: "3 a 3", true: "0 a 3"} {
		more := "+CONTINUE\r\n" + aof("INCR a")
		addr := primary(t, fullCopy("3")+aof("INCR a"), more, lost, more, lost)
		o := fromredis.Options{To: filepath.Join(t.TempDir(), "new"), Shards: 1, Follow: true}
		if chosen {
			o.Chosen, o.DB = true, 3
		}
		for range 2 {
			o.From = &fromredis.Source{Addr: addr}
			if _, err := fromredis.Run(t.Context(), o); !errors.Is(err, fromredis.ErrLost) {
				t.Fatal(err)
			}
		}
		if got := stored(t, o.To); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}

	_, err := fromredis.Run(t.Context(), fromredis.Options{
		From: &fromredis.Source{Addr: primary(t, fullCopy("x"), lost)},
		To:   filepath.Join(t.TempDir(), "new"), Follow: true,
	})
	if err == nil || !strings.Contains(err.Error(), `repl-stream-db "x"`) {
		t.Errorf("a database that is no number: %v", err)
	}
}

// TestPropagatedForms imports commands that Redis writes into its append-only file, but would
// refuse from a client.
func TestPropagatedForms(t *testing.T) {
	path := write(t, filepath.Join(t.TempDir(), "a.aof"), aof(
		"XADD s 1-1 LIMIT 1", "XADD s 2-1 f 1", "XADD s 3-1 f 1", "XADD s MAXLEN = 2 LIMIT 1 4-1 f 1",
		"XADD t 1-1 f 1", "XADD t 2-1 f 1", "XADD t 3-1 f 1", "xtrim t limit 1 minid = 3-1",
	))
	to := filepath.Join(t.TempDir(), "new")
	if _, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, To: to, Shards: 1}); err != nil {
		t.Fatal(err)
	}
	same(t, ask(t, to, "XLEN s", "XLEN t"), "2", "1")
}

// TestManyArguments imports a command with more arguments than a client of kevy may send.
func TestManyArguments(t *testing.T) {
	path := write(t, filepath.Join(t.TempDir(), "a.aof"),
		aof("SET a 1")+"*1048577\r\n$3\r\nDEL\r\n"+strings.Repeat("$1\r\na\r\n", 1<<20))
	r, err := fromredis.Run(t.Context(), fromredis.Options{AOF: path, DryRun: true})
	if err != nil || r.Commands != 2 {
		t.Errorf("%+v, %v", r, err)
	}
}
