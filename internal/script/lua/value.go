package lua

import (
	"math"

	"github.com/kevydb/kevy/internal/base/longcopy"
)

// Kind is the type of a value as the Lua function type names it.
type Kind uint8

// The kinds of values. Light userdata has its own kind here; type calls it "userdata" too.
const (
	KindNil Kind = iota
	KindBoolean
	KindLightUserdata
	KindNumber
	KindString
	KindTable
	KindFunction
	KindUserdata
	KindThread
	kindCount
)

var kindNames = [kindCount]string{
	"nil", "boolean", "userdata", "number", "string", "table", "function", "userdata", "thread",
}

// String returns the name that the Lua function type gives.
func (k Kind) String() string { return kindNames[k] }

var smallKinds = [8]Kind{
	KindNil, KindBoolean, KindBoolean, KindTable, KindFunction, KindUserdata, KindThread, KindLightUserdata,
}

// Kind returns the type of v.
func (v Value) Kind() Kind {
	if v.n >= nNumber {
		return KindNumber
	}
	if v.n >= nString {
		return KindString
	}
	return smallKinds[v.n&7]
}

// Nil, True and False are the Lua values of these names. Null is the light userdata with a null
// pointer, which cjson uses for JSON's null.
var (
	Nil   = Value{}
	False = Value{n: nFalse}
	True  = Value{n: nTrue}
	Null  = Value{n: nLight}
)

// Bool returns a Lua boolean.
func Bool(b bool) Value {
	if b {
		return True
	}
	return False
}

// Number returns a Lua number. It keeps the sign of a NaN and drops the rest of the NaN's bits.
func Number(f float64) Value {
	if f != f {
		sign := math.Float64bits(f) & (1 << 63)
		f = math.Float64frombits(sign | 0x7FF8<<48)
	}
	return number(f)
}

// Int returns a Lua number.
func Int(i int64) Value { return number(float64(i)) }

// Bytes returns a Lua string with a copy of b.
func Bytes(b []byte) Value { return String(longcopy.String(b)) }

// number is Number for a float that the processor computed: its NaNs need no care.
func number(f float64) Value { return Value{n: ^math.Float64bits(f)} }

// num returns the float of a value that is known to be a number.
func (v Value) num() float64 { return math.Float64frombits(^v.n) }

func (v Value) isNumber() bool { return v.n >= nNumber }
func (v Value) isString() bool { return v.n >= nString && v.n < nNumber }

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.n == nNil }

// Truthy reports whether v counts as true in a condition: all values but nil and false do.
func (v Value) Truthy() bool { return v.n > nFalse }

// AsNumber returns the float of a number. It converts no string: see ToNumber.
func (v Value) AsNumber() (float64, bool) {
	if v.isNumber() {
		return v.num(), true
	}
	return 0, false
}

// AsString returns the text of a string. It shares the value's memory. It converts no number: see
// ToString.
func (v Value) AsString() (string, bool) {
	if v.isString() {
		return v.str(), true
	}
	return "", false
}

// AsTable returns the table, or nil if v is none.
func (v Value) AsTable() *Table {
	if v.n == nTable {
		return v.table()
	}
	return nil
}

// AsFunction returns the function, or nil if v is none.
func (v Value) AsFunction() *Function {
	if v.n == nFunction {
		return v.function()
	}
	return nil
}

// AsUserdata returns the userdata, or nil if v is none.
func (v Value) AsUserdata() *Userdata {
	if v.n == nUserdata {
		return v.userdata()
	}
	return nil
}

// ToNumber returns v as a number: a number itself, or a string that holds one.
func (v Value) ToNumber() (float64, bool) {
	if v.isNumber() {
		return v.num(), true
	}
	if v.isString() {
		return ParseNumber(v.str())
	}
	return 0, false
}

// ToString returns v as a string: a string itself, or the text of a number.
func (v Value) ToString() (string, bool) {
	if v.isString() {
		return v.str(), true
	}
	if v.isNumber() {
		return numberText(v.num()), true
	}
	return "", false
}

// RawEqual reports whether a and b are the same value, without metamethods.
func RawEqual(a, b Value) bool {
	switch {
	case a.isNumber():
		return b.isNumber() && a.num() == b.num()
	case a.n != b.n: // another kind, or strings of different lengths
		return false
	case a.n >= nString:
		return a.str() == b.str()
	case a.n <= nTrue:
		return true
	}
	return sameObject(a, b)
}

// Userdata is a Go value that Lua code can hold and pass on. Its metatable says what Lua code can
// do with it.
type Userdata struct {
	Data any
	meta *Table
	id   uint32
	seen uint32
}

// Metatable returns the metatable, or nil.
func (u *Userdata) Metatable() *Table { return u.meta }

// SetMetatable sets the metatable; nil removes it.
func (u *Userdata) SetMetatable(t *Table) { u.meta = t }
