package config

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/words"
)

// Prefixes is a list of key prefixes. Its text has words as a redis.conf has them, so a prefix can
// be quoted. The empty prefix selects all keys, and so does an empty text. Never change it in
// place.
type Prefixes []string

// noPrefixes is the text of an empty list.
const noPrefixes = "none"

func parsePrefixes(text string) (Prefixes, error) {
	list, ok := words.Split(text)
	switch {
	case !ok:
		return nil, errors.New("unbalanced quotes")
	case len(list) == 0:
		return Prefixes{""}, nil
	case len(list) == 1 && strings.EqualFold(list[0], noPrefixes):
		return nil, nil
	}
	for _, prefix := range list {
		if strings.HasSuffix(prefix, "*") {
			return nil, fmt.Errorf("%q is a pattern, and a prefix has no *: write %q", prefix, strings.TrimRight(prefix, "*"))
		}
	}
	return list, nil
}

// String returns the text that parsePrefixes reads.
func (p Prefixes) String() string {
	if len(p) == 0 {
		return noPrefixes
	}
	quoted := make([]string, len(p))
	for i, prefix := range p {
		quoted[i] = quoteRedis(prefix)
	}
	return strings.Join(quoted, " ")
}

// join returns the text of a setting whose words a file has given one by one.
func (k *Key) join(list []string) string {
	if k != nil && k.Quoted {
		return Prefixes(list).String()
	}
	return strings.Join(list, " ")
}

// checkOldValues returns an error if feed-old-values could never have an effect.
func (c *Config) checkOldValues() error {
	if len(c.FeedOldValues) > 0 && c.DataFormat == "4" {
		return errors.New("feed-old-values needs data-format auto or 5 and above: format 4 has no room for old values")
	}
	return nil
}

// WarnOfOddPrefixes logs each prefix of feed-old-values that is legal, but probably a mistake.
func (c *Config) WarnOfOddPrefixes(logger *slog.Logger) {
	switches := []string{"yes", "no", "on", "off", "true", "false", "all", "0", "1"}
	for _, prefix := range c.FeedOldValues {
		switch {
		case strings.ContainsAny(prefix, ",;"):
			logger.Warn("feed-old-values reads this as one prefix: separate prefixes with spaces", "prefix", prefix)
		case slices.Contains(switches, strings.ToLower(prefix)):
			logger.Warn(`feed-old-values reads this as a prefix of keys: none turns it off, and "" records all keys`,
				"prefix", prefix)
		}
	}
}

// warnOfEmptyOldValues adds a warning for KEVY_FEED_OLD_VALUES=, which usually comes from a
// template whose own variable is not set.
func (c *Config) warnOfEmptyOldValues(env []given) {
	for _, g := range env {
		if g.key.Name == "feed-old-values" && strings.TrimSpace(g.text) == "" && slices.Contains(c.FeedOldValues, "") {
			c.Warnings = append(c.Warnings, "the "+g.where+" is empty, which records the old values of all keys: "+
				"none turns that off")
		}
	}
}
