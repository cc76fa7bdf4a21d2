package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/client/reply"
)

const (
	// maxBulk is the longest string that the client accepts. It is the largest payload of a frame.
	maxBulk = 2000 << 20
	// eagerBulk is how much memory is allocated at once for an announced string. More is allocated
	// only as data arrives.
	eagerBulk   = 1 << 20
	bufferSize  = 64 << 10
	maxDepth    = 8
	dialTimeout = 5 * time.Second
)

// Error is an error reply. It begins with the error's code.
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// ErrProtocol is the class of errors about replies that cannot be read. The connection cannot be
// used after such an error.
var ErrProtocol = errors.New("client: unreadable reply")

// Conn is a connection to a server. It is not safe for concurrent use, except Close.
type Conn struct {
	// Unavailable may be set by whoever has chosen the server. The user of the connection calls it
	// when the server says that another one should be asked.
	Unavailable func()

	nc  *patient
	in  *bufio.Reader
	out []byte

	signsOfLife bool // line feeds may come before a reply
}

// New returns a connection over nc.
func New(nc net.Conn) *Conn {
	p := &patient{Conn: nc}
	return &Conn{nc: p, in: bufio.NewReaderSize(p, bufferSize)}
}

// DialTCP connects to host:port.
func DialTCP(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout}
	return d.DialContext(ctx, "tcp", addr)
}

// DialFrom connects from the local address from. If from is empty or cannot be used, it connects
// from any address.
func DialFrom(ctx context.Context, from, addr string) (net.Conn, error) {
	return DialWith(ctx, net.Dialer{Timeout: dialTimeout}, from, addr)
}

// DialWith is DialFrom with the options of a dialer.
func DialWith(ctx context.Context, unbound net.Dialer, from, addr string) (net.Conn, error) {
	if from == "" {
		return unbound.DialContext(ctx, "tcp", addr)
	}
	local, err := net.ResolveTCPAddr("tcp", net.JoinHostPort(from, "0"))
	if err != nil {
		return unbound.DialContext(ctx, "tcp", addr)
	}
	d := unbound
	d.LocalAddr = local
	nc, err := d.DialContext(ctx, "tcp", addr)
	var at *os.SyscallError
	var ne net.Error

	// If a connection was attempted from this address, return the result. Otherwise the address
	// could not be used: try again without it.
	if err == nil || errors.As(err, &at) && at.Syscall == "connect" || errors.As(err, &ne) && ne.Timeout() ||
		ctx.Err() != nil {
		return nc, err
	}
	return unbound.DialContext(ctx, "tcp", addr)
}

// Dial connects to host:port.
func Dial(ctx context.Context, addr string) (*Conn, error) {
	nc, err := DialTCP(ctx, addr)
	if err != nil {
		return nil, err
	}
	return New(nc), nil
}

// Login logs a user in. Without a password it does nothing. An empty name means the user "default".
func (c *Conn) Login(limit time.Duration, user, password string) error {
	if password == "" {
		return nil
	}
	if user == "" {
		user = "default"
	}
	_, err := c.Do(limit, "AUTH", user, password)
	return err
}

// Close closes the connection. A call that waits for a reply then fails.
func (c *Conn) Close() { _ = c.nc.Close() }

// Do sends one command and reads its reply, which is a string, int64, nil or []any. An error reply
// is returned as an Error. Do fails if no byte moves for the duration limit; 0 means no limit.
func (c *Conn) Do(limit time.Duration, args ...string) (any, error) {
	argv := make([][]byte, len(args))
	for i, a := range args {
		argv[i] = []byte(a)
	}
	if err := c.Send(limit, argv...); err != nil {
		return nil, err
	}
	v, err := c.read(0)
	if err != nil {
		return nil, err
	}
	if e, ok := v.(Error); ok {
		return nil, e
	}
	return v, nil
}

// Send sends one command. The caller must read the reply, with methods such as Array, Uint and
// Bulk. limit is as for Do.
func (c *Conn) Send(limit time.Duration, args ...[]byte) error {
	c.SetLimit(limit)
	c.out = redcon.AppendArray(c.out, len(args))
	for _, a := range args {
		if len(a) <= bufferSize {
			c.out = redcon.AppendBulk(c.out, a)
			continue
		}

		// A long argument is not copied, so the connection keeps no buffer of its size.
		if err := c.write(fmt.Appendf(c.out, "$%d\r\n", len(a))); err != nil {
			return err
		}
		if err := c.write(a); err != nil {
			return err
		}
		c.out = append(c.out, "\r\n"...)
	}
	return c.write(c.out)
}

