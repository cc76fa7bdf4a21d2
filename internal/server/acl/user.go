//lint:file-ignore ST1005 errors are worded as Redis words them

package acl

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Categories are the names of all categories, in the order of ACL CAT.
var Categories = []string{
	"keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo", "stream",
	"pubsub", "admin", "fast", "slow", "blocking", "dangerous", "connection", "transaction", "scripting",
	"feed", "past",
}

var (
	errUnknown = errors.New("Unknown command or category name in ACL")
	errSyntax  = errors.New("Syntax error")
	errAllKeys = errors.New("Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does " +
		"not have any effect. Put 'resetkeys' before the pattern")
	errAllChannels = errors.New("Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid " +
		"and does not have any effect. Put 'resetchannels' before the pattern")
	errNoPassword = errors.New("The password you are trying to remove from the user does not exist")
	errHash       = errors.New("The password hash must be exactly 64 characters and contain only lowercase hexadecimal " +
		"characters")
	errFirstArg  = errors.New("Allowing first-arg of a subcommand is not supported")
	errUnmatched = errors.New("Unmatched parenthesis in selector definition")
	errDatabases = errors.New("kevy has no database permissions. Remove the rule, and limit the user by key patterns")
)

// User is the name, the passwords and the permissions of one user. It is immutable.
type User struct {
	Name         string
	Enabled      bool
	NoPassword   bool // any password is accepted
	SkipSanitize bool
	Passwords    []string // SHA-256, in hex
	// Unrestricted reports that the root selector allows everything.
	Unrestricted bool

	selectors   []*selector // the first is the root selector
	usesAllKeys bool        // in each selector
}

// newUser returns a user without permissions, except for all channels if allChannels says so.
func newUser(name string, allChannels bool) *User {
	u := &User{Name: name, selectors: []*selector{newSelector(allChannels)}}
	u.seal()
	return u
}

// seal derives from the rules what checks need.
func (u *User) seal() {
	u.Unrestricted, u.usesAllKeys = u.selectors[0].allowsAll(), true
	for _, s := range u.selectors {
		s.seal()
		u.usesAllKeys = u.usesAllKeys && s.keys.all
	}
}

func (u *User) clone() *User {
	c := *u
	c.Passwords = slices.Clone(u.Passwords)
	c.selectors = make([]*selector, len(u.selectors))
	for i, s := range u.selectors {
		c.selectors[i] = s.clone()
	}
	return &c
}

// with returns a copy of u, changed by the rules in words. allChannels is the setting
// acl-pubsub-default. The error is a *ruleError.
func (u *User) with(words []string, allChannels bool) (*User, error) {
	rules, err := groupSelectors(words)
	if err != nil {
		return nil, err
	}
	c, first := u.clone(), 0
	for _, rule := range rules {
		var at int
		if strings.HasPrefix(rule[0], "(") {
			at, err = c.addSelector(rule, allChannels)
		} else {
			err = c.apply(rule[0], allChannels)
		}
		if err != nil {
			return nil, &ruleError{rule: strings.Join(rule, " "), at: first + at, cause: err}
		}
		first += len(rule)
	}
	c.seal()
	return c, nil
}

// ruleError is the error of a rule that can't be applied.
type ruleError struct {
	rule  string
	at    int // position of the wrong word, from 0
	cause error
}

// Error returns the reply of ACL SETUSER, in Redis's words. It repeats the rule, which may be a
// password.
func (e *ruleError) Error() string {
	if errors.Is(e.cause, errUnmatched) {
		return fmt.Sprintf("Unmatched parenthesis in acl selector starting at '%s'.", e.rule)
	}
	return "Error in ACL SETUSER modifier '" + e.rule + "': " + e.cause.Error()
}

func (e *ruleError) Unwrap() error { return e.cause }

// groupSelectors returns the words of each rule. Only a selector in parentheses has several.
func groupSelectors(words []string) (rules [][]string, err error) {
	for at := 0; at < len(words); {
		n := 1
		if strings.HasPrefix(words[at], "(") {
			n = selectorLength(words[at:])
		}
		if n == 0 {
			return nil, &ruleError{rule: strings.Fields(words[at])[0], at: at, cause: errUnmatched}
		}
		rules = append(rules, words[at:at+n])
		at += n
	}
	return rules, nil
}

