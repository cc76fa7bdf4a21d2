package command

import (
	"encoding/binary"
	"strings"
)

// families has the groups of rows in the order of their IDs.
var families = [][]*Command{
	stringCommands, listCommands, genericCommands, connectionCommands, serverCommands, transactionCommands,
	scriptingCommands, prefixCommands, feedCommands, pastCommands, snapshotCommands, replicationCommands,
	pubsubCommands, monitorCommands, moduleCommands, clusterCommands,
	hashCommands, hashFieldCommands,
	bitmapCommands, hyperloglogCommands, dumpCommands,
	setCommands, sortCommands, zsetCommands, zsetRangeCommands, zsetBlockingCommands, geoCommands,
	streamCommands, streamGroupCommands, aclCommands,
	stringConditionCommands, streamEntryCommands,
}

// table is the complete command table.
var table = buildTable(families)

// slots is a power of two well above the number of commands, so that most lookups need a single
// probe.
const slots = 2048

type commandTable struct {
	slots [slots]*Command
	rows  []*Command // every row; subcommands follow their container
	top   []*Command // rows that are not subcommands
}

func buildTable(families [][]*Command) *commandTable {
	t := &commandTable{}
	for _, rows := range families {
		t.top = append(t.top, rows...)
	}
	for _, c := range t.top {
		t.add(c)
		for _, sub := range c.Sub {
			sub.parent = c
			t.add(sub)
		}
		t.insert(c)
	}
	return t
}

func (t *commandTable) add(c *Command) {
	c.ID = len(t.rows)
	if c.Group == "past" || c.Group == "feed" { // so that "-@past" also covers every later PAST command
		c.Categories += " " + c.Group
	}
	c.FirstKey, c.LastKey, c.Step = keyRange(c.KeySpecs)
	if c.Scope == ScopeKeys && c.Keys == nil && c.LastKey == c.FirstKey {
		c.onlyKey = c.FirstKey
	}
	if c.Work != nil {
		c.Plan = unlessTooLong(c.Work, c.Plan)
	}
	t.rows = append(t.rows, c)
}

func (t *commandTable) insert(c *Command) {
	ends := endsOf([]byte(c.Name))
	if len(c.Name) <= 16 && strings.Trim(c.Name, "abcdefghijklmnopqrstuvwxyz") == "" {
		c.ends = ends
	}
	i := ends.slot()
	for t.slots[i] != nil {
		i = (i + 1) % slots
	}
	t.slots[i] = c
}

// Lookup returns the row of the command that a client named, in upper or lower case. It returns nil
// if the command does not exist.
func Lookup(name []byte) *Command {
	if len(name) == 0 {
		return nil
	}
	ends := endsOf(name)
	for i := ends.slot(); ; i = (i + 1) % slots {
		c := table.slots[i]
		if c == nil || c.ends == ends || equalFold(name, c.Name) {
			return c
		}
	}
}

// Subcommand returns the row of a container's subcommand, named in upper or lower case. It returns
// nil if the subcommand does not exist.
func (c *Command) Subcommand(name []byte) *Command {
	for _, s := range c.Sub {
		if equalFold(name, s.Name[len(c.Name)+1:]) {
			return s
		}
	}
	return nil
}

// All returns every row. Subcommands follow their containers, and All()[c.ID] == c. The slice is
// read-only.
func All() []*Command { return table.rows }

// TopLevel returns the rows that are not subcommands, as COMMAND COUNT counts them. The slice is
// read-only.
func TopLevel() []*Command { return table.top }

// Container returns the command that c is a subcommand of, or nil.
func (c *Command) Container() *Command { return c.parent }

// HasCategory reports whether c is in the ACL category with this name, given without @.
func (c *Command) HasCategory(name string) bool {
	for category := range strings.SplitSeq(c.Categories, " ") {
		if category == name {
			return name != ""
		}
	}
	return false
}

const lowerBits = 0x2020202020202020

// nameEnds has the length of a name, and its first and last eight bytes, which overlap in short
// names. Letters are in lower case. That is enough to distinguish all commands.
type nameEnds struct {
	first, last uint64
	n           int
}

// endsOf returns the ends of a name. REQUIRES: len(b) > 0.
func endsOf(b []byte) nameEnds {
	var first, last uint64
	switch n := len(b); {
	case n >= 8:
		first, last = binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[n-8:])
	case n >= 4:
		first = uint64(binary.LittleEndian.Uint32(b))
		last = uint64(binary.LittleEndian.Uint32(b[n-4:]))
	default:
		first = uint64(b[0]) | uint64(b[n/2])<<8 | uint64(b[n-1])<<16
	}
	return nameEnds{first | lowerBits, last | lowerBits, len(b)}
}

// slot returns the slot of the table where the search for a name begins.
func (e nameEnds) slot() uint32 {
	h := (e.first*0x9e3779b97f4a7c15 ^ e.last ^ uint64(e.n)) * 0xff51afd7ed558ccd
	return uint32(h>>40) % slots
}

// equalFold reports whether name equals lower when the case of ASCII letters is ignored.
func equalFold(name []byte, lower string) bool {
	if len(name) != len(lower) {
		return false
	}
	for i, b := range name {
		if b >= 'A' && b <= 'Z' {
			b |= 0x20
		}
		if b != lower[i] {
			return false
		}
	}
	return true
}
