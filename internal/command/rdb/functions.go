package rdb

import "errors"

// These errors say why a payload has no libraries of functions.
var (
	ErrFunctionOld  = errors.New("rdb: functions in the form of a version before 7.0's release")
	ErrNoFunction   = errors.New("rdb: a record that is no library of functions")
	ErrFunctionText = errors.New("rdb: the code of a library can't be read")
)

// AppendFunctions appends a payload with libraries of functions, as FUNCTION DUMP returns it. plain
// has the same meaning as for Append.
func AppendFunctions(dst []byte, codes [][]byte, plain bool) []byte {
	w := Writer{Buf: dst, Plain: plain}
	for _, code := range codes {
		w.function(code)
	}
	return appendFooter(w.Buf, len(dst), versionPlain)
}

// function writes a library of functions.
func (w *Writer) function(code []byte) {
	w.Buf = append(w.Buf, opFunction)
	w.raw(code)
}

// DecodeFunctions returns the code of each library in a payload. The error is ErrVersion or one of
// the errors above.
func DecodeFunctions(payload []byte) (codes [][]byte, err error) {
	r, err := open(payload)
	if err != nil {
		return nil, err
	}
	for len(r.b) > 0 {
		switch r.byte() {
		case opFunction:
			codes = append(codes, r.text())
		case opFunctionOld:
			return nil, ErrFunctionOld
		default:
			return nil, ErrNoFunction
		}
		if r.bad {
			return nil, ErrFunctionText
		}
	}
	return codes, nil
}
