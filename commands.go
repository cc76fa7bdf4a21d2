package kevy

import (
	"strconv"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/client/reply"
)

// Commands are the reads and writes that Store and Tx share. On a Store each call is an operation
// of its own. On a Tx all calls form one group.
//
// The methods are named after the commands of Redis. A name that ends with N has a limit, such as
// LPopN. For every other command and option there is Do.
type Commands struct {
	on runner // nil in the zero value
	in scope
}

// Do runs any command by its name, as a client would, and returns its reply. An argument is a
// string, a byte slice, an integer, a float64 or a boolean (sent as 1 or 0). A slice of strings or
// of byte slices stands for its elements.
//
// The reply is a string, an int64, a uint64 if the number is larger than an int64, nil, or a []any
// of these. An error reply is returned as err, of type Error.
//
// Commands that need a connection or a server fail: MULTI, SUBSCRIBE, INFO, CONFIG, SAVE and
// others. Update, Follow and Snapshot replace some of them. No command waits: BLPOP and FEED.READ
// with BLOCK answer at once. Store.DoContext waits.
func (c Commands) Do(args ...any) (reply any, err error) {
	done, err := c.exec(args)
	if err != nil {
		return nil, err
	}
	defer done.release()
	return readReply(done.w.Buf)
}

// exec runs a command. The caller releases the result after reading the reply in it.
func (c Commands) exec(args []any) (*call, error) {
	if c.on == nil {
		return nil, ErrClosed
	}
	x, err := c.on.newCall()
	if err != nil {
		return nil, err
	}
	if err = x.encode(args); err == nil {
		err = c.on.run(x, c.in)
	}
	if err != nil {
		x.release()
		return nil, err
	}
	return x, nil
}

// The functions below run a command and convert its reply. The typed operations consist of calls to
// them.

// scalar runs a command that replies with one number, string or null. It calls read with the reply,
// unless there is an error. The reply's text is valid until read returns.
func (c Commands) scalar(args []any, read func(p reply.Part)) error {
	done, err := c.exec(args)
	if err != nil {
		return err
	}
	defer done.release()
	var p reply.Part
	if _, err := p.Take(done.w.Buf); err != nil {
		return err
	}
	if p.Kind == '-' {
		return Error(p.Text)
	}
	read(p)
	return nil
}

// isString reports whether a reply is a string, and not a null.
func isString(p reply.Part) bool { return p.Kind == '+' || (p.Kind == '$' && p.N >= 0) }

// done runs a command whose reply says nothing.
func (c Commands) done(args ...any) error { return c.scalar(args, func(reply.Part) {}) }

// integer runs a command that replies with an integer.
func (c Commands) integer(args ...any) (n int64, err error) {
	err = c.scalar(args, func(p reply.Part) {
		if p.Kind == ':' {
			n = p.N
		}
	})
	return n, err
}

// yes runs a command that replies with 1 or 0.
func (c Commands) yes(args ...any) (bool, error) {
	n, err := c.integer(args...)
	return n == 1, err
}

// count runs a command that takes any number of further arguments, and replies with an integer.
// Without further arguments it returns 0.
func count[T any](c Commands, more []T, args ...any) (int64, error) {
	if len(more) == 0 {
		return 0, nil
	}
	return c.integer(append(args, more)...)
}

// value runs a command that replies with a string, and returns a copy. ok is false for a null.
func (c Commands) value(args ...any) (b []byte, ok bool, err error) {
	b = []byte{}
	err = c.scalar(args, func(p reply.Part) {
		if ok = isString(p); ok {
			b = longcopy.Append(b, p.Text)
		}
	})
	return b, ok, err
}

// text is value for a string that is not a value of the user, such as a key or an ID.
func (c Commands) text(args ...any) (s string, ok bool, err error) {
	err = c.scalar(args, func(p reply.Part) {
		if ok = isString(p); ok {
			s = string(p.Text)
		}
	})
	return s, ok, err
}

// float runs a command that replies with a float. ok is false for a null.
func (c Commands) float(args ...any) (f float64, ok bool, err error) {
	s, ok, err := c.text(args...)
	if !ok {
		return 0, false, err
	}
	f, err = strconv.ParseFloat(s, 64)
	return f, err == nil, err
}

// list runs a command that replies with an array.
func (c Commands) list(args ...any) ([]any, error) {
	v, err := c.Do(args...)
	items, _ := v.([]any)
	return items, err
}

// texts runs a command that replies with an array of strings.
func (c Commands) texts(args ...any) ([]string, error) {
	items, err := c.list(args...)
	return texts(items), err
}

func texts(items []any) []string {
	out := make([]string, len(items))
	for i, x := range items {
		out[i], _ = x.(string)
	}
	return out
}

// values runs a command that replies with an array of strings and nulls. The element of a null is
// nil.
func (c Commands) values(args ...any) ([][]byte, error) {
	items, err := c.list(args...)
	out := make([][]byte, len(items))
	for i, x := range items {
		if s, ok := x.(string); ok {
			out[i] = []byte(s)
		}
	}
	return out, err
}
