package server

import (
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/client/reply"
)

// eachReply calls fn with each element of an array reply, in its encoded form. REQUIRES: all begins
// with a complete, valid array.
func eachReply(all []byte, fn func(i int, one []byte)) {
	p, rest, err := reply.Next(all)
	if err != nil {
		return
	}
	for i := 0; int64(i) < p.N && len(rest) > 0; i++ {
		after := reply.Skip(rest)
		fn(i, rest[:len(rest)-len(after)])
		rest = after
	}
}

// errorReply returns the reply for an error. It adds the code ERR if the error has no code.
func errorReply(err error) string {
	text := strings.Map(func(r rune) rune {
		if r == '\r' || r == '\n' {
			return ' '
		}
		return r
	}, err.Error())
	if code, _, _ := strings.Cut(text, " "); code == "" || ascii.Upper(code) != code {
		return "ERR " + text
	}
	return text
}
