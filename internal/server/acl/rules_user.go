package acl

import (
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
)

// apply applies a rule outside parentheses. What is not about the user as a whole is a permission,
// and belongs to the root selector.
func (u *User) apply(rule string, allChannels bool) error {
	if rule == "" {
		return nil
	}
	if sign, ok := passwordSigns[rule[0]]; ok {
		return u.changePassword(sign, rule[1:])
	}

	// The flags come in pairs of opposites.
	switch name := ascii.Lower(rule); name {
	case "reset":
		*u = User{Name: u.Name, selectors: []*selector{newSelector(allChannels)}}
	case "clearselectors":
		u.selectors = u.selectors[:1]
	case "nopass", "resetpass":
		u.NoPassword, u.Passwords = name == "nopass", nil
	case "off", "on":
		u.Enabled = name == "on"
	case "sanitize-payload", "skip-sanitize-payload":
		u.SkipSanitize = name == "skip-sanitize-payload"
	default:
		return u.selectors[0].add(rule)
	}
	return nil
}

// passwordSign is what the first character of a rule says about the password after it.
type passwordSign struct{ adds, hashed bool }

var passwordSigns = map[byte]passwordSign{
	'>': {adds: true},
	'#': {adds: true, hashed: true},
	'<': {},
	'!': {hashed: true},
}

// changePassword adds or removes a password. One that is added again keeps its place in ACL LIST.
func (u *User) changePassword(sign passwordSign, text string) error {
	hash := text
	if !sign.hashed {
		hash = Hash([]byte(text))
	} else if len(text) != 2*sha256.Size || strings.Trim(text, "0123456789abcdef") != "" {
		return errHash
	}

	at := slices.Index(u.Passwords, hash)
	switch {
	case at >= 0 && !sign.adds:
		u.Passwords = slices.Delete(u.Passwords, at, at+1)
	case !sign.adds:
		return errNoPassword
	case at < 0:
		u.NoPassword, u.Passwords = false, append(u.Passwords, hash)
	}
	return nil
}
