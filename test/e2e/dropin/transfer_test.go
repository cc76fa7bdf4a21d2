package dropin

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

// Both clients work on both servers. Redis announces a copy's length, and kevy marks its end.
func TestPipeAndRDB(t *testing.T) {
	theirs := filepath.Join(filepath.Dir(proc.NeedPeer(t, "redis88")), "redis-cli")
	var input strings.Builder
	for range 20_000 {
		fmt.Fprintf(&input, "SET %s v\r\n", rand.Text())
	}
	for _, s := range []*proc.Server{proc.ForTest(t), proc.PeerForTest(t, "redis88", "--repl-diskless-sync", "no")} {
		ours := kevyAs(t, "redis-cli")
		for _, stdin := range []string{input.String(), "", "PING\nGET\nPING"} {
			got, want := runClient(t, ours, s.Port, "--pipe", stdin), runClient(t, theirs, s.Port, "--pipe", stdin)
			if got != want {
				t.Errorf("--pipe\n got %#v\nwant %#v", got, want)
			}
		}
		if got := runClient(t, ours, s.Port, "--pipe --pipe-timeout 0.1", "*2\r\n$4\r\nECHO\r\n$999\r\n"); got.code != 1 {
			t.Errorf("half a command gives %#v", got)
		}

		file := filepath.Join(t.TempDir(), "backup.rdb")
		written := runClient(t, ours, s.Port, "--rdb "+file, "")
		runClient(t, ours, s.Port, "CONFIG SET requirepass secret", "")
		refused := runClient(t, ours, s.Port, "--rdb "+file, "")
		r, err := fromredis.Run(t.Context(), fromredis.Options{RDB: file, DryRun: true})
		if written.code != 0 || refused.code != 1 || err != nil || r.Values["string"] != 20_000 {
			t.Errorf("--rdb gives %#v, and without the password %#v; the file has %v, %v", written, refused, r.Values, err)
		}
	}
}
