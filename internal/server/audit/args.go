package audit

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/units"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/config"
)

const (
	mostWords = 40  // arguments that a message shows
	mostBytes = 128 // of each of them
	redacted  = "(redacted)"
)

// showFunc reports whether argument i may be logged. args lacks the command's name.
type showFunc func(args [][]byte, i int) bool

var shows = [...]showFunc{
	command.AuditAll: showAll, command.AuditSettings: config.MayShow, command.AuditRules: showRule,
	command.AuditKeywords: showOption,
}

func showAll([][]byte, int) bool { return true }

// showRule hides the ACL rules that add or remove a password or its hash.
func showRule(args [][]byte, i int) bool { return !bytes.ContainsAny(args[i], "><#!") }

// options are the words of the PAST commands that say what kind of request it was.
var options = []string{
	"before", "since", "until", "latest", "id", "prefix", "key", "keys", "user", "client", "command", "dryrun",
	"unnamed", "addr", "exact", "cause", "except", "db", "onconflict", "byfield", "onlyfield", "whole", "partial",
	"writeto", "writeuser", "writepassword", "aftercopy", "count", "missing", "alldbs", "inparts", "evict",
}

var cursors = regexp.MustCompile(`^\d+:\d+(,\d+:\d+)*$`)

// showOption shows those words, the policy for conflicts, and points that are times or cursors. The
// other arguments may have values of keys, such as the secret that a PAST.FORGET is to erase.
func showOption(args [][]byte, i int) bool {
	isOneOf := func(at int, words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return hasWord(args[at:at+1], word) })
	}
	switch {
	case i > 0 && isOneOf(i-1, "writepassword"):
		return false
	case isOneOf(i, options...):
		return true
	case i == 0 || isOneOf(i-1, "since", "until", "before"): // PAST.RESTORE begins with its point
		_, err := units.ParseTime(string(args[i]), time.Now())
		return err == nil || cursors.Match(args[i])
	}
	return isOneOf(i-1, "onconflict") && isOneOf(i, "keep", "merge", "overwrite")
}

func hasWord(args [][]byte, word string) bool {
	return slices.ContainsFunc(args, func(a []byte) bool { return ascii.EqualFold(a, []byte(word)) })
}

// describe returns the arguments for a message.
func describe(args [][]byte, show showFunc) string {
	var words []string
	for i, a := range args[:min(len(args), mostWords)] {
		if show(args, i) {
			words = append(words, shorten(string(a[:min(len(a), mostBytes+1)])))
		} else {
			words = append(words, redacted)
		}
	}
	if len(args) > mostWords {
		words = append(words, "...")
	}
	return strings.Join(words, " ")
}

func shorten(text string) string {
	if len(text) > mostBytes {
		return text[:mostBytes] + "..."
	}
	return text
}
