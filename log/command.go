package log

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/trait"
)

// Command is the number of a command that a client has typed, or that a script has called. A frame
// has it beside the effect: INCR and SET both log the effect SET.
type Command uint16

// NoCommand is the command of a frame that names none. Such are the frames of expiry, eviction,
// imports and moves of slots, and all frames of older formats.
const NoCommand Command = 0

// ZAddIncr is ZADD with the option INCR. It has the name and the family of ZADD. Its own number
// tells a merge that the logged score is the result of an increment.
const ZAddIncr Command = 130

// Condition is an option that made a command's write of a value, a field or a score depend on what
// was there. A merge judges the condition again. The numbers are stored: never change them.
type Condition uint8

// The conditions.
const (
	NoCondition Condition = 0
	IfAbsent    Condition = 1 // NX and FNX; SETNX, MSETNX and HSETNX
	IfGreater   Condition = 2 // ZADD GT
	IfLess      Condition = 3 // ZADD LT
)

// commands has the name of each command at its number. The numbers are stored: never change, remove
// or reuse a line. Add new ones at the end.
//
// A family is a command and its variants, which a user means together when looking for a change.
// family is the name of its first member; it is empty for that member. Families and classes are
// not stored. The rows name no fields, so that a row without a class does not compile.
var commands = [...]struct {
	name, family string
	class        trait.Class
}{
	1:   {"SET", "", trait.Assignment},
	2:   {"SETEX", "SET", trait.Assignment},
	3:   {"PSETEX", "SET", trait.Assignment},
	4:   {"SETNX", "SET", trait.Assignment},
	5:   {"GETSET", "SET", trait.Assignment},
	6:   {"MSET", "", trait.Assignment},
	7:   {"MSETNX", "MSET", trait.Assignment},
	8:   {"MSETEX", "MSET", trait.Assignment},
	9:   {"DEL", "", trait.Plain},
	10:  {"UNLINK", "DEL", trait.Plain},
	11:  {"GETDEL", "DEL", trait.Plain},
	12:  {"DELEX", "DEL", trait.Plain},
	13:  {"DELIFEQ", "DEL", trait.Plain},
	14:  {"INCR", "", trait.IntegerIncrement},
	15:  {"INCRBY", "INCR", trait.IntegerIncrement},
	16:  {"INCRBYFLOAT", "INCR", trait.FloatIncrement},
	17:  {"INCREX", "INCR", trait.NumberIncrement},
	18:  {"DECR", "INCR", trait.IntegerIncrement},
	19:  {"DECRBY", "INCR", trait.IntegerIncrement},
	20:  {"EXPIRE", "", trait.Plain},
	21:  {"PEXPIRE", "EXPIRE", trait.Plain},
	22:  {"EXPIREAT", "EXPIRE", trait.Plain},
	23:  {"PEXPIREAT", "EXPIRE", trait.Plain},
	24:  {"PERSIST", "", trait.Plain},
	25:  {"GETEX", "", trait.Plain},
	26:  {"APPEND", "", trait.Plain},
	27:  {"SETRANGE", "", trait.Plain},
	28:  {"SETBIT", "", trait.Plain},
	29:  {"BITFIELD", "", trait.Computed},
	30:  {"BITOP", "", trait.Computed},
	31:  {"RENAME", "", trait.KeyMove},
	32:  {"RENAMENX", "RENAME", trait.KeyMove},
	33:  {"COPY", "", trait.Computed},
	34:  {"MOVE", "", trait.KeyMove},
	35:  {"RESTORE", "", trait.Computed},
	36:  {"RESTORE-ASKING", "RESTORE", trait.Computed},
	37:  {"MIGRATE", "", trait.KeyMove},
	38:  {"SORT", "", trait.Computed},
	39:  {"FLUSHALL", "", trait.Plain},
	40:  {"FLUSHDB", "", trait.Plain},
	41:  {"SWAPDB", "", trait.Computed},
	42:  {"HSET", "", trait.Plain},
	43:  {"HMSET", "HSET", trait.Plain},
	44:  {"HSETNX", "HSET", trait.Plain},
	45:  {"HSETEX", "HSET", trait.Plain},
	46:  {"HDEL", "", trait.Plain},
	47:  {"HGETDEL", "HDEL", trait.Plain},
	48:  {"HINCRBY", "", trait.IntegerIncrement},
	49:  {"HINCRBYFLOAT", "HINCRBY", trait.FloatIncrement},
	50:  {"HEXPIRE", "", trait.Plain},
	51:  {"HPEXPIRE", "HEXPIRE", trait.Plain},
	52:  {"HEXPIREAT", "HEXPIRE", trait.Plain},
	53:  {"HPEXPIREAT", "HEXPIRE", trait.Plain},
	54:  {"HPERSIST", "", trait.Plain},
	55:  {"HGETEX", "", trait.Plain},
	56:  {"LPUSH", "", trait.Plain},
	57:  {"LPUSHX", "LPUSH", trait.Plain},
	58:  {"RPUSH", "", trait.Plain},
	59:  {"RPUSHX", "RPUSH", trait.Plain},
	60:  {"LPOP", "", trait.Pop},
	61:  {"BLPOP", "LPOP", trait.Pop},
	62:  {"RPOP", "", trait.Pop},
	63:  {"BRPOP", "RPOP", trait.Pop},
	64:  {"LMPOP", "", trait.Pop},
	65:  {"BLMPOP", "LMPOP", trait.Pop},
	66:  {"LMOVE", "", trait.ElementMove},
	67:  {"BLMOVE", "LMOVE", trait.ElementMove},
	68:  {"LMOVEM", "LMOVE", trait.ElementMove},
	69:  {"BLMOVEM", "LMOVE", trait.ElementMove},
	70:  {"RPOPLPUSH", "LMOVE", trait.ElementMove},
	71:  {"BRPOPLPUSH", "LMOVE", trait.ElementMove},
	72:  {"LINSERT", "", trait.Plain},
	73:  {"LREM", "", trait.Plain},
	74:  {"LSET", "", trait.Plain},
	75:  {"LTRIM", "", trait.Trim},
	76:  {"SADD", "", trait.Plain},
	77:  {"SREM", "", trait.Plain},
	78:  {"SPOP", "", trait.Pop},
	79:  {"SMOVE", "", trait.ElementMove},
	80:  {"SDIFFSTORE", "", trait.Computed},
	81:  {"SINTERSTORE", "", trait.Computed},
	82:  {"SUNIONSTORE", "", trait.Computed},
	83:  {"ZADD", "", trait.Plain},
	84:  {"ZINCRBY", "", trait.ScoreIncrement},
	85:  {"ZREM", "", trait.Plain},
	86:  {"ZREMRANGEBYLEX", "", trait.Trim},
	87:  {"ZREMRANGEBYRANK", "", trait.Trim},
	88:  {"ZREMRANGEBYSCORE", "", trait.Trim},
	89:  {"ZPOPMIN", "", trait.Pop},
	90:  {"BZPOPMIN", "ZPOPMIN", trait.Pop},
	91:  {"ZPOPMAX", "", trait.Pop},
	92:  {"BZPOPMAX", "ZPOPMAX", trait.Pop},
	93:  {"ZMPOP", "", trait.Pop},
	94:  {"BZMPOP", "ZMPOP", trait.Pop},
	95:  {"ZDIFFSTORE", "", trait.Computed},
	96:  {"ZINTERSTORE", "", trait.Computed},
	97:  {"ZUNIONSTORE", "", trait.Computed},
	98:  {"ZRANGESTORE", "", trait.Computed},
	99:  {"GEOADD", "", trait.Plain},
	100: {"GEORADIUS", "", trait.Computed},
	101: {"GEORADIUSBYMEMBER", "", trait.Computed},
	102: {"GEOSEARCHSTORE", "", trait.Computed},
	103: {"PFADD", "", trait.Plain},
	104: {"PFMERGE", "", trait.Computed},
	105: {"PFDEBUG", "", trait.Computed},
	106: {"XADD", "", trait.Plain},
	107: {"XDEL", "", trait.Plain},
	108: {"XDELEX", "XDEL", trait.Plain},
	109: {"XTRIM", "", trait.Trim},
	110: {"XSETID", "", trait.Computed},
	111: {"XCFGSET", "", trait.Plain},
	112: {"XIDMPRECORD", "", trait.Plain},
	113: {"XREADGROUP", "", trait.GroupRead},
	114: {"XACK", "", trait.Plain},
	115: {"XACKDEL", "", trait.Pop},
	116: {"XNACK", "", trait.Plain},
	117: {"XCLAIM", "", trait.Plain},
	118: {"XAUTOCLAIM", "", trait.Plain},
	119: {"XGROUP CREATE", "", trait.Plain},
	120: {"XGROUP CREATECONSUMER", "", trait.Plain},
	121: {"XGROUP DELCONSUMER", "", trait.Plain},
	122: {"XGROUP DESTROY", "", trait.Plain},
	123: {"XGROUP SETID", "", trait.Plain},
	124: {"FUNCTION LOAD", "", trait.Plain},
	125: {"FUNCTION DELETE", "", trait.Plain},
	126: {"FUNCTION FLUSH", "", trait.Plain},
	127: {"FUNCTION RESTORE", "", trait.Plain},
	128: {"PAST.RESTORE", "", trait.Computed},
	129: {"PAST.UNDO", "", trait.Computed},
	130: {"ZADD", "ZADD", trait.ScoreIncrement}, // ZAddIncr
	// -- add new commands here --
}

