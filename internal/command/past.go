package command

import (
	"bytes"
	"slices"
	"strconv"
)

// RestoreOption returns the option of PAST.RESTORE that a word is, in lower case, or "". Other
// spellings of DRYRUN count too: taken for a key, such a word would let a dry run write.
func RestoreOption(word []byte) string {
	for _, option := range []string{"missing", "alldbs", "inparts", "evict"} {
		if equalFold(word, option) {
			return option
		}
	}
	if IsDryRun(word) {
		return "dryrun"
	}
	return ""
}

// IsDryRun reports whether a word is DRYRUN, DRY-RUN, DRY_RUN or --dry-run.
func IsDryRun(word []byte) bool {
	word = bytes.TrimPrefix(word, []byte("--"))
	return equalFold(word, "dryrun") || equalFold(word, "dry-run") || equalFold(word, "dry_run")
}

// OnlyPlans reports whether the request of a command that erases history is a dry run.
func OnlyPlans(args [][]byte) bool {
	return slices.ContainsFunc(args, func(arg []byte) bool { return equalFold(arg, "dryrun") })
}

// RestoreKeys returns the range of args that has the keys of a PAST.RESTORE with KEY or KEYS. The
// options follow the keys. ok is false if the request names no keys.
func RestoreKeys(args [][]byte) (from, to int, ok bool) {
	switch {
	case len(args) < 4:
	case equalFold(args[2], "key"):
		to = len(args)
		for to > 4 && RestoreOption(args[to-1]) != "" {
			to--
		}
		return 3, to, true
	case equalFold(args[2], "keys"):
		if n, err := strconv.Atoi(string(args[3])); err == nil && n > 0 && n <= len(args)-4 {
			return 4, 4 + n, true
		}
	}
	return 0, 0, false
}

// pastRestoreKeys finds the keys of PAST.RESTORE.
func pastRestoreKeys(args [][]byte, pos []int) ([]int, bool) {
	from, to, _ := RestoreKeys(args)
	for i := from; i < to; i++ {
		pos = append(pos, i)
	}
	return pos, true
}

// The options of PAST.UNDO: those with one value, those that can be repeated, and those without a
// value.
var (
	undoSingles = []string{
		"since", "until", "command", "cause", "id", "db", "onconflict", "count", "newid",
		"writeto", "writeuser", "writepassword",
	}
	undoLists = []string{"client", "user", "addr", "prefix", "key", "except", "onlyfield"}
	undoFlags = []string{"partial", "whole", "exact", "unnamed", "aftercopy", "byfield", "evict"}

	undoOptions = slices.Concat(undoSingles, undoLists)
)

// UndoOptions returns the options of a PAST.UNDO by their names in lower case. lists has those that
// can be repeated. wrong is the position in args of an option that is unknown, is repeated, or
// lacks its value. wrong is 0 if all options are valid.
func UndoOptions(args [][]byte) (options map[string][]byte, lists map[string][]string, wrong int) {
	options, lists = map[string][]byte{}, map[string][]string{}
	for i := 1; i < len(args); i++ {
		if IsDryRun(args[i]) {
			options["dryrun"] = nil
			continue
		}
		isNamed := func(name string) bool { return equalFold(args[i], name) }
		if n := slices.IndexFunc(undoFlags, isNamed); n >= 0 {
			options[undoFlags[n]] = nil
			continue
		}
		n := slices.IndexFunc(undoOptions, isNamed)
		if n < 0 || i+1 == len(args) {
			return nil, nil, i
		}
		option := undoOptions[n]
		if _, repeated := options[option]; repeated {
			return nil, nil, i
		}
		i++
		if n >= len(undoSingles) {
			lists[option] = append(lists[option], string(args[i]))
		} else {
			options[option] = args[i]
		}
	}
	return options, lists, 0
}

// FlagsOf returns the flags of a request. PAST.UNDO with DRYRUN or WRITETO does not write to this
// store, so a replica takes it.
func (c *Command) FlagsOf(args [][]byte) Flags {
	if c.Name != "past.undo" {
		return c.Flags
	}
	options, _, _ := UndoOptions(args)
	_, dryRun := options["dryrun"]
	if _, remote := options["writeto"]; dryRun || remote {
		return c.Flags &^ Write
	}
	return c.Flags
}