// Flush sends the queued commands. The caller must read a reply for each, with Skip or a similar
// method. limit is as for Do.
func (c *Conn) Flush(limit time.Duration) error {
	c.SetLimit(limit)
	return c.write(c.out)
}

// write sends b and empties the queue. REQUIRES: b begins with the queued bytes.
func (c *Conn) write(b []byte) error {
	err := c.nc.writeAll(b)
	c.out = c.out[:0]
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
		return cmp.Or(c.alert(), err)
	}
	return err
}

// alert returns the TLS alert with which the server has closed the connection, or nil. A server
// refuses a client's certificate in this way, after the client's handshake has ended.
func (c *Conn) alert() error {
	_, err := c.in.Peek(1)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return err
	}
	return nil
}

// Queue adds a command to those that the next Flush sends. It copies the arguments.
func (c *Conn) Queue(args ...[]byte) {
	c.out = redcon.AppendArray(c.out, len(args))
	for _, a := range args {
		c.out = redcon.AppendBulk(c.out, a)
	}
}

// Listen prepares for replies that come without requests. A read fails when no data arrives for
// the duration silence. No other deadline is set.
func (c *Conn) Listen(silence time.Duration) error {
	c.nc.listening, c.nc.limit = silence, 0
	return c.nc.SetDeadline(time.Time{})
}

// Detach returns the connection and the reader with the data already received, for a protocol other
// than RESP replies. silence is as for Listen.
func (c *Conn) Detach(silence time.Duration) (net.Conn, *bufio.Reader, error) {
	return c.nc, c.in, c.Listen(silence)
}

// Socket returns the connection below, so that one goroutine can write while another one reads c.
func (c *Conn) Socket() net.Conn { return c.nc.Conn }

// line reads a line. Its text is valid until the next read.
func (c *Conn) line() (p reply.Part, err error) {
	line, err := c.in.ReadSlice('\n')
	for c.signsOfLife && err == nil && len(line) == 1 {
		line, err = c.in.ReadSlice('\n')
	}
	switch {
	case errors.Is(err, bufio.ErrBufferFull), err == nil && (len(line) < 3 || line[len(line)-2] != '\r'):
		return p, fmt.Errorf("%w: %.40q", ErrProtocol, line)
	case err != nil:
		return p, unexpected(err)
	}
	if p, err = reply.Line(line[:len(line)-2]); err != nil {
		return p, fmt.Errorf("%w: %w", ErrProtocol, err)
	}

	// Before the login, a server takes a command of more than 10 words, or with a long one, for a
	// protocol error. The cause is the missing password, and callers know that cause as NOAUTH.
	if p.Kind == '-' && bytes.HasPrefix(p.Text, []byte("ERR Protocol error: unauthenticated ")) {
		p.Text = []byte("NOAUTH Authentication required.")
	}
	return p, nil
}

func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// number reads a line of the given kind. If an error reply comes instead, number returns it as an
// Error.
func (c *Conn) number(want byte) (int64, error) {
	if n, size := plainNumber(c.arrived(), want); size > 0 {
		_, err := c.in.Discard(size)
		return n, err
	}
	p, err := c.line()
	switch {
	case err != nil:
		return 0, err
	case p.Kind == '-':
		return 0, Error(p.Text)
	case p.Kind != want:
		return 0, fmt.Errorf("%w: %q where %q should be", ErrProtocol, p.Kind, want)
	}
	return p.N, nil
}

// arrived returns the bytes that can be read without waiting.
func (c *Conn) arrived() []byte {
	b, _ := c.in.Peek(c.in.Buffered()) // cannot fail
	return b
}

// plainNumber reads a line of the given kind with up to 18 digits from the beginning of b. size is
// 0 for any other line, and for an incomplete one. An event of the feed has dozens of such lines,
// and the general reader takes three times as long for each.
func plainNumber(b []byte, kind byte) (n int64, size int) {
	if len(b) == 0 || b[0] != kind {
		return 0, 0
	}
	i := 1
	for ; i < len(b) && b[i]-'0' <= 9; i++ {
		n = 10*n + int64(b[i]-'0')
	}
	if i == 1 || i > 19 || i+1 >= len(b) || b[i] != '\r' || b[i+1] != '\n' {
		return 0, 0
	}
	return n, i + 2
}

// Array reads the header of an array and returns the number of elements.
func (c *Conn) Array() (int, error) {
	n, err := c.number('*')
	if err == nil && (n < 0 || n > 1<<31) {
		err = fmt.Errorf("%w: an array of %d", ErrProtocol, n)
	}
	return int(n), err
}

