package command

import (
	"slices"

	"github.com/kevydb/kevy/state"
)

// hash is a hash as planners see it: fields whose deadline has passed are hidden. The engine
// deletes such fields before a command on the key runs, but only a limited number at once.
type hash struct {
	state.Fields
	now    int64
	hiding bool // the deadline of at least one field has passed
}

// readHash finds the hash of key for a command that reads it. found is false if the key does not
// exist. If the key has another type, readHash replies WRONGTYPE and ok is false.
func readHash(c *Ctx, key []byte) (h hash, found, ok bool) {
	e, there := c.Lookup(key)
	return hashOf(c, key, e, there)
}

// writeHash does what readHash does, for a command that writes. It counts neither a hit nor a miss.
func writeHash(c *Ctx, key []byte) (h hash, found, ok bool) {
	e, there := c.Peek(key)
	return hashOf(c, key, e, there)
}

func hashOf(c *Ctx, key []byte, e state.Entry, there bool) (h hash, found, ok bool) {
	switch {
	case !there:
		return h, false, true
	case e.Type() != state.TypeHash:
		c.W.Error(msgWrongType)
		return h, false, false
	}
	h.now = c.Now
	h.Fields = c.Shards[c.ShardOf(key)].Fields(e)
	if next, has := e.FieldDeadline(); has && next <= c.Now && !c.KeepExpired {
		h.hiding = true
		return h, h.length() > 0, true
	}
	return h, true, true
}

// get returns the live field with this name.
func (h *hash) get(name []byte) (f state.Field, ok bool) {
	f, ok = h.Get(name)
	return f, ok && h.live(&f)
}

// has reports whether there is a live field with this name. p is the name's prefetched place.
func (h *hash) has(name []byte, p *state.Place) bool {
	if !h.hiding {
		return h.HasAt(name, p)
	}
	_, ok := h.get(name)
	return ok
}

func (h *hash) live(f *state.Field) bool { return !h.hiding || f.Live(h.now) }

// length returns the number of live fields.
func (h *hash) length() int {
	if !h.hiding {
		return h.Len()
	}
	n := 0
	h.each(func(state.Field) { n++ })
	return n
}

// each calls f with every live field.
func (h *hash) each(f func(state.Field)) {
	h.Visit(func(x state.Field) bool {
		if h.live(&x) {
			f(x)
		}
		return true
	})
}

// parseFields parses FIELDS n field..., which follow a command's other arguments. badNumber is the
// command's error text for a wrong n.
func parseFields(args [][]byte, badNumber errorText) (names [][]byte, bad errorText) {
	if len(args) == 0 || !isWord(args[0], "fields") {
		return nil, msgNoFields
	}
	if len(args) < 2 {
		return nil, badNumber
	}
	n, ok := ParseInt(args[1])
	switch {
	case !ok || n < 1:
		return nil, badNumber
	case n != int64(len(args)-2):
		return nil, msgNumFields
	}
	return args[2:], ""
}

// fieldsLast returns the arguments with all options before FIELDS n field..., also those that the
// client has put after the fields. width is the number of arguments that each field has.
func fieldsLast(args [][]byte, width int) [][]byte {
	isFields := func(word []byte) bool { return isWord(word, "fields") }
	at := slices.IndexFunc(args, isFields)
	if at < 0 || at+2 > len(args) {
		return args
	}
	n, ok := ParseInt(args[at+1])
	if !ok || n < 1 || n > int64((len(args)-at-3)/width) {
		return args
	}
	end := at + 2 + int(n)*width
	if !isFieldOption(args[end]) || slices.ContainsFunc(args[end:], isFields) {
		return args // the caller reports that n is wrong
	}
	return slices.Concat(args[:at], args[end:], args[at:end])
}

// isFieldOption reports whether a word is an option of HSETEX, HGETEX or the HEXPIRE family.
func isFieldOption(word []byte) bool {
	var when expireWhen
	_, expires := expiryWord(word)
	return expires || when.add(word) ||
		isWord(word, "keepttl") || isWord(word, "persist") || isWord(word, "fnx") || isWord(word, "fxx")
}

// These are the error texts of hashes.
const (
	msgHashInteger  = "ERR hash value is not an integer"
	msgHashFloat    = "ERR hash value is not a float"
	msgInfinite     = "ERR value is NaN or Infinity"
	msgOutOfRange   = "ERR value is out of range"
	msgNoFields     = "ERR Mandatory argument FIELDS is missing or not at the right position"
	msgNumFields    = "ERR The `numfields` parameter must match the number of arguments"
	msgFieldNumber  = "ERR Number of fields must be a positive integer"
	msgFieldsZero   = "ERR Parameter `numFields` should be greater than 0"
	msgFieldCount   = "ERR invalid number of fields"
	msgExpireSign   = "ERR invalid expire time, must be >= 0"
	msgExpireNone   = "ERR missing expire time"
	msgOneCondition = "ERR Only one of FXX or FNX arguments can be specified"
	msgOneExpiry    = "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified"
)
