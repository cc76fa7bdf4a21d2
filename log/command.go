package log

import (
	"slices"
	"strconv"
	"strings"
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
// family is the name of its first member; it is empty for that member. Families are not stored.
var commands = [...]struct{ name, family string }{
	1:   {"SET", ""},
	2:   {"SETEX", "SET"},
	3:   {"PSETEX", "SET"},
	4:   {"SETNX", "SET"},
	5:   {"GETSET", "SET"},
	6:   {"MSET", ""},
	7:   {"MSETNX", "MSET"},
	8:   {"MSETEX", "MSET"},
	9:   {"DEL", ""},
	10:  {"UNLINK", "DEL"},
	11:  {"GETDEL", "DEL"},
	12:  {"DELEX", "DEL"},
	13:  {"DELIFEQ", "DEL"},
	14:  {"INCR", ""},
	15:  {"INCRBY", "INCR"},
	16:  {"INCRBYFLOAT", "INCR"},
	17:  {"INCREX", "INCR"},
	18:  {"DECR", "INCR"},
	19:  {"DECRBY", "INCR"},
	20:  {"EXPIRE", ""},
	21:  {"PEXPIRE", "EXPIRE"},
	22:  {"EXPIREAT", "EXPIRE"},
	23:  {"PEXPIREAT", "EXPIRE"},
	24:  {"PERSIST", ""},
	25:  {"GETEX", ""},
	26:  {"APPEND", ""},
	27:  {"SETRANGE", ""},
	28:  {"SETBIT", ""},
	29:  {"BITFIELD", ""},
	30:  {"BITOP", ""},
	31:  {"RENAME", ""},
	32:  {"RENAMENX", "RENAME"},
	33:  {"COPY", ""},
	34:  {"MOVE", ""},
	35:  {"RESTORE", ""},
	36:  {"RESTORE-ASKING", "RESTORE"},
	37:  {"MIGRATE", ""},
	38:  {"SORT", ""},
	39:  {"FLUSHALL", ""},
	40:  {"FLUSHDB", ""},
	41:  {"SWAPDB", ""},
	42:  {"HSET", ""},
	43:  {"HMSET", "HSET"},
	44:  {"HSETNX", "HSET"},
	45:  {"HSETEX", "HSET"},
	46:  {"HDEL", ""},
	47:  {"HGETDEL", "HDEL"},
	48:  {"HINCRBY", ""},
	49:  {"HINCRBYFLOAT", "HINCRBY"},
	50:  {"HEXPIRE", ""},
	51:  {"HPEXPIRE", "HEXPIRE"},
	52:  {"HEXPIREAT", "HEXPIRE"},
	53:  {"HPEXPIREAT", "HEXPIRE"},
	54:  {"HPERSIST", ""},
	55:  {"HGETEX", ""},
	56:  {"LPUSH", ""},
	57:  {"LPUSHX", "LPUSH"},
	58:  {"RPUSH", ""},
	59:  {"RPUSHX", "RPUSH"},
	60:  {"LPOP", ""},
	61:  {"BLPOP", "LPOP"},
	62:  {"RPOP", ""},
	63:  {"BRPOP", "RPOP"},
	64:  {"LMPOP", ""},
	65:  {"BLMPOP", "LMPOP"},
	66:  {"LMOVE", ""},
	67:  {"BLMOVE", "LMOVE"},
	68:  {"LMOVEM", "LMOVE"},
	69:  {"BLMOVEM", "LMOVE"},
	70:  {"RPOPLPUSH", "LMOVE"},
	71:  {"BRPOPLPUSH", "LMOVE"},
	72:  {"LINSERT", ""},
	73:  {"LREM", ""},
	74:  {"LSET", ""},
	75:  {"LTRIM", ""},
	76:  {"SADD", ""},
	77:  {"SREM", ""},
	78:  {"SPOP", ""},
	79:  {"SMOVE", ""},
	80:  {"SDIFFSTORE", ""},
	81:  {"SINTERSTORE", ""},
	82:  {"SUNIONSTORE", ""},
	83:  {"ZADD", ""},
	84:  {"ZINCRBY", ""},
	85:  {"ZREM", ""},
	86:  {"ZREMRANGEBYLEX", ""},
	87:  {"ZREMRANGEBYRANK", ""},
	88:  {"ZREMRANGEBYSCORE", ""},
	89:  {"ZPOPMIN", ""},
	90:  {"BZPOPMIN", "ZPOPMIN"},
	91:  {"ZPOPMAX", ""},
	92:  {"BZPOPMAX", "ZPOPMAX"},
	93:  {"ZMPOP", ""},
	94:  {"BZMPOP", "ZMPOP"},
	95:  {"ZDIFFSTORE", ""},
	96:  {"ZINTERSTORE", ""},
	97:  {"ZUNIONSTORE", ""},
	98:  {"ZRANGESTORE", ""},
	99:  {"GEOADD", ""},
	100: {"GEORADIUS", ""},
	101: {"GEORADIUSBYMEMBER", ""},
	102: {"GEOSEARCHSTORE", ""},
	103: {"PFADD", ""},
	104: {"PFMERGE", ""},
	105: {"PFDEBUG", ""},
	106: {"XADD", ""},
	107: {"XDEL", ""},
	108: {"XDELEX", "XDEL"},
	109: {"XTRIM", ""},
	110: {"XSETID", ""},
	111: {"XCFGSET", ""},
	112: {"XIDMPRECORD", ""},
	113: {"XREADGROUP", ""},
	114: {"XACK", ""},
	115: {"XACKDEL", ""},
	116: {"XNACK", ""},
	117: {"XCLAIM", ""},
	118: {"XAUTOCLAIM", ""},
	119: {"XGROUP CREATE", ""},
	120: {"XGROUP CREATECONSUMER", ""},
	121: {"XGROUP DELCONSUMER", ""},
	122: {"XGROUP DESTROY", ""},
	123: {"XGROUP SETID", ""},
	124: {"FUNCTION LOAD", ""},
	125: {"FUNCTION DELETE", ""},
	126: {"FUNCTION FLUSH", ""},
	127: {"FUNCTION RESTORE", ""},
	128: {"PAST.RESTORE", ""},
	129: {"PAST.UNDO", ""},
	130: {"ZADD", "ZADD"}, // ZAddIncr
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
	return commandsByName[strings.ToUpper(strings.Replace(name, "|", " ", 1))]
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
