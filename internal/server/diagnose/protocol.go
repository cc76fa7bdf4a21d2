package diagnose

import (
	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/resp"
)

// Protocol appends the reply of DEBUG PROTOCOL type: a test value of that type. The values are
// Redis's, because the tests of client libraries compare them.
func Protocol(w *resp.Writer, typ []byte) {
	switch kind := ascii.Lower(typ); kind {
	case "string":
		w.BulkString("Hello World")
	case "integer":
		w.Int(12345)
	case "double":
		w.Double(3.141)
	case "bignum":
		protocolBig(w)
	case "null":
		w.Null()
	case "array", "set":
		if kind == "set" {
			w.Set(3)
		} else {
			w.Array(3)
		}
		for i := range 3 {
			w.Int(int64(i))
		}
	case "map":
		w.Map(3)
		for i := range 3 {
			w.Int(int64(i))
			w.Bool(i == 1)
		}
	case "attrib":
		protocolAttribute(w)
	case "push":
		protocolPush(w)
	case "true", "false":
		w.Bool(kind == "true")
	case "verbatim":
		w.Verbatim("txt", "This is a verbatim\nstring")
	default:
		w.Error("ERR Wrong protocol type name. The types are array, attrib, bignum, double, false, integer, map, " +
			"null, push, set, string, true and verbatim.")
	}
}

func protocolBig(w *resp.Writer) {
	const big = "1234567999999999999999999999999999999"
	if w.RESP3() {
		w.Raw([]byte("(" + big + "\r\n"))
		return
	}
	w.BulkString(big)
}

func protocolAttribute(w *resp.Writer) {
	if w.RESP3() {
		w.Raw([]byte("|1\r\n"))
		w.BulkString("key-popularity")
		w.Array(2)
		w.BulkString("key:123")
		w.Int(90)
	}
	w.BulkString("Some real reply following the attribute")
}

func protocolPush(w *resp.Writer) {
	if !w.RESP3() {
		w.Error("ERR RESP2 is not supported by this command")
		return
	}
	w.Push(2)
	w.BulkString("server-cpu-usage")
	w.Int(42)
	w.BulkString("Some real reply following the push reply")
}
