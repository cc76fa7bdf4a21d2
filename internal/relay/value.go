package relay

import (
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/relay/sink"
)

// kind is a type of key that can be a document.
type kind struct {
	name    string
	command []byte   // reads the whole value
	options [][]byte // follow the key
	shape   shape
}

// shape is the form of a value in JSON.
type shape int

const (
	asString shape = iota
	asArray
	asObject // the reply has a name and a value in turns
)

var kinds = map[string]*kind{
	"string": {"string", []byte("GET"), nil, asString},
	"hash":   {"hash", []byte("HGETALL"), nil, asObject},
	"list":   {"list", []byte("LRANGE"), [][]byte{[]byte("0"), []byte("-1")}, asArray},
	"set":    {"set", []byte("SMEMBERS"), nil, asArray},
	"zset":   {"zset", []byte("ZRANGE"), [][]byte{[]byte("0"), []byte("-1"), []byte("WITHSCORES")}, asObject},
}

func (k *kind) queueRead(c *client.Conn, key []byte) {
	c.Queue(append(append(make([][]byte, 0, 5), k.command, key), k.options...)...)
}

// values turns the replies of one transaction into JSON.
type values struct {
	json     []byte // of all values
	bytes    []byte // of the elements of one value
	elements [][]byte
}

func (v *values) reuse() { v.json = v.json[:0] }

// read reads the reply to a kind's command, and returns the value with its size. The value is nil
// if it is larger than limit. Then the rest of the reply is not kept.
func (v *values) read(c *client.Conn, k *kind, limit int) (value []byte, size int, err error) {
	// The whole reply must be read, also past the limit. size counts two quotes for each element, and
	// is never more than the JSON will have.
	n := 1
	if k.shape != asString {
		n, err = c.Array()
	}
	v.bytes, v.elements = v.bytes[:0], v.elements[:0]
	for i := 0; i < n && err == nil; i++ {
		var b []byte
		b, err = c.Borrow()
		size += len(b) + len(`""`)
		if size <= limit {
			v.bytes = append(v.bytes, b...)
			v.elements = append(v.elements, v.bytes[len(v.bytes)-len(b):])
		}
	}
	if err != nil || size > limit {
		return nil, size, err
	}

	// Escapes and base64 can still take the JSON over the limit.
	start := len(v.json)
	switch k.shape {
	case asString:
		v.json = sink.AppendJSON(v.json, v.elements[0])
	case asArray:
		v.json = appendArray(v.json, v.elements)
	case asObject:
		v.json = appendObject(v.json, v.elements)
	}
	size = len(v.json) - start
	if size > limit {
		v.json = v.json[:start]
		return nil, size, nil
	}
	return v.json[start:], size, nil
}

// appendArray appends a JSON array of strings.
func appendArray(b []byte, elements [][]byte) []byte {
	b = append(b, '[')
	for i, e := range elements {
		if i > 0 {
			b = append(b, ',')
		}
		b = sink.AppendJSON(b, e)
	}
	return append(b, ']')
}

// appendObject appends names and values, which come in turns, as a JSON object. If a name is not
// text, it appends an array of pairs.
func appendObject(b []byte, elements [][]byte) []byte {
	for i := 0; i < len(elements); i += 2 {
		if !sink.IsText(elements[i]) {
			return appendPairs(b, elements)
		}
	}
	b = append(b, '{')
	for i := 0; i+1 < len(elements); i += 2 {
		if i > 0 {
			b = append(b, ',')
		}
		b = sink.AppendJSON(append(sink.AppendJSON(b, elements[i]), ':'), elements[i+1])
	}
	return append(b, '}')
}

// appendPairs appends names and values, which come in turns, as a JSON array of pairs.
func appendPairs(b []byte, elements [][]byte) []byte {
	b = append(b, '[')
	for i := 0; i+1 < len(elements); i += 2 {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendArray(b, elements[i:i+2])
	}
	return append(b, ']')
}
