package bench

import (
	"fmt"
	"strings"
	"sync/atomic"
)

// Placeholders in the requests of a Script. Both have the length of KeyNumber, which is drawn for
// each place.
const (
	PassKey    = "{key a pass}" // a key number that is drawn once for each pass
	PassNumber = "{pass count}" // the number of the pass, which never repeats
)

// Content says how much the emptiest part of a reply has. A command that finds nothing to do
// replies with Zero or Nothing.
type Content int

// The kinds of content.
const (
	Something Content = iota
	Zero              // the integer 0
	Nothing           // nil, an empty string or array, or a negative integer
)

// contentOf returns the content of a part of a reply whose header has a number n <= 0.
func contentOf(kind byte, n int64) Content {
	switch {
	case kind == '+':
		return Something
	case kind == ':' && n == 0:
		return Zero
	}
	return Nothing
}

// Request is a command of a Script.
type Request struct {
	Args   []string
	Accept Content // a reply with less fails the load
}

// Script is a list of requests that each client of a Load sends again and again. A pass is one time
// through the list.
type Script struct {
	requests  []Request
	templates []template
	// The offsets of PassKey and PassNumber in each template.
	keys, numbers [][]int
	passes        atomic.Uint64 // of all loads so far
}

// pass has the values of PassKey and PassNumber.
type pass struct{ key, number uint64 }

// NewScript returns a script of at least one request.
func NewScript(requests []Request) *Script {
	s := &Script{requests: requests}
	for _, r := range requests {
		t := newTemplate(r.Args...)
		s.templates = append(s.templates, t)
		s.keys = append(s.keys, places(t.text, PassKey))
		s.numbers = append(s.numbers, places(t.text, PassNumber))
	}
	return s
}

// Len returns the number of requests in a pass.
func (s *Script) Len() int { return len(s.requests) }

// appendRequest appends request i. Request 0 begins a new pass.
func (s *Script) appendRequest(out []byte, i int, p *pass, keys *chooser) []byte {
	if i == 0 {
		*p = pass{key: keys.key(), number: s.passes.Add(1)}
	}
	start := len(out)
	out = s.templates[i].appendTo(out, keys.key, 0)
	for _, at := range s.keys[i] {
		putNumber(out[start+at:], p.key)
	}
	for _, at := range s.numbers[i] {
		putNumber(out[start+at:], p.number)
	}
	return out
}

// checkReply reads the reply to request i. It fails if the request does not accept the reply.
func (s *Script) checkReply(c *conn, i int) error {
	r := &s.requests[i]
	content, err := c.skim()
	switch {
	case err != nil:
		return fmt.Errorf("%.60q: %w", strings.Join(r.Args, " "), err)
	case content > r.Accept:
		return fmt.Errorf("%.60q did nothing: its reply has a nil, a zero or an empty part", strings.Join(r.Args, " "))
	}
	return nil
}