// This compiles only if a frame has room for the number of every command.
const _ = uint(commandMask + 1 - len(commands))

var commandsByName = func() map[string]Command {
	m := make(map[string]Command, len(commands))
	for n, c := range slices.Backward(commands[1:]) { // a name stands for its first number
		m[c.name] = Command(n + 1)
	}
	return m
}()

// families has for each command the first member of its family.
var families = func() (f [len(commands)]Command) {
	for n, c := range commands {
		f[n] = Command(n)
		if c.family != "" {
			f[n] = commandsByName[c.family]
		}
	}
	return f
}()

// CommandNamed returns the command with a name in upper or lower case. A subcommand follows its
// command after a space or a "|". The result is NoCommand for a command that writes nothing.
func CommandNamed(name string) Command {
	return commandsByName[ascii.Upper(strings.Replace(name, "|", " ", 1))]
}

// String returns the name in upper case, such as "INCRBY" or "XGROUP CREATE". It is empty for
// NoCommand. A command of a newer kevy is shown by its number.
func (c Command) String() string {
	if int(c) >= len(commands) {
		return "command(" + strconv.Itoa(int(c)) + ")"
	}
	return commands[c].name
}

// Family returns the first member of the command's family: DEL for UNLINK, INCR for DECRBY. Most
// commands are a family of their own.
func (c Command) Family() Command {
	if int(c) >= len(families) {
		return c
	}
	return families[c]
}

// Class returns what the command means to undo and to the reports of history. It is for kevy's own
// packages. NoCommand and the commands of a newer kevy have the class 0.
func (c Command) Class() trait.Class {
	if int(c) >= len(commands) {
		return 0
	}
	return commands[c].class
}
