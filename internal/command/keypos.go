package command

import "github.com/kevydb/kevy/internal/base/ascii"

// KeyPositions appends the positions of the request's keys to buf. It appends nothing if the keys
// cannot be found. In this case the planner will reply with a syntax error.
func KeyPositions(c *Command, args [][]byte, buf []int) []int {
	if c.Keys != nil {
		if pos, ok := c.Keys(args, buf); ok {
			return pos
		}
		return buf
	}
	if c.FirstKey == 0 {
		return buf
	}
	last := c.LastKey
	if last < 0 {
		last += len(args)
	}
	last = min(last, len(args)-1)
	for i := c.FirstKey; i <= last; i += c.Step {
		buf = append(buf, i)
	}
	return buf
}

// KeyPositions returns the positions of the keys in c.Args. The slice is valid until the next call.
func (c *Ctx) KeyPositions() []int {
	const most = 1 << 10 // the memory of more positions is not kept
	positions := KeyPositions(c.Cmd, c.Args, c.positions[:0])
	if len(positions) <= most {
		c.positions = positions
	}
	return positions
}

// keyRange returns the key positions that COMMAND INFO shows before the key specifications: those
// of the specifications that are a plain range, as far as the ranges follow each other. Three zeros
// mean that there is no such range.
func keyRange(specs []KeySpec) (first, last, step int) {
	for i := range specs {
		s := &specs[i]
		if s.Unknown || s.NumKeys || s.Keyword != "" {
			continue
		}
		if first == 0 {
			first, step = s.BeginIndex, s.Step
		} else if s.BeginIndex != last+1 {
			break
		}
		last = s.LastKey
		if last >= 0 {
			last += s.BeginIndex
		}
	}
	return first, last, step
}

// HasKeys reports whether requests of c may name keys.
func (c *Command) HasKeys() bool { return c.FirstKey > 0 || c.Keys != nil }

// HasOneKey reports whether c is a data command whose requests all have exactly one key.
func (c *Command) HasOneKey() bool { return c.onlyKey != 0 && c.Plan != nil }

// KeyFlagsAt returns the flags of the key at position pos, in the words of key specifications, such
// as RO or delete.
func (c *Command) KeyFlagsAt(args [][]byte, pos int) []string { return c.keyFlags(args, pos) }

// keyFlags returns the flags of the key at position pos of a request, for COMMAND GETKEYSANDFLAGS.
func (c *Command) keyFlags(args [][]byte, pos int) []string {
	if c.KeyFlags != nil {
		return c.KeyFlags(args)
	}
	for i := range c.KeySpecs {
		if c.KeySpecs[i].covers(args, pos) {
			return c.KeySpecs[i].Flags
		}
	}
	if len(c.KeySpecs) == 0 {
		return nil
	}
	// The key follows a keyword that is repeated, or that is searched from the end. Such keys have
	// the last specification.
	return c.KeySpecs[len(c.KeySpecs)-1].Flags
}

// covers reports whether the specification applies to the key at position pos of a request.
func (s *KeySpec) covers(args [][]byte, pos int) bool {
	begin := s.BeginIndex
	if s.Unknown && s.Keyword == "" || s.StartFrom < 0 {
		return false
	}
	if s.Keyword != "" {
		lower := ascii.Lower(s.Keyword)
		for begin = s.StartFrom; begin < len(args) && !isWord(args[begin], lower); begin++ {
		}
		begin++
	}
	if s.NumKeys {
		n, ok := ParseInt(args[min(begin, len(args)-1)])
		step := max(1, s.Step)
		return ok && pos > begin && int64(pos-begin-1) < n*int64(step) && (pos-begin-1)%step == 0
	}
	last := s.LastKey + begin
	if s.LastKey < 0 {
		last = s.LastKey + len(args)
	}
	return pos >= begin && pos <= last && (pos-begin)%max(1, s.Step) == 0
}

// numberedKeys returns a Keys function for commands with a key count. The count is at position at,
// and the keys follow it. others are the positions of further keys.
func numberedKeys(at int, others ...int) func([][]byte, []int) ([]int, bool) {
	return func(args [][]byte, pos []int) ([]int, bool) {
		if at >= len(args) {
			return pos, false
		}
		n, ok := ParseInt(args[at])
		if !ok || n < 1 || n > int64(len(args)-at-1) {
			return pos, false
		}
		pos = append(pos, others...)
		for i := range int(n) {
			pos = append(pos, at+1+i)
		}
		return pos, true
	}
}
