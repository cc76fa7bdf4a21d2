package command

import (
	"bytes"
	"sync"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/resp"
)

const (
	msgInvalidCommand = "ERR Invalid command specified"
	msgNoKeyArguments = "ERR The command has no key arguments"
	msgKeysArguments  = "ERR Invalid arguments specified for command"
	msgKeysArity      = "ERR Invalid number of arguments specified for command"
)

// Introspect replies to the commands that need only the table: COMMAND with its subcommands, and
// the HELP of any container. REQUIRES: Resolve(args) returned c.
func Introspect(w *resp.Writer, c *Command, args [][]byte) {
	switch c.Name {
	case "command":
		infoAll(w)
	case "command|count":
		w.Int(int64(len(offered(TopLevel()))))
	case "command|docs":
		docs(w, args[2:])
	case "command|info":
		info(w, args[2:])
	case "command|list":
		list(w, args[2:])
	case "command|getkeys":
		getKeys(w, args[2:], false)
	case "command|getkeysandflags":
		getKeys(w, args[2:], true)
	default:
		replySubcommands(w, args[0], c)
	}
}

// named returns the row with this name, or nil. A subcommand's name is "container|sub".
func named(name []byte) *Command {
	container, sub, has := bytes.Cut(name, []byte{'|'})
	c := Named(container)
	if c == nil || !has {
		return c
	}
	return c.Subcommand(sub)
}

// allInfo has the reply to COMMAND in RESP2 and in RESP3, as long as no command is renamed. Many
// clients ask for it each time they connect.
var allInfo = [2]func() []byte{encodeAllInfo(2), encodeAllInfo(3)}

func encodeAllInfo(proto int) func() []byte {
	return sync.OnceValue(func() []byte {
		w := resp.Writer{Proto: proto}
		writeAllInfo(&w)
		return w.Buf
	})
}

func infoAll(w *resp.Writer) {
	if renamed != nil {
		writeAllInfo(w)
		return
	}
	w.Raw(allInfo[boolInt(w.RESP3())]())
}

func writeAllInfo(w *resp.Writer) {
	rows := offered(TopLevel())
	w.Array(len(rows))
	for _, c := range rows {
		WriteInfo(w, c)
	}
}

func info(w *resp.Writer, names [][]byte) {
	if len(names) == 0 {
		infoAll(w)
		return
	}
	w.Array(len(names))
	for _, name := range names {
		WriteInfo(w, named(name))
	}
}

func docs(w *resp.Writer, names [][]byte) {
	rows := offered(TopLevel())
	if len(names) > 0 {
		rows = nil
		for _, name := range names {
			if c := named(name); c != nil {
				rows = append(rows, c)
			}
		}
	}
	w.Map(len(rows))
	for _, c := range rows {
		w.BulkString(c.Name)
		WriteDocs(w, c)
	}
}

// list replies to COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern].
func list(w *resp.Writer, args [][]byte) {
	keep := func(*Command) bool { return true }
	if len(args) > 0 {
		if len(args) != 3 || !isWord(args[0], "filterby") {
			w.Error(msgSyntax)
			return
		}
		switch {
		case isWord(args[1], "module"): // kevy has no modules
			keep = func(*Command) bool { return false }
		case isWord(args[1], "aclcat"):
			category := ascii.Lower(args[2])
			keep = func(c *Command) bool { return c.HasCategory(category) }
		case isWord(args[1], "pattern"):
			pattern := []byte(ascii.Lower(args[2]))
			keep = func(c *Command) bool { return glob(pattern, []byte(c.Name)) }
		default:
			w.Error(msgSyntax)
			return
		}
	}

	var names []string
	for _, c := range offered(All()) {
		if keep(c) {
			names = append(names, c.Name)
		}
	}
	w.Array(len(names))
	for _, name := range names {
		w.BulkString(name)
	}
}

// getKeys replies to COMMAND GETKEYS and, with flags, to COMMAND GETKEYSANDFLAGS.
func getKeys(w *resp.Writer, args [][]byte, flags bool) {
	c := Named(args[0])
	if c != nil && len(c.Sub) > 0 && len(args) > 1 {
		c = c.Subcommand(args[1])
	}
	switch {
	case c == nil:
		w.Error(msgInvalidCommand)
		return
	case !c.HasKeys():
		w.Error(msgNoKeyArguments)
		return
	case !c.ArityOK(len(args)):
		w.Error(msgKeysArity)
		return
	}

	positions := KeyPositions(c, args, nil)
	if len(positions) == 0 && c.Flags&NoMandatoryKeys == 0 {
		w.Error(msgKeysArguments)
		return
	}
	w.Array(len(positions))
	for _, pos := range positions {
		if !flags {
			w.Bulk(args[pos])
			continue
		}
		w.Array(2)
		w.Bulk(args[pos])
		writeSet(w, "", c.keyFlags(args, pos))
	}
}
