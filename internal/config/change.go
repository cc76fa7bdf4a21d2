package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
)

var (
	errImmutable = errors.New("can't set immutable config")
	errDuplicate = errors.New("duplicate parameter")
)

// Pair is a name and value of CONFIG GET or SET.
type Pair struct{ Name, Value string }

// Show returns the reply of CONFIG GET, sorted by name and with each name once. It is the only way
// to read settings by name: all other code reads the fields.
//
// A pattern without glob characters is a name, and is shown as the client wrote it. Other patterns
// match every name that is not hidden. match is Redis's glob matching that ignores case.
func (c *Config) Show(patterns []string, match func(pattern, name string) bool) (pairs []Pair) {
	shown := make(map[string]bool)
	show := func(k *Key, name, as string) {
		if len(patterns) > 1 { // one pattern finds no name twice
			if shown[name] {
				return
			}
			shown[name] = true
		}
		value := c.text(k)
		if c.lacksLog(k) {
			value = "no"
		}
		pairs = append(pairs, Pair{as, value})
	}

	ix := table()
	for _, p := range patterns {
		if !strings.ContainsAny(p, "[*?") {
			if k, ok := Lookup(p); ok && !k.Private {
				show(k, ascii.Lower(p), p)
			}
			continue
		}
		for _, name := range ix.listed {
			if match(p, name) {
				show(ix.byName[name], name, name)
			}
		}
	}
	slices.SortFunc(pairs, func(a, b Pair) int { return strings.Compare(a.Name, b.Name) })
	return pairs
}

// Change applies the pairs of CONFIG SET to a copy of c. If one pair is wrong, it returns an error
// in Redis's words, and no copy. changed are the settings that have a new value, or that must be
// applied again although the value is the same.
func (c *Config) Change(pairs []Pair) (next *Config, changed []*Key, err error) {
	rows, err := c.changeable(pairs)
	if err != nil {
		return nil, nil, err
	}
	next = c.Clone()
	for i, k := range rows {
		if c.lacksLog(k) {
			continue // it is no, and stays so
		}
		if err := next.Set(k, pairs[i].Value); err != nil {
			return nil, nil, SetFailed(ascii.Lower(pairs[i].Name), err)
		}
		if c.changesNode(next) {
			return nil, nil, SetFailed(ascii.Lower(pairs[i].Name), errKnownToGroup)
		}
		if next.differs(c, k) || k.Again {
			changed = append(changed, k)
		}
	}
	if err := next.checkOldValues(); err != nil {
		return nil, nil, SetFailed("feed-old-values", err)
	}
	return next, changed, nil
}

// FromShown translates a pair of a client that sees the settings as shown. If the pair repeats the
// shown value of a setting that needs a restart, it gets the value in c, and so changes nothing.
// For example, "shards 0" is shown as the directory's number of shards.
func (c *Config) FromShown(shown *Config, p Pair) Pair {
	if k, ok := Lookup(p.Name); ok && !k.Live() && shown.has(k, p.Value) {
		p.Value = c.text(k)
	}
	return p
}

// SetFailed returns the error of CONFIG SET for one parameter.
func SetFailed(name string, cause error) error {
	return fmt.Errorf("ERR CONFIG SET failed (possibly related to argument '%s') - %w", name, cause)
}

// changeable returns the rows for the pairs, or the error for the first pair that cannot be set. A
// setting that needs a restart, and a fixed one, may only be set to the value that it has.
func (c *Config) changeable(pairs []Pair) ([]*Key, error) {
	rows := make([]*Key, 0, len(pairs))
	for _, p := range pairs {
		k, ok := Lookup(p.Name)
		switch {
		case !ok || k.Private:
			return nil, fmt.Errorf("ERR Unknown option or number of arguments for CONFIG SET - '%s'", p.Name)
		case !k.Live() && !c.has(k, p.Value):
			return nil, SetFailed(p.Name, errImmutable)
		case c.locks(k) && !c.has(k, p.Value):
			return nil, SetFailed(p.Name, errArchiveLocked)
		case c.Diskless && slices.Contains(fixedInMemory, k.Name) && !c.has(k, p.Value):
			return nil, SetFailed(p.Name, errInMemory)
		case c.lacksLog(k) && !ascii.EqualFold(p.Value, "no"): // OK would promise that keys survive a restart
			return nil, SetFailed(p.Name, errInMemory)
		case k.Name == "dbfilename" && !c.maySetDBFilename(p.Value):
			return nil, SetFailed(p.Name, errDBFileLive)
		case slices.Contains(rows, k):
			return nil, SetFailed(p.Name, errDuplicate)
		}
		rows = append(rows, k)
	}
	return rows, nil
}

// has reports whether text means the current value of k.
func (c *Config) has(k *Key, text string) bool {
	d := c.Clone()
	return d.Set(k, text) == nil && d.text(k) == c.text(k)
}
