package command

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/state"
)

// Wait describes what a blocked client waits for. A planner asks for a wait when it finds nothing
// to reply with. The client then waits until one of the keys has a value of this type, and the
// command is planned again. The engine copies what it keeps.
//
// The rules for the planner of a blocking command:
//
//   - If the command can be answered, it plans and replies as its non-blocking counterpart does.
//     The log has the frame of the plain command.
//   - Otherwise it writes no reply and calls Block. It plans only effects that happen at once, such
//     as creating XREADGROUP's consumer. If Block refuses (inside a transaction or a script), the
//     planner sends the reply of a timeout.
//   - When the command is planned again (Ctx.Waited), it does the same. The Deadline that it then
//     gives is ignored.
type Wait struct {
	// Kind is the type of value to wait for.
	Kind state.Type
	// Keys are the keys to wait for. The key that got a value first is served first. Of several
	// clients, the one that came first is served first.
	Keys [][]byte
	// Deadline is when the wait ends, in unix milliseconds; 0: never. The reply is then a null
	// array.
	Deadline int64
	// Retry is when the command is planned again although no key has changed, in unix milliseconds;
	// 0: never. Each new plan gives the next such time.
	Retry int64
	// AnyChange makes the command run again also when a key is removed or gets another type.
	AnyChange bool
	// Args, if not nil, replaces the client's request when the command is planned again. XREAD uses
	// it after it has resolved $.
	Args [][]byte
}

// Block asks to make the client wait. It returns false if the client must not wait.
func (c *Ctx) Block(w Wait) bool {
	if !c.CanBlock {
		return false
	}
	c.wait, c.waits = w, true
	return true
}

// Waits returns what the planner asked to wait for since Reset, or nil.
func (c *Ctx) Waits() *Wait {
	if !c.waits {
		return nil
	}
	return &c.wait
}

// WithTimeout returns a copy of a request that has begun to wait, with a timeout of ms.
func WithTimeout(cmd *Command, args [][]byte, ms int64) [][]byte {
	args = slices.Clone(args)
	seconds := fmt.Appendf(nil, "%d.%03d", ms/1000, ms%1000)
	switch cmd.Name {
	case "blmpop", "bzmpop":
		args[1] = seconds
	case "blmove", "blmovem":
		args[5] = seconds
	case "xread", "xreadgroup":
		// The value of an option, such as a consumer's name, may be any word.
		for i := 1; !isWord(args[i], "streams"); i++ {
			switch {
			case isWord(args[i], "block"):
				i++
				args[i] = strconv.AppendInt(nil, ms, 10)
			case isWord(args[i], "group"):
				i += 2
			}
		}
	default:
		args[len(args)-1] = seconds
	}
	return args
}
