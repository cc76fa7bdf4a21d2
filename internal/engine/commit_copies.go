package engine

import (
	"slices"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/log/effect"
)

// copies has copies of the arguments of a group's effects. Its memory is used again for the next
// group.
type copies struct {
	text []byte
	args [][]byte
}

// effect returns a copy of an effect and its arguments. They live until emptied.
func (c *copies) effect(e *effect.Effect) effect.Effect {
	text, args, first := c.text, c.args, len(c.args)
	for _, a := range e.Args {
		from := len(text)
		text = longcopy.Append(text, a)
		args = append(args, slices.Clip(text[from:]))
	}
	c.text, c.args = text, args
	return effect.Effect{Op: e.Op, DB: e.DB, Args: slices.Clip(args[first:])}
}

// detach makes the arguments of an effect name copies of their bytes. Unlike copies.effect, it
// keeps the array of the arguments, which is larger than the bytes of short elements.
func detach(e *effect.Effect) {
	size := 0
	for _, a := range e.Args {
		size += len(a)
	}
	text := make([]byte, 0, size)
	for i, a := range e.Args {
		text = longcopy.Append(text, a)
		e.Args[i] = slices.Clip(text[len(text)-len(a):])
	}
}

// emptied returns the memory without the copies, or nothing if it is large.
func (c *copies) emptied() copies {
	const most = 16 << 10
	if cap(c.text) > most || cap(c.args) > most/16 {
		return copies{}
	}
	clear(c.args)
	return copies{c.text[:0], c.args[:0]}
}
