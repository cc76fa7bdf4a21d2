// Package respmap writes tagged structs as RESP maps, and reads them back. So the server and its
// tools share one declaration of a reply. It uses reflection, and is for replies that are rare.
//
// The tag `resp:"name"` puts a field into the map, in the order of the struct. With
// `resp:"name,null"` the zero value is written as null. The fields of an embedded struct count as
// the struct's own.
//
//	Go                      RESP
//	string, []byte          bulk string
//	encoding.TextMarshaler  bulk string
//	integer                 integer
//	bool                    1 or 0, also in RESP3
//	slice                   array
//	struct                  map
//	pointer, interface      the value, or null
package respmap

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Writer is the part of resp.Writer that Write needs.
type Writer interface {
	Map(pairs int)
	Array(elements int)
	BulkString(s string)
	Int(n int64)
	Uint(n uint64)
	Null()
}

// field is a tagged field of a struct.
type field struct {
	name       string
	index      []int
	zeroIsNull bool
}

var fieldCache sync.Map // from reflect.Type to []field

func fieldsOf(t reflect.Type) (fields []field) {
	if cached, ok := fieldCache.Load(t); ok {
		return cached.([]field)
	}
	for _, f := range reflect.VisibleFields(t) {
		if tag, ok := f.Tag.Lookup("resp"); ok {
			name, zeroIsNull := strings.CutSuffix(tag, ",null")
			fields = append(fields, field{name, f.Index, zeroIsNull})
		}
	}
	fieldCache.Store(t, fields)
	return fields
}

// Write appends a value as a reply, without the fields in omit. "a.b" names the field b of the maps
// in the field a. Write panics on a type that the package's table lacks.
func Write(w Writer, value any, omit ...string) { write(w, reflect.ValueOf(value), omit) }

func write(w Writer, v reflect.Value, omit []string) {
	switch kind := v.Kind(); {
	case !v.IsValid():
		w.Null()
	case kind == reflect.Pointer || kind == reflect.Interface:
		write(w, v.Elem(), omit)
	case v.Type().Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		text, _ := v.Interface().(encoding.TextMarshaler).MarshalText() // kevy's types never fail
		w.BulkString(string(text))
	case kind == reflect.String:
		w.BulkString(v.String())
	case v.Type() == reflect.TypeFor[[]byte]():
		w.BulkString(string(v.Bytes()))
	case v.CanInt():
		w.Int(v.Int())
	case v.CanUint():
		w.Uint(v.Uint())
	case kind == reflect.Bool && v.Bool():
		w.Int(1)
	case kind == reflect.Bool:
		w.Int(0)
	case kind == reflect.Slice:
		w.Array(v.Len())
		for i := range v.Len() {
			write(w, v.Index(i), omit)
		}
	default:
		writeStruct(w, v, omit)
	}
}

func writeStruct(w Writer, v reflect.Value, omit []string) {
	fields := fieldsOf(v.Type())
	if len(omit) > 0 {
		fields = slices.DeleteFunc(slices.Clone(fields), func(f field) bool { return slices.Contains(omit, f.name) })
	}
	w.Map(len(fields))
	for _, f := range fields {
		var omitInside []string
		for _, path := range omit {
			if name, rest, _ := strings.Cut(path, "."); name == f.name {
				omitInside = append(omitInside, rest)
			}
		}

		w.BulkString(f.name)
		if value := v.FieldByIndex(f.index); f.zeroIsNull && value.IsZero() {
			w.Null()
		} else {
			write(w, value, omitInside)
		}
	}
}

// Read converts a RESP2 reply, as client.Conn.Do returns it. A server of another version has other
// fields: unknown ones are ignored, and missing ones are zero. A missing array is an empty slice,
// so that JSON shows [].
func Read[T any](reply any) (value T, err error) {
	if err := read(reply, reflect.ValueOf(&value).Elem()); err != nil {
		return value, fmt.Errorf("unexpected reply: %w", err)
	}
	return value, nil
}

func read(reply any, v reflect.Value) error {
	text, isText := reply.(string)
	number, isNumber := reply.(int64)
	list, isList := reply.([]any)
	parser, parsesText := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr())

	switch kind := v.Kind(); {
	case kind == reflect.Slice && (isList || reply == nil):
		v.Set(reflect.MakeSlice(v.Type(), len(list), len(list)))
		for i := range list {
			if err := read(list[i], v.Index(i)); err != nil {
				return err
			}
		}
	case kind == reflect.Struct && (isList || reply == nil):
		for _, f := range fieldsOf(v.Type()) {
			if err := read(Field(reply, f.name), v.FieldByIndex(f.index)); err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
		}
	case reply == nil:
		// The value stays zero.
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return read(reply, v.Elem())
	case isText && parsesText:
		return parser.UnmarshalText([]byte(text))
	case isText && (kind == reflect.String || v.Type() == reflect.TypeFor[[]byte]()),
		isNumber && (v.CanInt() || v.CanUint()):
		v.Set(reflect.ValueOf(reply).Convert(v.Type()))
	case isNumber && kind == reflect.Bool:
		v.SetBool(number != 0)
	default:
		return fmt.Errorf("got %T, want %s", reply, v.Type())
	}
	return nil
}

// Field returns a field of a RESP2 reply that is a map, or nil.
func Field(reply any, name string) any {
	pairs, _ := reply.([]any)
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i] == name {
			return pairs[i+1]
		}
	}
	return nil
}
