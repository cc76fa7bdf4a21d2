package livecopy_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/kevydb/kevy/internal/migrate/livecopy"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/mirror"
)

// TestCopyDatabases copies a server with several databases, follows it while databases are emptied
// and exchanged, and continues the copy later.
func TestCopyDatabases(t *testing.T) {
	tier.Long(t)
	src := serve(t, "--shards", "3", "--databases", "16")
	c := dial(t, src)
	digests := func(c *wire.Conn) (all string) {
		for db := range 5 {
			do(t, c, fmt.Sprint("SELECT ", db))
			all += digest(t, c) + "; "
		}
		return all
	}
	for db := range 4 {
		do(t, c, fmt.Sprint("SELECT ", db))
		write(t, c, db, 40)
	}
	to := filepath.Join(t.TempDir(), "copy")
	options := livecopy.Options{From: &mirror.Mirror{Addr: src.Addr}, To: to, Follow: true}
	end := run(t, options)
	for _, line := range []string{"SWAPDB 0 2", "SELECT 1", "FLUSHDB", "SET only 1", "SELECT 3", "MOVE n1 4"} {
		do(t, c, line)
	}
	write(t, c, 5, 20)
	end()

	do(t, c, "SELECT 4")
	write(t, c, 6, 20)
	options.From = &mirror.Mirror{Addr: src.Addr}
	if r := run(t, options)(); r.Copies != 0 {
		t.Errorf("%d new copies", r.Copies)
	}

	copied, err := proc.StartKevy(to, "--databases", "16")
	if err != nil {
		t.Fatal(err)
	}
	defer copied.Kill() //nolint:errcheck // over
	if got, want := digests(dial(t, copied)), digests(c); got != want {
		t.Errorf("the copy has\n%s, the server\n%s", got, want)
	}
}
