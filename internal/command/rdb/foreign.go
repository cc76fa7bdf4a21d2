package rdb

import "fmt"

// This file handles data in the format that kevy cannot store. If the end of such data can be
// determined, it is skipped, so that the rest of the file can be read.

// ErrForeign is the class of errors about valid data that kevy cannot store.
var ErrForeign = fmt.Errorf("%w: there is no place for it", ErrFormat)

// TypeError is the error that Decode returns for a value that kevy cannot store. Its class is
// ErrForeign.
type TypeError struct{ What string }

// Error implements error.
func (e *TypeError) Error() string { return "rdb: " + e.What }

// Unwrap returns the class of the error.
func (e *TypeError) Unwrap() error { return ErrForeign }

// newTypes names the types of values that Redis has added since 8.10, apart from hashes with a
// template.
var newTypes = map[byte]string{
	33: "a roaring bitmap", 34: "a set whose members have TTLs", 35: "a set whose members have TTLs",
	36: "a rate limiter (GCRA)",
}

// describeRecord242 describes a record to which Redis and Valkey have given different meanings.
func describeRecord242(valkey bool) string {
	if valkey {
		return "a command that ran during a save without a fork (Valkey 9.2): it can't be read. Save with a fork"
	}
	return "a template of hashes (Redis 8.10): it can't be read"
}

// typeName describes a value whose type kevy does not read.
func typeName(t byte, valkey bool) string {
	switch {
	case t == typeModule, t == typeModule2:
		return "a value of a module: kevy has no modules"
	case t == opKeyMeta && !valkey:
		return "a value with the metadata of a module: kevy has no modules"
	case t == typeArray && !valkey:
		return "an array: kevy has no arrays"
	case t > typeArray && t <= typeArray+4 && !valkey:
		return fmt.Sprintf("a hash with a template (type %d): it can't be read", t)
	case newTypes[t] != "" && !valkey:
		return fmt.Sprintf("%s (type %d): it can't be read", newTypes[t], t)
	case t == typeHashListpack3 && valkey:
		return "a path hash: kevy has no path hashes"
	}
	return fmt.Sprintf("a value of type %d, which is not known here", t)
}

// pass skips a value whose type kevy does not read. what describes the value. known is false if its
// end cannot be determined.
func (r *reader) pass(t byte) (what string, known bool) {
	switch {
	case t == typeModule2:
		what = fmt.Sprintf("a value of the module type %q: kevy has no modules", moduleName(r.length()))
		r.module()
		return what, true
	case t == typeArray && !r.valkey:
		r.array()
		return typeName(t, r.valkey), true
	}
	return typeName(t, r.valkey), false
}

// moduleChars has the characters of a module type's name. Each takes 6 bits.
const moduleChars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

// moduleName returns the name in the ID of a module type: 9 characters above the 10 bits of a
// version.
func moduleName(id uint64) string {
	name := make([]byte, 9)
	for i := range name {
		name[i] = moduleChars[id>>(58-6*i)&63]
	}
	return string(name)
}

// module skips data that a module has written. It returns false if the data has only zeros and
// empty strings: modules write this much into every file, even if they are not used.
//
//	data = 1 signed | 2 unsigned | 3 float (4) | 4 double (8) | 5 string, any number of times | 0
func (r *reader) module() (holds bool) {
	for !r.bad {
		switch op := r.length(); op {
		case 0:
			return holds
		case 1, 2:
			holds = r.length() != 0 || holds
		case 3, 4:
			for _, c := range r.take(4 * (op - 2)) {
				holds = holds || c != 0
			}
		case 5:
			holds = len(r.text()) > 0 || holds
		default:
			r.fail()
		}
	}
	return holds
}

// array skips an array of Redis 8.8.
//
//	array   = number of elements | 0, or 1 and the index of the last insertion | elements
//	element = index | 1, number (8) | 2, double (8) | 0 or 3, string
func (r *reader) array() {
	n := r.count(3)
	if r.length() == 1 {
		r.length()
	}
	for ; n > 0 && !r.bad; n-- {
		r.length()
		switch r.byte() {
		case 0, 3:
			r.text()
		case 1, 2:
			r.take(8)
		default:
			r.fail()
		}
	}
}
