package acl

import (
	"slices"
	"strings"
)

// Redis and Valkey have commands and categories that kevy lacks. Their ACL files may name these.
// Such a rule is kept and shown, and changes no permission. Any other unknown name is refused: it
// may be a misspelt "-flushall", which the user relies on.
var (
	absentCommands = strings.Fields(`
		vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
		arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset
		arnext arop arring arscan arseek arset
		client|capa client|import-source trimslots
		cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations cluster|migrateslots
		cluster|migration cluster|slot-stats cluster|syncslots`)

	// absentModules begin the commands of the modules that are distributed with Redis 8.
	absentModules = strings.Fields("json. ft. _ft. search. ts. timeseries. bf. cf. cms. topk. tdigest.")

	absentCategories = strings.Fields("array json search timeseries bloom cuckoo cms topk tdigest")
)

// isAbsent reports whether name, in lower case, is a command or an @category that only other
// servers have.
func isAbsent(name string) bool {
	if category, ok := strings.CutPrefix(name, "@"); ok {
		return slices.Contains(absentCategories, category)
	}
	return slices.Contains(absentCommands, name) && find(name) == nil ||
		slices.ContainsFunc(absentModules, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}
