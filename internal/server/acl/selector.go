package acl

import (
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
)

// Kinds of access to keys.
const (
	reads = 1 << iota
	writes
)

// pattern is a pattern of keys, and the access that it allows.
type pattern struct {
	text   string
	access int
}

func (p pattern) String() string {
	switch p.access {
	case reads:
		return "%R~" + p.text
	case writes:
		return "%W~" + p.text
	}
	return "~" + p.text
}

// selector is a set of permissions. A command is allowed if a single selector of the user allows
// the command with all its keys and channels.
type selector struct {
	allKeys, allChannels bool
	future               bool     // commands of later versions are allowed too (+@all)
	allowed              []uint64 // a bit for each command, by id
	all                  bool     // every bit is set
	keys                 []pattern
	channels             []string
	firstArgs            map[int][]string // by command id: first arguments with which a forbidden command is allowed
	rules                []string         // rules about commands since the last +@all or -@all
}

func newSelector(allChannels bool) *selector {
	return &selector{allChannels: allChannels, allowed: make([]uint64, (len(command.All())+63)/64)}
}

func (s *selector) clone() *selector {
	c := *s
	c.allowed = slices.Clone(s.allowed)
	c.keys, c.channels, c.rules = slices.Clone(s.keys), slices.Clone(s.channels), slices.Clone(s.rules)
	c.firstArgs = make(map[int][]string, len(s.firstArgs))
	for id, words := range s.firstArgs {
		c.firstArgs[id] = slices.Clone(words)
	}
	return &c
}

// set applies one rule.
func (s *selector) set(op string) error {
	switch lower := ascii.Lower(op); {
	case lower == "allkeys" || lower == "~*":
		s.allKeys, s.keys = true, nil
	case lower == "resetkeys":
		s.allKeys, s.keys = false, nil
	case lower == "allchannels" || lower == "&*":
		s.allChannels, s.channels = true, nil
	case lower == "resetchannels":
		s.allChannels, s.channels = false, nil
	case lower == "allcommands" || lower == "+@all":
		s.setAll(true)
	case lower == "nocommands" || lower == "-@all":
		s.setAll(false)
	case lower == "alldbs": // Valkey writes it for every user; in kevy it always holds
	case lower == "resetdbs" || strings.HasPrefix(lower, "db="):
		return errDatabases
	case op == "":
		return errSyntax
	case (op[0] == '+' || op[0] == '-') && isAbsent(lower[1:]):
		s.addRule(op[:1], lower[1:])
	case op[0] == '~' || op[0] == '%':
		return s.addKeys(op)
	case op[0] == '&':
		return s.addChannels(op[1:])
	case strings.HasPrefix(op, "+@") || strings.HasPrefix(op, "-@"):
		return s.setCategory(ascii.Lower(op[2:]), op[0] == '+')
	case op[0] == '+':
		return s.allow(ascii.Lower(op[1:]))
	case op[0] == '-':
		row := find(ascii.Lower(op[1:]))
		if row == nil {
			return errUnknown
		}
		s.setRow(row, false)
		s.addRule("-", row.Name)
	default:
		return errSyntax
	}
	return nil
}

func (s *selector) setAll(on bool) {
	for i := range s.allowed {
		s.allowed[i] = 0
		if on {
			s.allowed[i] = ^uint64(0)
		}
	}
	s.all, s.future, s.rules, s.firstArgs = on, on, nil, nil
}

// addKeys applies a rule about keys: ~pattern, or %RW~pattern with the allowed access.
func (s *selector) addKeys(op string) error {
	if s.allKeys {
		return errAllKeys
	}

	p := pattern{text: op[1:], access: reads | writes}
	if op[0] == '%' {
		access, text, ok := strings.Cut(op[1:], "~")
		p = pattern{text: text}
		for _, c := range ascii.Upper(access) {
			bit := map[rune]int{'R': reads, 'W': writes}[c]
			if bit == 0 || p.access&bit != 0 {
				return errSyntax
			}
			p.access |= bit
		}
		if !ok || p.access == 0 {
			return errSyntax
		}
	}

	if hasSpaces(p.text) {
		return errSyntax
	}

	// A rule about the same pattern adds to its access.
	for i := range s.keys {
		if s.keys[i].text == p.text {
			s.keys[i].access |= p.access
			return nil
		}
	}
	s.keys = append(s.keys, p)
	return nil
}

func (s *selector) addChannels(text string) error {
	switch {
	case s.allChannels:
		return errAllChannels
	case hasSpaces(text):
		return errSyntax
	case !slices.Contains(s.channels, text):
		s.channels = append(s.channels, text)
	}
	return nil
}

func (s *selector) setCategory(name string, on bool) error {
	if !slices.Contains(Categories, name) {
		return errUnknown
	}
	sign := "-"
	if on {
		sign = "+"
	}
	s.addRule(sign, "@"+name)
	for _, row := range command.All() {
		if row.HasCategory(name) {
			s.setRow(row, on)
		}
	}
	return nil
}

