package feedclient

import "github.com/kevydb/kevy/internal/client"

// memory holds the strings of a reply in a few blocks, so that an event needs no allocation of its
// own. A full block is left to the strings in it, and a larger one takes its place.
type memory struct {
	bytes []byte
	args  [][]byte
	texts [8]string // the last short texts: kinds of events, causes and authors repeat
	next  int       // where in texts the next one goes

	address string // of the last event
}

// The most that a block holds. A longer string or command gets memory of its own.
const (
	maxBlockBytes = 1 << 20
	maxBlockArgs  = 1 << 15
)

// reuse lets later strings overwrite the earlier ones.
func (m *memory) reuse() {
	clear(m.args)
	m.bytes, m.args = m.bytes[:0], m.args[:0]
}

// take returns n elements from the end of a block, which holds at most limit.
func take[T any](block *[]T, n, limit int) []T {
	if n > limit/4 {
		return make([]T, n)
	}
	if n >= cap(*block)-len(*block) {
		*block = make([]T, 0, min(2*(cap(*block)+n)+16, limit))
	}
	from := len(*block)
	*block = (*block)[:from+n]
	return (*block)[from : from+n : from+n]
}

// keep returns a copy of b.
func (m *memory) keep(b []byte) []byte {
	kept := take(&m.bytes, len(b), maxBlockBytes)
	copy(kept, b)
	return kept
}

// argv returns a copy of a command.
func (m *memory) argv(argv [][]byte) [][]byte {
	kept := take(&m.args, len(argv), maxBlockArgs)
	for i, a := range argv {
		kept[i] = m.keep(a)
	}
	return kept
}

func (m *memory) readBytes(c *client.Conn) ([]byte, error) {
	b, err := c.Borrow()
	if len(b) > client.MaxBorrowed {
		return b, err
	}
	return m.keep(b), err
}

func (m *memory) readArgv(c *client.Conn) ([][]byte, error) {
	n, err := c.Array()
	argv := take(&m.args, min(max(n, 0), maxBlockArgs), maxBlockArgs)[:0] // the rest as it arrives
	for i := 0; i < n && err == nil; i++ {
		var a []byte
		a, err = m.readBytes(c)
		argv = append(argv, a)
	}
	return argv, err
}

func (m *memory) readText(c *client.Conn) (string, error) {
	b, err := c.Borrow()
	for _, text := range &m.texts {
		if text == string(b) {
			return text, err
		}
	}
	text := string(b)
	m.texts[m.next], m.next = text, (m.next+1)%len(m.texts)
	return text, err
}
