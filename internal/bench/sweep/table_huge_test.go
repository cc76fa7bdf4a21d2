package sweep

import (
	"regexp"
	"strings"
	"testing"

	table "github.com/kevydb/kevy/internal/command"
)

// neverSmall has the commands that need no cell with a huge key, by reason.
var neverSmall = map[string]string{
	"reads the whole value": "get mget getex digest lcs dump migrate hgetall hvals smembers sunion zunion",
	"replaces or removes the whole value": "set setex psetex mset msetex getset getdel del unlink delex delifeq " +
		"restore restore-asking",
	"logs its whole result, as the cells whole/ do":       "copy move renamenx zunionstore bitop",
	"needs a number, which is never huge":                 "incr decr incrby decrby incrbyfloat increx",
	"needs a HyperLogLog, which has at most 12 kB":        "pfadd pfcount pfmerge pfdebug",
	"runs other commands, as each cell in a script does":  "eval eval_ro evalsha evalsha_ro fcall fcall_ro",
	"reads the log: kevy bench past measures it":          "past.log past.restore",
	"has a cursor in the place of a key":                  "clusterscan",
	"is object|idletime under another eviction policy":    "object|freq",
	"reads no value, and is refused in MULTI and scripts": "watch",
}

func TestEveryCommandHasAHugeCell(t *testing.T) {
	measured, excused := map[string]bool{}, map[string]bool{}
	for _, c := range choose(regexp.MustCompile("^(huge|whole)/")) {
		for _, command := range parseRow(c.row) {
			measured[lookup(t, command).Name] = true
		}
	}
	for _, names := range neverSmall {
		for name := range strings.FieldsSeq(names) {
			excused[name] = true
		}
	}

	for _, c := range table.All() {
		takesKey := (len(c.KeySpecs) > 0 || c.Keys != nil) && c.Flags&table.PubSub == 0
		if !takesKey || measured[c.Name] {
			continue
		}
		if !excused[c.Name] {
			t.Errorf("%s has no huge cell: add a row to table_huge.go, or a reason to neverSmall", c.Name)
		}
		delete(excused, c.Name)
	}
	for name := range excused {
		t.Errorf("%s needs no reason in neverSmall", name)
	}
}
