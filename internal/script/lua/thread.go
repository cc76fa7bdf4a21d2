package lua

// thread is a coroutine, or the main program: a stack of registers and a list of running functions.
//
// A Lua function that calls another needs no Go recursion: the machine goes on with the next Call
// of the list. Go functions, metamethods, and what they call do recurse; goCalls counts and limits
// that.
type thread struct {
	st     *State
	frame  *Call // the running function; the machine sets it before it does anything that may fail
	base   Call  // below the first function
	stack  *segment
	spare  *segment
	limit  uintptr // the last address in the segment at which a window can begin
	open   []Value // the values of the last open instruction
	openAt int     // the register that they belong in

	handler  Value // the message handler of xpcall
	status   status
	function Value  // of a coroutine that has not started
	globals  *Table // for new functions made from text
	baseCall int    // goCalls when the coroutine was resumed

	maxCalls    int  // the limit of running functions
	overflowing bool // a message handler runs because there are too many

	id   uint32
	seen uint32
}

type status uint8

const (
	suspended status = iota
	running
	normal // it has resumed another coroutine
	dead
)

// segment is a piece of a thread's stack. Pieces never move, so registers can be pointed to. A
// function for which the newest piece lacks room gets a larger one.
type segment struct {
	slots []Value
	prev  *segment
}

const (
	firstSegment = 1024 // of the main program, in registers
	smallSegment = 64   // of a coroutine

	// A window that begins at the limit fits, and so does one that begins at any of its registers or a
	// few above: the machine points to the next function's window before it compares that with the
	// limit.
	segmentRest = 2*len(window{}) + 16

	threadSize = 512
	frameSize  = 192
)

func (s *State) newThread(slots int) *thread {
	s.alloc(threadSize)
	s.lastID++
	t := &thread{st: s, id: s.lastID}
	t.base.thread, t.maxCalls = t, firstMaxCalls
	t.frame = &t.base
	t.push(slots)
	t.base.regs = (*window)(t.stack.slots)
	return t
}

// push adds a segment with room for windows that begin at its first slots registers.
func (t *thread) push(slots int) {
	slots += segmentRest
	s := t.spare
	if s == nil || len(s.slots) < slots {
		t.st.alloc(slots * valueSize)
		s = &segment{slots: make([]Value, slots)}
	}
	t.spare = nil
	s.prev = t.stack
	t.stack = s
	t.setLimit()
}

func (t *thread) setLimit() {
	slots := t.stack.slots
	t.limit = (*window)(slots[len(slots)-segmentRest:]).address()
}

// pop removes the newest segment and keeps it for the next push.
func (t *thread) pop() {
	t.spare = t.stack
	t.stack = t.stack.prev
	t.setLimit()
}

// Call is a running function. A Func receives one; see there. Calls are kept for the next function
// at the same depth, so a call allocates nothing.
type Call struct {
	thread     *thread
	prev, next *Call
	fn         *Function
	regs       *window
	pc         int // of a Lua function: the next instruction
	open       *upvalue

	args    []Value // of a Go function: its arguments; of a Lua function: those for "..."
	results []Value // of a Go function

	flags uint32
	depth int
}

// The flags of a Call. The bits above them count the functions that ended with a tail call and
// whose place this one took.
const (
	fromGo     = 1 << iota // the machine returns to Go when the function ends
	ownSegment             // the stack has a segment that begins with this function
	oneTail

	slowReturn = fromGo | ownSegment
)

func (c *Call) isLua() bool { return c.fn != nil && c.fn.code != nil }

func (c *Call) tails() int { return int(c.flags / oneTail) }

// The running functions of a thread. C Lua doubles its list of them until that is longer than
// 20,000; after the first overflow it has exactly so many.
const (
	firstMaxCalls = 16384
	maxCalls      = 20000
)

// newCall adds a Call after c.
func (t *thread) newCall(c *Call) *Call {
	t.frame = c
	if c.depth+1 >= t.maxCalls {
		t.overflow(c)
	}
	t.st.alloc(frameSize)
	next := &Call{thread: t, prev: c, depth: c.depth + 1}
	if next.depth < t.maxCalls {
		c.next = next
	}
	return next
}

// overflow raises "stack overflow", unless the message handler for that error needs more calls.
func (t *thread) overflow(c *Call) {
	if t.overflowing {
		if c.depth >= 2*maxCalls {
			t.unwind(String(errorInHandler))
		}
		return
	}
	t.overflowing = true
	defer func() { t.overflowing, t.maxCalls = false, maxCalls }()
	t.st.runtimeError("stack overflow")
}

// line returns the line that a Lua function is at.
func (c *Call) line() int { return int(c.fn.code.lines[c.pcNow()]) }
