package fromredis

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine/harm"
)

func TestLossOf(t *testing.T) {
	const restarted = "role:master run_id:other "
	for _, c := range []struct {
		what, info, replid string
		reached            int64
		want               harm.Loss
	}{
		{"the same stream, without INFO", "", "old", 0, harm.LostNothing},
		{"another stream, without INFO", "", "new", 500, harm.LostUnknown},
		{"a dropped backlog", "role:master run_id:same second_repl_offset:-1", "new", 500, harm.LostNothing},
		{"a time as a replica", "role:master run_id:same second_repl_offset:9", "new", 500, harm.LostUnknown},
		{"a dump with all", restarted + "master_replid2:old second_repl_offset:501", "new", 500, harm.LostNothing},
		{"an older dump", restarted + "master_replid2:old second_repl_offset:500", "new", 500, harm.LostRecent},
		{"both have crashed", restarted + "master_replid2:old second_repl_offset:500", "new", 0, harm.LostUnknown},
		{"no data", restarted + "rdb_last_load_keys_loaded:0 aof_enabled:0", "new", 500, harm.LostEverything},
		{"an AOF", restarted + "rdb_last_load_keys_loaded:0 aof_enabled:1", "new", 500, harm.LostUnknown},
	} {
		info := client.ParseInfo(strings.ReplaceAll(c.info, " ", "\r\n"))
		if got, _ := lossOf(info, c.replid, &linkRecord{Replid: "old", RunID: "same"}, c.reached); got != c.want {
			t.Errorf("%s: Redis has lost %s, want %s", c.what, got, c.want)
		}
	}
}

// TestCheckpoints: after a day, each offset is found to within a hundredth of its age.
func TestCheckpoints(t *testing.T) {
	const day = 86_400_000
	var list checkpoints
	for ms := int64(0); ms <= day; ms += 100 {
		list.add(checkpoint{offset: ms, ms: ms})
	}
	for age := int64(1); age < day; age *= 3 {
		before, after, ok := list.around(day - age)
		if !ok || before.offset > day-age || after.ms-before.ms > age/100+100 || len(list) > mostCheckpoints {
			t.Errorf("%d ms ago: between %d and %d, of %d checkpoints", age, before.ms, after.ms, len(list))
		}
	}
}
