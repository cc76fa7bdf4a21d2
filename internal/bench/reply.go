package bench

import (
	"errors"
	"fmt"
	"io"

	"github.com/kevydb/kevy/internal/client/reply"
)

// ReplyError is an error reply of the server.
type ReplyError string

func (e ReplyError) Error() string { return "server: " + string(e) }

var errReply = reply.ErrMalformed

// Bounds of what a server may make this client hold.
const (
	maxReplyBulk  = 640 << 20
	maxReplyDepth = 16
)

// replies reads RESP2 replies. Most are only skipped, so that the client costs little.
type replies struct {
	src    io.Reader
	buf    []byte
	lo, hi int   // unread: buf[lo:hi]
	total  int64 // bytes read from src
}

func newReplies(src io.Reader, size int) *replies { return &replies{src: src, buf: make([]byte, size)} }

// fill reads more; it moves or grows the buffer when that is full.
func (r *replies) fill() error {
	if r.lo == r.hi {
		r.lo, r.hi = 0, 0
	}
	if r.hi == len(r.buf) {
		if r.lo == 0 {
			r.buf = append(r.buf, make([]byte, len(r.buf))...)
		}
		r.hi = copy(r.buf, r.buf[r.lo:r.hi])
		r.lo = 0
	}
	n, err := r.src.Read(r.buf[r.hi:])
	r.hi += n
	r.total += int64(n)
	if n > 0 {
		return nil
	}
	if err == nil {
		err = io.ErrNoProgress
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return err
}

// line returns the next line without its end; it is valid until the next call.
func (r *replies) line() ([]byte, error) {
	for at := r.lo; ; {
		for ; at < r.hi; at++ {
			if r.buf[at] != '\n' {
				continue
			}
			l := r.buf[r.lo:at]
			r.lo = at + 1
			if n := len(l); n > 1 && l[n-1] == '\r' {
				return l[:n-1], nil
			}
			return nil, fmt.Errorf("%w: line %.40q", errReply, l)
		}
		at -= r.lo
		if err := r.fill(); err != nil {
			return nil, err
		}
		at += r.lo
	}
}

// header reads a line of a kind and an integer: what all but simple strings and errors begin with.
// The text of those two is returned as text.
func (r *replies) header() (kind byte, n int64, text []byte, err error) {
	if kind, n, ok := r.shortHeader(); ok {
		return kind, n, nil, nil
	}
	l, err := r.line()
	if err != nil {
		return 0, 0, nil, err
	}
	p, err := reply.Line(l)
	if err != nil {
		return 0, 0, nil, err
	}
	if (p.Kind == '$' || p.Kind == '*') && p.N > maxReplyBulk {
		return 0, 0, nil, fmt.Errorf("%w: length %d", errReply, p.N)
	}
	return p.Kind, p.N, p.Text, nil
}

// shortHeader is header for a number of one or two digits, which most headers have. If ok is false,
// it has read nothing.
func (r *replies) shortHeader() (kind byte, n int64, ok bool) {
	b := r.buf[r.lo:r.hi]
	if len(b) < 5 || b[0] != '$' && b[0] != '*' && b[0] != ':' || b[1]-'0' > 9 {
		return 0, 0, false
	}
	n, end := int64(b[1]-'0'), 2
	if b[2]-'0' <= 9 {
		n, end = 10*n+int64(b[2]-'0'), 3
	}
	if b[end] != '\r' || b[end+1] != '\n' {
		return 0, 0, false
	}
	r.lo += end + 2
	return b[0], n, true
}

// discard skips n bytes.
func (r *replies) discard(n int) error {
	for n > r.hi-r.lo {
		n -= r.hi - r.lo
		r.lo = r.hi
		if err := r.fill(); err != nil {
			return err
		}
	}
	r.lo += n
	return nil
}

// take returns the next n bytes; they are valid until the next call.
func (r *replies) take(n int) ([]byte, error) {
	for r.hi-r.lo < n {
		if err := r.fill(); err != nil {
			return nil, err
		}
	}
	b := r.buf[r.lo : r.lo+n]
	r.lo += n
	return b, nil
}

// skip passes over one reply; an error reply, also inside an array, is returned as ReplyError.
func (r *replies) skip() error {
	_, err := r.skim()
	return err
}

// skim is skip. It also returns the emptiest part of the reply.
func (r *replies) skim() (least Content, err error) {
	for left := int64(1); left > 0; left-- {
		kind, n, text, err := r.header()
		if n <= 0 {
			least = max(least, contentOf(kind, n))
		}
		switch {
		case err != nil:
			return least, err
		case kind == '$' && n >= 0:
			err = r.discard(int(n) + 2)
		case kind == '*' && n > 0:
			left += n
		case kind == '-':
			err = ReplyError(text)
		case kind != '$' && kind != '*' && kind != ':' && kind != '+':
			err = fmt.Errorf("%w: kind %q", errReply, kind)
		}
		if err != nil {
			return least, err
		}
	}
	return least, nil
}

// value reads one reply: string, int64, nil or []any. An error reply is the error.
func (r *replies) value(depth int) (any, error) {
	kind, n, text, err := r.header()
	switch {
	case err != nil:
		return nil, err
	case depth > maxReplyDepth:
		return nil, fmt.Errorf("%w: too deep", errReply)
	case kind == '+':
		return string(text), nil
	case kind == '-':
		return nil, ReplyError(text)
	case kind == ':':
		return n, nil
	case kind != '$' && kind != '*':
		return nil, fmt.Errorf("%w: kind %q", errReply, kind)
	case n < 0:
		return nil, nil
	case kind == '$':
		b, err := r.take(int(n) + 2)
		if err != nil {
			return nil, err
		}
		return string(b[:n]), nil
	}
	var out []any // grows with what arrives, not with what is announced
	for range n {
		v, err := r.value(depth + 1)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}
