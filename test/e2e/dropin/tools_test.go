package dropin

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

func TestToolsTakeTheFlagsOfRedisCLI(t *testing.T) {
	s, kevy := proc.ForTest(t), kevyAs(t, "redis-cli")
	run := func(args ...string) {
		t.Helper()
		if code, _, stderr := proc.Run(t, append(args, "-p", fmt.Sprint(s.Port))...); code != 0 {
			t.Errorf("%s: %s", args, stderr)
		}
	}
	t.Setenv("REDISCLI_AUTH", "of another server")
	run("history")
	runClient(t, kevy, s.Port, "", "SET k good\nFLUSHALL\nCONFIG SET requirepass secret\n")
	run("history", "-a", "secret")
	t.Setenv("REDISCLI_AUTH", "secret")
	run("undo", "--command", "FLUSHALL", "--yes")
	if got := runClient(t, kevy, s.Port, "GET k", ""); got.stdout != "good\n" {
		t.Errorf("%#v", got)
	}
}
