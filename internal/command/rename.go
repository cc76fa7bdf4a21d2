package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
)

// renamed has the rows whose names for clients differ from those in the table, by both names. nil
// stands for a name that clients can't use any more.
var renamed map[string]*Command

// Rename gives a command another name for all clients of this process, or none if to is empty. The
// command's own name stays in replies, ACL rules and statistics, as in Redis. REQUIRES: no server
// runs yet.
func Rename(name, to string) error {
	name, to = ascii.Lower(name), ascii.Lower(to)
	c := Named([]byte(name))
	switch {
	case c == nil && strings.Contains(name, "|"):
		return errors.New("subcommands can't be renamed: use ACL rules")
	case c == nil:
		return fmt.Errorf("there is no command %s", ascii.Upper(name))
	case to != "" && Named([]byte(to)) != nil:
		return fmt.Errorf("there is already a command %s", ascii.Upper(to))
	}
	if renamed == nil {
		renamed = make(map[string]*Command)
	}
	renamed[name] = nil
	if to != "" {
		renamed[to] = c
	}
	return nil
}

// Named returns the row of the command that a client names, in upper or lower case. It returns nil
// if the client can't use such a command. Lookup differs from it: it takes the names of the table,
// which ACL rules and other servers use.
func Named(name []byte) *Command {
	if renamed != nil {
		if c, ok := renamed[ascii.Lower(name)]; ok {
			return c
		}
	}
	return Lookup(name)
}

// OwnName returns the name that the table has for a renamed command, and any other name as it is.
// Redis writes the new name to its replicas and its append-only file.
func OwnName(name []byte) []byte {
	if renamed != nil {
		if c := renamed[ascii.Lower(name)]; c != nil {
			return []byte(ascii.Upper(c.Name))
		}
	}
	return name
}

// Available reports whether clients can use a command under some name.
func (c *Command) Available() bool {
	if c.parent != nil {
		c = c.parent
	}
	if _, ok := renamed[c.Name]; !ok {
		return true
	}
	for _, row := range renamed {
		if row == c {
			return true
		}
	}
	return false
}

// offered returns the rows of commands that clients can use.
func offered(rows []*Command) []*Command {
	if renamed == nil {
		return rows
	}
	var out []*Command
	for _, c := range rows {
		if c.Available() {
			out = append(out, c)
		}
	}
	return out
}