// selectorLength returns the number of words of the selector that words begin with, or 0 if it
// does not end. It usually ends at the first word with a closing parenthesis.
func selectorLength(words []string) int {
	n := 1 + slices.IndexFunc(words, func(w string) bool { return strings.HasSuffix(w, ")") })
	if n == 0 {
		return 0
	}

	// A pattern may end with a parenthesis too. ACL SAVE writes "(+get ~f(x))" as "(~f(x)
	// resetchannels -@all +get)", and that must load again. This form has @all, and ends with a
	// rule about commands.
	hasAll := false
	for i, w := range words {
		if i >= n && strings.HasPrefix(w, "(") {
			break
		}
		rule, closes := strings.CutSuffix(w, ")")
		hasAll = hasAll || rule == "-@all" || rule == "+@all"
		if closes && hasAll && strings.IndexAny(rule, "+-") == 0 {
			n = i + 1
		}
	}
	return n
}

// addSelector adds the selector whose words, with their parentheses, are given. A word may hold
// several rules. at is the position of the wrong word.
func (u *User) addSelector(words []string, allChannels bool) (at int, err error) {
	s := newSelector(allChannels)
	for i, word := range words {
		if i == 0 {
			word = word[1:]
		}
		if i == len(words)-1 {
			word = word[:len(word)-1]
		}
		for rule := range strings.FieldsFuncSeq(word, isSpace) {
			if err := s.add(rule); err != nil {
				return i, err
			}
		}
	}
	u.selectors = append(u.selectors, s)
	return 0, nil
}

// Hash returns the form in which a password is kept: its SHA-256 in hex.
func Hash(password []byte) string {
	sum := sha256.Sum256(password)
	return hex.EncodeToString(sum[:])
}

// accepts reports whether the user is enabled and has this password. The time it takes does not
// depend on which password matches.
func (u *User) accepts(password []byte) bool {
	if !u.Enabled || u.NoPassword {
		return u.Enabled
	}
	hash, ok := []byte(Hash(password)), 0
	for _, p := range u.Passwords {
		ok |= subtle.ConstantTimeCompare(hash, []byte(p))
	}
	return ok == 1
}

// PasswordDigest returns a text that is the same for two users exactly if they accept the same
// passwords.
func (u *User) PasswordDigest() string {
	sum := sha256.Sum256(fmt.Append(nil, u.NoPassword, slices.Sorted(slices.Values(u.Passwords))))
	return hex.EncodeToString(sum[:])
}

// Open reports whether connections may be this user without a password.
func (u *User) Open() bool { return u.Enabled && u.NoPassword }

// Flags returns the user's flags as ACL GETUSER shows them.
func (u *User) Flags() []string {
	flags := []string{"off"}
	if u.Enabled {
		flags[0] = "on"
	}
	if u.NoPassword {
		flags = append(flags, "nopass")
	}
	if u.SkipSanitize {
		return append(flags, "skip-sanitize-payload")
	}
	return append(flags, "sanitize-payload")
}

// Permissions are the rules of a selector, as ACL GETUSER shows them.
type Permissions struct{ Commands, Keys, Channels string }

// Selectors returns the permissions of all selectors, the root selector first.
func (u *User) Selectors() []Permissions {
	out := make([]Permissions, len(u.selectors))
	for i, s := range u.selectors {
		out[i] = Permissions{s.commands.String(), AsListed(s.keys.String()), s.channels.String()}
	}
	return out
}

// String returns the user's rules, as files have them after "user NAME".
func (u *User) String() string {
	words := u.Flags()
	for _, p := range u.Passwords {
		words = append(words, "#"+p)
	}
	words = append(words, u.selectors[0].String())
	for _, s := range u.selectors[1:] {
		words = append(words, "("+s.String()+")")
	}
	return strings.Join(words, " ")
}
