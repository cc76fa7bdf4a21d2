package acl

import (
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
)

// selector is a set of permissions. A request is allowed if a single selector of the user allows
// all of it. A selector stores only its rules. The tables that make checks quick are derived from
// them by seal.
type selector struct {
	commands commandRules
	keys     keyRules
	channels channelRules
}

// synonyms has the rules that are other words for a rule with a sign.
var synonyms = map[string]string{"allcommands": "+@all", "nocommands": "-@all", "allkeys": "~*", "allchannels": "&*"}

func newSelector(allChannels bool) *selector {
	return &selector{channels: channelRules{all: allChannels}}
}

// clone returns a selector to which rules can be added.
func (s *selector) clone() *selector {
	c := *s
	c.commands.list = slices.Clone(s.commands.list)
	c.keys.list = slices.Clone(s.keys.list)
	c.channels.list = slices.Clone(s.channels.list)
	return &c
}

// add adds a rule of one word. REQUIRES: word is not empty.
func (s *selector) add(word string) error {
	name := ascii.Lower(word)
	if signed, ok := synonyms[name]; ok {
		word = signed
	}
	switch word[0] {
	case '+', '-':
		return s.commands.add(word)
	case '~', '%':
		return s.keys.add(word)
	case '&':
		return s.channels.add(word[1:])
	}

	switch {
	case name == "resetkeys":
		s.keys = keyRules{}
	case name == "resetchannels":
		s.channels = channelRules{}
	case name == "alldbs": // Valkey writes this default into its ACL files
	case name == "resetdbs", strings.HasPrefix(name, "db="):
		return errDatabases
	default:
		return errSyntax
	}
	return nil
}

// seal makes the selector ready for checks. It must not change afterwards.
func (s *selector) seal() {
	s.commands.seal()
	s.keys.seal()
	s.channels.seal()
}

// allowsAll reports whether no request needs a check.
func (s *selector) allowsAll() bool { return s.commands.allowAll() && s.keys.all && s.channels.all }

// String returns the rules as files have them.
func (s *selector) String() string {
	words := []string{s.keys.String(), "resetchannels", s.channels.String(), s.commands.String()}
	if s.channels.all {
		words[1] = ""
	}
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " ")
}

func hasSpaces(s string) bool { return strings.ContainsFunc(s, isSpace) }

// isSpace reports whether Redis takes r for a space. Spaces of Unicode may be part of a pattern.
func isSpace(r rune) bool { return r == 0 || r == ' ' || (r >= '\t' && r <= '\r') }
