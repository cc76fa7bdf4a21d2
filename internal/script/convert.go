package script

import (
	"math/bits"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/client/reply"
	"github.com/kevydb/kevy/internal/script/lua"
	"github.com/kevydb/kevy/resp"
)

// replyDepth bounds the nesting of a script's reply. Each value has a depth: how much of Lua's
// stack Redis needs for what is around it.
const replyDepth = 7994

// reader makes Lua values of a reply. The reply is well-formed: the server has just made it.
type reader struct {
	ip *interp
	b  []byte
}

func (r *reader) value() lua.Value {
	var p reply.Part
	r.b, _ = p.Take(r.b)
	switch p.Kind {
	case ':':
		return lua.Int(p.N)
	case '$':
		if p.N >= 0 {
			return r.ip.text(p.Text)
		}
		return lua.False
	case '+':
		return r.field("ok", r.ip.text(p.Text))
	case '-':
		return r.ip.countedError("-" + string(p.Text)).Value()
	case '*', '>':
		return r.array(p.N)
	case '_':
		return lua.Nil
	case '#':
		return lua.Bool(p.Text[0] == 't')
	case ',':
		f, _ := strconv.ParseFloat(string(p.Text), 64)
		return r.field("double", lua.Number(f))
	case '(':
		return r.field("big_number", lua.Bytes(p.Text))
	case '=':
		t := r.ip.st.NewTable(0, 0)
		t.SetString("string", lua.Bytes(p.Text[4:]))
		t.SetString("format", lua.Bytes(p.Text[:3]))
		return r.field("verbatim_string", t.Value())
	}
	return r.aggregate(&p)
}

// textRoom is the size of interp.texts in bytes.
const textRoom = 4 << 10

// text returns a string with a copy of b. The first strings of an EVAL need no allocation.
func (ip *interp) text(b []byte) lua.Value {
	from := len(ip.texts)
	if len(b) >= cap(ip.texts)-from {
		return lua.Bytes(b)
	}
	ip.texts = append(ip.texts, b...)
	return lua.SharedBytes(ip.texts[from:])
}

func (r *reader) array(n int64) lua.Value {
	if n < 0 {
		return lua.False
	}
	t := r.ip.list(int(n))
	for i := 1; i <= int(n); i++ {
		t.SetInt(i, r.value())
	}
	return t.Value()
}

// list makes a table for n items. Its array part is as large as if the items had been added one
// after the other.
func (ip *interp) list(n int) *lua.Table { return ip.st.NewTable(listSize(n), 0) }

// listSize returns the size of the array part of a table to which n items are added one by one.
func listSize(n int) int {
	const most = 1 << 16 // a reply that announces more has them, but they come first
	if n == 0 || n > most {
		return 0
	}
	return 1 << bits.Len(uint(n-1))
}

// aggregate makes a map or a set, or skips an attribute.
func (r *reader) aggregate(p *reply.Part) lua.Value {
	t := r.ip.st.NewTable(0, 0)
	for range p.N {
		k, v := r.value(), lua.True
		if p.Kind != '~' {
			v = r.value()
		}
		if !k.IsNil() {
			t.Set(k, v)
		}
	}
	switch p.Kind {
	case '|':
		return r.value()
	case '~':
		return r.field("set", t.Value())
	}
	return r.field("map", t.Value())
}

func (r *reader) field(name string, v lua.Value) lua.Value {
	t := r.ip.st.NewTable(0, 1)
	t.SetString(name, v)
	return t.Value()
}

// replier appends a script's result to its client's replies. proto is the one the script has
// chosen.
type replier struct {
	w     *resp.Writer
	proto int
}

func (r *replier) reply(v lua.Value, depth int) {
	if depth > replyDepth {
		r.w.Error("ERR reached lua stack limit")
		return
	}
	switch v.Kind() {
	case lua.KindString:
		s, _ := v.AsString()
		r.w.BulkString(s)
	case lua.KindNumber:
		f, _ := v.AsNumber()
		r.w.Int(truncate(f))
	case lua.KindBoolean:
		switch {
		case r.proto == 3:
			r.w.Bool(v.Truthy())
		case v.Truthy():
			r.w.Int(1)
		default:
			r.w.Null()
		}
	case lua.KindTable:
		r.table(v.AsTable(), depth)
	default:
		r.w.Null()
	}
}

// truncate converts as C does on the machines of today.
func truncate(f float64) int64 {
	if f >= -(1<<63) && f < 1<<63 {
		return int64(f)
	}
	return -1 << 63
}

func (r *replier) table(t *lua.Table, depth int) {
	if t.IsList() {
		r.array(t, depth)
		return
	}
	if _, ok := t.GetString("err").AsString(); ok {
		text, _ := errorOf(t)
		r.w.Error(strings.TrimRight(text, "\r\n"))
		return
	}
	if text, ok := t.GetString("ok").AsString(); ok {
		r.w.Simple(oneLine(cString(text)))
		return
	}
	if !r.tagged(t, depth) {
		r.array(t, depth)
	}
}

var lineEnds = strings.NewReplacer("\r", " ", "\n", " ")

func oneLine(s string) string { return lineEnds.Replace(s) }

// tagged replies a table that stands for a type of RESP3; false if it is a plain one.
func (r *replier) tagged(t *lua.Table, depth int) bool {
	if f, ok := t.GetString("double").AsNumber(); ok {
		r.w.Double(f)
		return true
	}
	if s, ok := t.GetString("big_number").AsString(); ok {
		s = oneLine(s)
		if r.w.RESP3() {
			r.w.Raw([]byte("(" + s + "\r\n"))
		} else {
			r.w.BulkString(s)
		}
		return true
	}
	if v := t.GetString("verbatim_string").AsTable(); v != nil {
		format, ok1 := v.GetString("format").AsString()
		text, ok2 := v.GetString("string").AsString()
		if ok1 && ok2 {
			r.w.Verbatim((cString(format) + "   ")[:3], text)
			return true
		}
	}
	if m := t.GetString("map").AsTable(); m != nil {
		r.w.Map(count(m))
		for k, v := range m.All() {
			r.reply(k, depth+4) // the map, its current key and value, and a copy of the key
			r.reply(v, depth+3)
		}
		return true
	}
	if m := t.GetString("set").AsTable(); m != nil {
		r.w.Set(count(m))
		for k := range m.All() {
			r.reply(k, depth+3)
		}
		return true
	}
	return false
}

func count(t *lua.Table) (n int) {
	for range t.All() {
		n++
	}
	return n
}

// array replies the elements from 1 on, up to the first nil.
func (r *replier) array(t *lua.Table, depth int) {
	n := 0
	for !t.GetInt(n + 1).IsNil() {
		n++
	}
	r.w.Array(n)
	for i := 1; i <= n; i++ {
		r.reply(t.GetInt(i), depth+1)
	}
}
