package fromredis

import (
	"testing"

	"github.com/kevydb/kevy/internal/client"
)

// The import finds its lag in the INFO of older and of newer kevy servers.
func TestLagInBothForms(t *testing.T) {
	for _, line := range []string{"slave", "repl_slave"} {
		info, err := replInfoOf(client.Info{
			"master_repl_offset": "9", "repl_shard0": "tail=9",
			line + "0": "ip=a,port=6379,frames_behind=7", line + "1": "ip=b,port=0,frames_behind=3",
		})
		if err != nil || info.behind != 3 {
			t.Errorf("with the lines %sN: %+v, %v", line, info, err)
		}
	}
}
