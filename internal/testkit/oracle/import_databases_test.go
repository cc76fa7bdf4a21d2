package oracle

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestImportIntoDatabases checks that a server gets each key in its database. A server with too few
// databases, or with keys in any database, is left as it is.
func TestImportIntoDatabases(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.aof")
	var file []byte
	for _, line := range []string{
		"SELECT 3", "SET three 1", "MULTI", "SET three 2", "SELECT 1", "SET one 1", "EXEC", "SELECT 0",
	} {
		file = wire.AppendCommand(file, wire.Bytes(strings.Fields(line)...))
	}
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ databases, before, fails, has string }{
		{"2", "", "there is data in database 3, and the server's setting databases is lower than 4", ""},
		{"4", "", "", "db1:keys=1,expires=0,avg_ttl=0\r\ndb3:keys=1"},
		{"4", "2", "it has 1 keys already", "db2:keys=1"},
	} {
		srv := proc.ForTest(t, "--databases", c.databases)
		conn, err := srv.Dial()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if c.before != "" {
			for _, args := range [][]string{{"SELECT", c.before}, {"SET", "k", "v"}} {
				if _, err := conn.Must(args...); err != nil {
					t.Fatal(err)
				}
			}
		}
		o := fromredis.Options{AOF: path, Addr: srv.Addr}
		o.ConnectTo = client.Dial
		_, err = fromredis.Run(t.Context(), o)
		if (err == nil) != (c.fails == "") || err != nil && !strings.Contains(err.Error(), c.fails) {
			t.Errorf("%+v: %v", c, err)
		}
		info, err := conn.Must("INFO", "keyspace")
		got := strings.TrimSpace(strings.TrimPrefix(info.Text(), "# Keyspace"))
		if err != nil || !strings.HasPrefix(got, c.has) || c.has == "" && got != "" {
			t.Errorf("%+v: the server has %q, %v", c, got, err)
		}
	}
}