// allow applies +name, +container|subcommand or +name|first-argument.
func (s *selector) allow(name string) error {
	base, sub, several := cutLast(name)
	if !several {
		row := find(name)
		if row == nil {
			return errUnknown
		}
		s.setRow(row, true)
		s.addRule("+", row.Name)
		return nil
	}

	// The part after the last | is a subcommand or a first argument.
	row := find(base)
	switch {
	case row == nil:
		return errUnknown
	case row.Container() != nil:
		return errFirstArg
	case sub == "":
		return errSyntax
	case len(row.Sub) > 0:
		child := find(name)
		if child == nil {
			return errUnknown
		}
		s.setRow(child, true)
	default:
		if s.firstArgs == nil {
			s.firstArgs = make(map[int][]string)
		}
		if !slices.Contains(s.firstArgs[row.ID], sub) {
			s.firstArgs[row.ID] = append(s.firstArgs[row.ID], sub)
		}
	}

	s.addRule("+", name)
	return nil
}

func cutLast(name string) (base, sub string, found bool) {
	i := strings.LastIndexByte(name, '|')
	if i < 0 {
		return name, "", false
	}
	return name[:i], name[i+1:], true
}

// find returns the command with this full name, which is in lower case, or nil.
func find(name string) *command.Command {
	base, sub, several := strings.Cut(name, "|")
	row := command.Lookup([]byte(base))
	if row == nil || !several {
		return row
	}
	return row.Subcommand([]byte(sub))
}

// setRow allows or forbids a command with its subcommands.
func (s *selector) setRow(row *command.Command, on bool) {
	bit := uint64(1) << (row.ID & 63)
	if on {
		s.allowed[row.ID>>6] |= bit
	} else {
		s.allowed[row.ID>>6] &^= bit
		s.all = false
	}
	delete(s.firstArgs, row.ID)
	for _, sub := range row.Sub {
		s.setRow(sub, on)
	}
}

// addRule records a rule. It replaces earlier rules about the same command or its subcommands.
func (s *selector) addRule(sign, name string) {
	s.rules = slices.DeleteFunc(s.rules, func(r string) bool {
		return r[1:] == name || strings.HasPrefix(r[1:], name+"|")
	})
	s.rules = append(s.rules, sign+name)
}

func (s *selector) commandRules() string {
	first := "-@all"
	if s.future {
		first = "+@all"
	}
	return strings.Join(append([]string{first}, s.rules...), " ")
}

func (s *selector) keyRules() string {
	if s.allKeys {
		return "~*"
	}
	words := make([]string, len(s.keys))
	for i, p := range s.keys {
		words[i] = p.String()
	}
	return strings.Join(words, " ")
}

func (s *selector) channelRules() string {
	if s.allChannels {
		return "&*"
	}
	words := make([]string, len(s.channels))
	for i, c := range s.channels {
		words[i] = "&" + c
	}
	return strings.Join(words, " ")
}

func (s *selector) String() string {
	var words []string
	if k := s.keyRules(); k != "" {
		words = append(words, k)
	}
	if !s.allChannels {
		words = append(words, "resetchannels")
	}
	if c := s.channelRules(); c != "" {
		words = append(words, c)
	}
	return strings.Join(append(words, s.commandRules()), " ")
}

// mayRun reports whether the command itself is allowed. It does not look at keys and channels.
func (s *selector) mayRun(row *command.Command, args [][]byte) bool {
	if s.all || row.Flags&command.NoAuth != 0 || s.has(row) {
		return true
	}
	if s.mayCopyWith(row) {
		return true
	}
	at := 1
	if row.Container() != nil {
		at = 2
	}
	if at >= len(args) {
		return false
	}
	return slices.ContainsFunc(s.firstArgs[row.ID], func(w string) bool {
		return ascii.EqualFold(args[at], []byte(w))
	})
}

// has reports whether the bit of a command is set.
func (s *selector) has(row *command.Command) bool { return s.allowed[row.ID>>6]>>(row.ID&63)&1 != 0 }

// copyCommands are what a kevy replica sends where a Redis replica sends PSYNC.
var copyCommands = []string{
	"feed.shards", "repl.hello", "repl.snapshot", "repl.fetch", "repl.pull", "repl.ack", "repl.check", "repl.freeze",
}

// mayCopyWith reports whether the rule +psync allows the command. So a user that was made for Redis
// replicas also serves kevy replicas. A rule that forbids the command by name takes precedence.
func (s *selector) mayCopyWith(row *command.Command) bool {
	if !slices.Contains(s.rules, "+psync") || !slices.Contains(copyCommands, row.Name) {
		return false
	}
	psync := find("psync") // nil if the command was renamed
	return psync != nil && s.has(psync) && !slices.Contains(s.rules, "-"+row.Name)
}

// mayUse reports whether this access to a key is allowed.
func (s *selector) mayUse(key []byte, access int) bool {
	if s.allKeys {
		return true
	}
	for i := range s.keys {
		if p := &s.keys[i]; p.access&access == access && command.Match([]byte(p.text), key) {
			return true
		}
	}
	return false
}

// mayListen reports whether rules allow a channel, or a pattern of channels. A pattern must be
// equal to one of the rules.
func mayListen(rules []string, channel []byte, isPattern bool) bool {
	for _, r := range rules {
		if isPattern && r == string(channel) || !isPattern && command.Match([]byte(r), channel) {
			return true
		}
	}
	return false
}

// readsAll reports whether every key may be read.
func (s *selector) readsAll() bool {
	return s.allKeys || slices.ContainsFunc(s.keys, func(p pattern) bool { return p.text == "*" && p.access&reads != 0 })
}

func hasSpaces(s string) bool { return strings.ContainsFunc(s, isSpace) }

// isSpace reports whether Redis takes r for a space. Spaces of Unicode may be part of a pattern.
func isSpace(r rune) bool { return r == 0 || r == ' ' || r >= '\t' && r <= '\r' }