// Tuple reads the header of an array that must have n elements.
func (c *Conn) Tuple(n int) error {
	got, err := c.Array()
	if err == nil && got != n {
		err = fmt.Errorf("%w: an array of %d where one of %d should be", ErrProtocol, got, n)
	}
	return err
}

// Uint reads an integer that must not be negative.
func (c *Conn) Uint() (uint64, error) {
	n, err := c.number(':')
	if err == nil && n < 0 {
		err = fmt.Errorf("%w: number %d", ErrProtocol, n)
	}
	return uint64(n), err
}

// Bulk reads a string. The caller owns the slice.
func (c *Conn) Bulk() ([]byte, error) { return c.BulkInto(nil) }

// BulkInto does what Bulk does, but uses the memory of b, which grows if it is too small.
func (c *Conn) BulkInto(b []byte) ([]byte, error) {
	n, err := c.number('$')
	if err != nil {
		return nil, err
	}
	return c.bulk(n, b)
}

// PeekBulk returns the next reply if it is a string that has arrived completely, and otherwise nil.
// It reads nothing. The slice is valid until the next read.
func (c *Conn) PeekBulk() []byte {
	b := c.arrived()
	if n, size := plainNumber(b, '$'); size > 0 && n <= int64(len(b)-size-2) {
		return b[size:][:n]
	}
	return nil
}

// MaxBorrowed is more than the longest string that Borrow returns without a copy.
const MaxBorrowed = bufferSize

// Borrow reads a string, or nil for a null. The slice is valid until the next read. If it is longer
// than MaxBorrowed, the caller owns it.
func (c *Conn) Borrow() ([]byte, error) {
	b := c.arrived()
	if n, size := plainNumber(b, '$'); size > 0 && n <= int64(len(b)-size-2) {
		if end := size + int(n); b[end] == '\r' && b[end+1] == '\n' {
			_, err := c.in.Discard(end + 2)
			return b[size:end:end], err
		}
	}
	n, err := c.number('$')
	if err != nil || n == -1 {
		return nil, err
	}
	return c.bulk(n, nil)
}

// Line reads a reply of one line, such as a status or an integer. The text is valid until the next
// read. An error reply is returned as an Error.
func (c *Conn) Line() (reply.Part, error) {
	p, err := c.line()
	if err == nil && p.Kind == '-' {
		err = Error(p.Text)
	}
	return p, err
}

func (c *Conn) bulk(n int64, b []byte) ([]byte, error) {
	if n < 0 || n > maxBulk {
		return nil, fmt.Errorf("%w: a string of %d", ErrProtocol, n)
	}
	b = slices.Grow(b[:0], int(min(n, eagerBulk))+2)
	for want := int(n) + 2; len(b) < want; {
		if len(b) == cap(b) {
			// Doubling would leave more garbage than a long value has bytes.
			b = longcopy.Grow(b, min(15*len(b), want-len(b)))
		}
		m, err := io.ReadFull(c.in, b[len(b):min(cap(b), want)])
		if b = b[:len(b)+m]; err != nil {
			return nil, unexpected(err)
		}
	}
	if string(b[n:]) != "\r\n" {
		return nil, fmt.Errorf("%w: a string of the wrong length", ErrProtocol)
	}
	return b[:n], nil
}

// Skip reads a reply of any kind and returns it. See Do for the types. An error reply is returned
// as a value of type Error.
func (c *Conn) Skip() (any, error) { return c.read(0) }

// read reads a reply of any kind. An error reply is returned as a value of type Error.
func (c *Conn) read(depth int) (any, error) {
	p, err := c.line()
	switch {
	case err != nil:
		return nil, err
	case p.Kind == '+':
		return string(p.Text), nil
	case p.Kind == '-':
		return Error(p.Text), nil
	case depth > maxDepth:
		return nil, fmt.Errorf("%w: arrays in more than %d arrays", ErrProtocol, maxDepth)
	case p.Kind == ':':
		return p.N, nil
	case p.Kind == '$' && p.N != -1:
		b, err := c.bulk(p.N, nil)
		return string(b), err
	case p.Kind != '$' && p.Kind != '*' || p.N < -1:
		return nil, fmt.Errorf("%w: %q", ErrProtocol, p.Kind)
	case p.N == -1:
		return nil, nil
	}

	var out []any // grows as elements arrive, not by the announced number
	for range p.N {
		v, err := c.read(depth + 1)
		if err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}
