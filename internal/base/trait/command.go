package trait

// Class says what a write command means, beyond what its effects show. SET n 8 and INCR n can log
// the same effect, but an undo that gives n another value must repeat them differently.
type Class uint8

// The classes. An unknown command has none of them.
const (
	// Plain commands mean what their effects say, on any value: HSET, DEL, LPUSH. If one logs a SET,
	// undo assumes that the value was computed.
	Plain Class = iota + 1
	// Assignment logs a SET of the value that the client has sent.
	Assignment
	// Computed commands log effects that fit only the values that they have found: SUNIONSTORE, COPY.
	// Undo can't repeat them.
	Computed

	// The increments log their result. Undo repeats the step, with the command's kind of numbers.
	IntegerIncrement
	FloatIncrement
	NumberIncrement // integers or floats; the values have to show which
	ScoreIncrement

	// KeyMove gives a value another name, database or server.
	KeyMove
	// ElementMove takes an element from one key and adds it to another.
	ElementMove
	// Pop takes elements for a worker.
	Pop
	// Trim removes a range of elements.
	Trim
	// GroupRead advances a consumer group.
	GroupRead
)

// Increments reports whether the command adds to a number.
func (c Class) Increments() bool { return IntegerIncrement <= c && c <= ScoreIncrement }

// Consumes reports whether workers take jobs with the command. What it removes is being
// processed, and does not count as lost data.
func (c Class) Consumes() bool { return c == Pop || c == ElementMove }

// Drains reports whether a DEL that the command logs stands for the elements that the key had.
// SPOP s 5 logs a DEL if it takes all members.
func (c Class) Drains() bool { return c == Pop || c == Trim }
