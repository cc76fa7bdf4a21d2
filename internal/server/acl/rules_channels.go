package acl

import (
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/command"
)

// channelRules say which channels may be used.
type channelRules struct {
	all  bool     // the rule &*
	list []string // patterns
}

func (c *channelRules) add(pattern string) error {
	switch {
	case pattern == "*":
		*c = channelRules{all: true}
	case c.all:
		return errAllChannels
	case hasSpaces(pattern):
		return errSyntax
	default:
		c.list = append(c.list, pattern)
	}
	return nil
}

// seal removes repeated patterns.
func (c *channelRules) seal() {
	seen := map[string]int{}
	c.list = slices.DeleteFunc(c.list, func(pattern string) bool {
		seen[pattern]++
		return seen[pattern] > 1
	})
}

// allow reports whether the rules allow a channel, or a pattern of channels. A pattern must be
// equal to one of the rules.
func (c *channelRules) allow(channel []byte, isPattern bool) bool {
	return c.all || slices.ContainsFunc(c.list, func(rule string) bool {
		if isPattern {
			return rule == string(channel)
		}
		return command.Match([]byte(rule), channel)
	})
}

func (c *channelRules) String() string {
	switch {
	case c.all:
		return "&*"
	case len(c.list) == 0:
		return ""
	}
	return "&" + strings.Join(c.list, " &")
}

// channels returns the rules of all selectors together.
func (u *User) channels() (c channelRules) {
	for _, s := range u.selectors {
		c.all = c.all || s.channels.all
		c.list = append(c.list, s.channels.list...)
	}
	return c
}

// KeepsChannels reports whether next surely may use all channels that u may use. It compares the
// rules only, so it can return false although next may.
func (u *User) KeepsChannels(next *User) bool {
	had := u.channels()
	return next.channels().all || (!had.all && next.MayKeep(nil, had.list))
}

// MayKeep reports whether the user may stay subscribed to these channels and patterns.
func (u *User) MayKeep(channels, patterns []string) bool {
	rules := u.channels()
	return !slices.ContainsFunc(channels, func(c string) bool { return !rules.allow([]byte(c), false) }) &&
		!slices.ContainsFunc(patterns, func(p string) bool { return !rules.allow([]byte(p), true) })
}
