package command

import (
	"fmt"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
)

// TestOracleLag puts a cursor and a hole at every place of a stream, which is trimmed to each
// length. It compares the lag and the count with Redis, before and after a read.
func TestOracleLag(t *testing.T) {
	o, h := oracleAt(t, proc.PeerForTest(t, "redis88")), newHarness(t, 1)
	for i := range 5 * 5 * 10 * 2 {
		length, hole := i%5, 2*(i/5%5)
		cursor, counter := i/25%10, []int{-1, 20}[i/250]
		script := []string{
			"DEL x", "XADD x 2 f v", "XADD x 4 f v", "XADD x 6 f v", "XADD x 8 f v", "XSETID x 8 ENTRIESADDED 50",
			fmt.Sprint("XDEL x ", hole), fmt.Sprint("XTRIM x MAXLEN ", length),
			fmt.Sprintf("XGROUP CREATE x g %d ENTRIESREAD %d", cursor, counter),
			"XINFO GROUPS x", "XREADGROUP GROUP g c COUNT 1 STREAMS x >", "XINFO GROUPS x",
		}
		for n, line := range script {
			if got, want := h.exec(fields(line)), o.run(t, fields(line)); got != want {
				t.Fatalf("%q\n got  %q\n want %q", script[:n+1], got, want)
			}
		}
	}
}
