package lua

import "unsafe"

// This file holds all the package's uses of unsafe.
//
// A Value takes 16 bytes: n says what the value is, and p points to the data of a string, table,
// function, userdata or thread. A number lies in n alone, so arithmetic writes no pointer and
// allocates nothing.
//
//	n                          value
//	0, 1, 2                    nil, false, true
//	3 to 7                     table, function, userdata, thread, light userdata
//	1<<40 | length             string; p points to its first byte
//	at least 1<<48             number: the complement of the bits of the float64
//
// The complements of all floats but some NaNs are at least 1<<48. Number replaces those NaNs.
//
// p means nothing in a number: it may be a leftover. Tables and closed upvalues clear it (see
// clean), so a leftover lives no longer than the register that holds it.

// Value is any Lua value. The zero Value is nil. Compare values by RawEqual: the operator == tells
// only nil, booleans and Null from others.
type Value struct {
	n uint64
	p unsafe.Pointer
}

const (
	nNil uint64 = iota
	nFalse
	nTrue
	nTable
	nFunction
	nUserdata
	nThread
	nLight

	nString   uint64 = 1 << 40 // and the length in the bits below
	nNumber   uint64 = 1 << 48 // the smallest number
	maxString        = 1<<32 - 1
)

// String returns the Lua string s. It shares the memory of s.
func String(s string) Value {
	return Value{nString | uint64(len(s)), unsafe.Pointer(unsafe.StringData(s))}
}

// SharedBytes returns a Lua string that shares the memory of b. Nobody may change b after the call.
func SharedBytes(b []byte) Value {
	return Value{nString | uint64(len(b)), unsafe.Pointer(unsafe.SliceData(b))}
}

// SharedText returns the bytes of a string. They share the memory of the value: nobody may change
// them.
func (v Value) SharedText() ([]byte, bool) {
	if !v.isString() {
		return nil, false
	}
	if v.p == nil {
		return []byte{}, true
	}
	return unsafe.Slice((*byte)(v.p), int(v.n&maxString)), true
}

// str returns the text of a value that is known to be a string.
func (v Value) str() string {
	return unsafe.String((*byte)(v.p), int(v.n&maxString))
}

// data returns the first byte of a value that is known to be a string.
func (v Value) data() *byte { return (*byte)(v.p) }

func tableValue(t *Table) Value       { return Value{nTable, unsafe.Pointer(t)} }
func functionValue(f *Function) Value { return Value{nFunction, unsafe.Pointer(f)} }
func threadValue(t *thread) Value     { return Value{nThread, unsafe.Pointer(t)} }
func userdataValue(u *Userdata) Value { return Value{nUserdata, unsafe.Pointer(u)} }

// The following return the object of a value whose kind is known.

func (v Value) table() *Table       { return (*Table)(v.p) }
func (v Value) function() *Function { return (*Function)(v.p) }
func (v Value) thread() *thread     { return (*thread)(v.p) }
func (v Value) userdata() *Userdata { return (*Userdata)(v.p) }

// sameObject reports whether two values of one kind, other than strings, are the same object.
func sameObject(a, b Value) bool { return a.p == b.p }

// clean returns v without a leftover pointer.
func (v Value) clean() Value {
	if v.n >= nNumber {
		v.p = nil
	}
	return v
}

// window is the part of a stack that a function sees as its registers. The machine's instructions
// name registers by a byte, so an access to a window needs no check.
type window [256]Value

// windowOn returns constants as a window, although there may be fewer than 256. Instructions name
// only those that exist. Filling the window up would cost each script 4 KiB.
//
//go:nocheckptr
func windowOn(consts []Value) *window {
	if len(consts) == 0 {
		return &noConsts
	}
	return (*window)(unsafe.Pointer(&consts[0]))
}

var noConsts window

// bytesOf returns the memory of a slice's array.
func bytesOf[T any](s []T) int { return cap(s) * int(unsafe.Sizeof(s[0])) }

const protoSize = int(unsafe.Sizeof(proto{}))

// from returns the window that begins n registers further up. The caller makes sure that the stack
// has room for it: see thread.limit.
func (w *window) from(n int) *window { return (*window)(unsafe.Add(unsafe.Pointer(w), n*valueSize)) }

// values returns the first n registers, which may be more than 256 if the stack has them.
func (w *window) values(n int) []Value { return unsafe.Slice(&w[0], n) }

// address returns a number that tells windows of one stack segment apart and orders them.
func (w *window) address() uintptr { return uintptr(unsafe.Pointer(w)) }
