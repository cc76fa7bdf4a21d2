package audit

import (
	"bytes"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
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
}

// showOption shows only those words. The other arguments may have values of keys, such as the
// secret that a PAST.FORGET is to erase.
func showOption(args [][]byte, i int) bool {
	return slices.ContainsFunc(options, func(word string) bool { return hasWord(args[i:i+1], word) })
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
