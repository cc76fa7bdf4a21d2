package kevy

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"strconv"
	"sync"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// runner is what Commands work on: a store, a transaction, or an earlier state.
type runner interface {
	// newCall returns the memory for a command. The caller releases it after reading the reply.
	newCall() (*call, error)
	// run executes the command c.args, and leaves its reply in c.w.
	run(c *call, in scope) error
	// freeze returns the keys of a database, for a walk through a span of them.
	freeze(db int, span state.Span) (frozen, error)
}

// scope says in which database commands run, and who is logged as the author of their writes.
type scope struct {
	db     int
	author log.Author
}

// call is the memory of one operation. It is used again, so that a command allocates only its
// result.
type call struct {
	args [][]byte
	text []byte // memory of the arguments that were not byte slices
	w    resp.Writer

	ctx    *command.Ctx // nil for an earlier state
	ticket engine.Ticket
	reader engine.Reader // of a View or a Range
	pool   *sync.Pool    // where release puts the call; nil while a transaction keeps it
}

// release ends the use of the call and of its reply.
func (c *call) release() {
	if c.pool != nil {
		c.pool.Put(c)
	}
}

// prepare hands the arguments to the planner of cmd.
func (c *call) prepare(cmd *command.Command) {
	c.ctx.Cmd, c.ctx.Args = cmd, c.args
	c.ctx.W, c.ctx.Rand = &c.w, rand.Uint64()
}

// encode begins a command with the arguments of Do. Everything but byte slices is copied.
func (c *call) encode(args []any) error {
	c.args, c.text = c.args[:0], c.text[:0]
	c.w.Buf = c.w.Buf[:0]
	for _, a := range args {
		switch v := a.(type) {
		case string:
			c.add(append(c.text, v...))
		case []string:
			for _, s := range v {
				c.add(append(c.text, s...))
			}
		case []byte:
			c.args = append(c.args, v)
		case [][]byte:
			c.args = append(c.args, v...)
		default:
			longer, ok := appendNumber(c.text, a)
			if !ok {
				return errors.New("kevy: an argument can't be " + typeName(a))
			}
			c.add(longer)
		}
	}
	return nil
}

// add adds the argument that was appended to c.text.
func (c *call) add(longer []byte) {
	c.args = append(c.args, longer[len(c.text):len(longer):len(longer)])
	c.text = longer
}

// typeName returns the name of a's type. With fmt, all arguments of Do would go to the heap.
func typeName(a any) string {
	if a == nil {
		return "nil"
	}
	return "of type " + reflect.TypeOf(a).String()
}

// appendNumber appends a number or a boolean as text. ok is false for another type.
func appendNumber(b []byte, a any) (longer []byte, ok bool) {
	switch v := a.(type) {
	case int:
		return strconv.AppendInt(b, int64(v), 10), true
	case int64:
		return strconv.AppendInt(b, v, 10), true
	case int32:
		return strconv.AppendInt(b, int64(v), 10), true
	case uint:
		return strconv.AppendUint(b, uint64(v), 10), true
	case uint64:
		return strconv.AppendUint(b, v, 10), true
	case uint32:
		return strconv.AppendUint(b, uint64(v), 10), true
	case float64:
		return strconv.AppendFloat(b, v, 'g', -1, 64), true
	case bool:
		if v {
			return append(b, '1'), true
		}
		return append(b, '0'), true
	}
	return nil, false
}
