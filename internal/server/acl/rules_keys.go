package acl

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/prefixset"
	"github.com/kevydb/kevy/internal/command"
)

// access is what a request does with a key. Zero is for commands such as EXISTS, which any rule
// about the key allows.
type access uint8

const (
	reads access = 1 << iota
	writes
)

// keyRule is a pattern of keys, and the access that it allows.
type keyRule struct {
	pattern []byte
	access  access
}

// keyRules say which keys may be used. A single rule must allow all that a request does to a key.
type keyRules struct {
	all  bool // the rule ~*
	list []keyRule

	byAccess [reads | writes + 1]keyMatcher
}

// keyMatcher has the patterns that allow one kind of access. Most have the form app:*, and a user
// may have thousands of these.
type keyMatcher struct {
	prefixes prefixset.Set
	globs    [][]byte
}

// keyRuleHead matches what stands before a pattern.
var keyRuleHead = regexp.MustCompile(`^(?i:%(r|w|rw|wr))?~`)

// add adds a rule that begins with ~ or %.
func (k *keyRules) add(word string) error {
	head := keyRuleHead.FindString(word)
	switch {
	case word == "~*":
		*k = keyRules{all: true}
		return nil
	case k.all:
		return errAllKeys
	case head == "", hasSpaces(word):
		return errSyntax
	}

	rule := keyRule{pattern: []byte(word[len(head):])}
	if head == "~" || strings.ContainsAny(head, "Rr") {
		rule.access |= reads
	}
	if head == "~" || strings.ContainsAny(head, "Ww") {
		rule.access |= writes
	}
	k.list = append(k.list, rule)
	return nil
}

func (k *keyRules) seal() {
	// Rules with the same pattern are one rule, at the place of the first: %R~a %W~a is ~a.
	merged, places := k.list[:0], map[string]int{}
	for _, r := range k.list {
		if at, known := places[string(r.pattern)]; known {
			merged[at].access |= r.access
		} else {
			places[string(r.pattern)] = len(merged)
			merged = append(merged, r)
		}
	}
	k.list = merged

	for need := range k.byAccess {
		k.byAccess[need] = k.matcherFor(access(need))
	}
}

func (k *keyRules) matcherFor(need access) (m keyMatcher) {
	for _, r := range k.list {
		if r.access&need != need {
			continue
		}
		if prefix, ok := bytes.CutSuffix(r.pattern, []byte("*")); ok && !bytes.ContainsAny(prefix, `*?[\`) {
			m.prefixes = append(m.prefixes, prefix)
		} else {
			m.globs = append(m.globs, r.pattern)
		}
	}
	m.prefixes = prefixset.Of(m.prefixes)
	return m
}

// allow reports whether the rules allow an access to a key. As in Redis, the star of %R~* does not
// match the empty key.
func (k *keyRules) allow(key []byte, need access) bool {
	m := &k.byAccess[need]
	return k.all || (len(key) > 0 && m.prefixes.Has(key)) ||
		slices.ContainsFunc(m.globs, func(glob []byte) bool { return command.Match(glob, key) })
}

// cover reports whether the rules allow an access to every key with a prefix.
func (k *keyRules) cover(prefix []byte, need access) bool {
	return k.all || k.byAccess[need].prefixes.Has(prefix)
}

func (k *keyRules) String() string {
	if k.all {
		return "~*"
	}
	heads := [...]string{reads: "%R~", writes: "%W~", reads | writes: "~"}
	var words []string
	for _, r := range k.list {
		word := heads[r.access] + string(r.pattern)
		if word == "~*" { // from %R~* %W~*. It lacks the empty key, and other patterns may follow it.
			word = "%RW~*"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

var starRule = regexp.MustCompile(`(^| \(?)%RW~\*( |$)`)

// AsListed returns rules as Redis shows them, which writes %RW~* as ~*. They may not load again.
func AsListed(rules string) string { return starRule.ReplaceAllString(rules, "$1~*$2") }
