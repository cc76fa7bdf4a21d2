package primaryport

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
)

// service is the name of links on the cluster port. Another format of frames needs another name.
const service = "clients"

// The kinds of frames. See the package's documentation for their order.
const (
	frameHello    = 'h'
	frameAccepted = 'a'
	frameRefused  = 'n'
	frameData     = 'd'
	frameEnd      = 'e'
	frameReturned = 'r'
)

const (
	headerSize = 5
	maxPayload = 1 << 30
	// joinLimit is the size up to which a payload is copied behind its header, to save a write.
	joinLimit = 16 << 10
)

// errReturned is the result of a Read after the primary has begun to return the session.
var errReturned = errors.New("the primary returns the session")

var joinBuffers = sync.Pool{New: func() any { return new([headerSize + joinLimit]byte) }}

// link is a connection between a relay and a primary. Read and Write move the payload of data
// frames. One goroutine at a time may read, and any may write.
type link struct {
	net.Conn
	in   *bufio.Reader
	left int // bytes of the present data frame that are not read yet

	sending sync.Mutex
}

func newLink(nc net.Conn) *link { return &link{Conn: nc, in: bufio.NewReader(nc)} }

// send writes one frame.
func (l *link) send(kind byte, payload []byte) error {
	if len(payload) > maxPayload {
		return fmt.Errorf("a frame of %d bytes is too large", len(payload))
	}
	buf := joinBuffers.Get().(*[headerSize + joinLimit]byte)
	defer joinBuffers.Put(buf)
	buf[0] = kind
	binary.BigEndian.PutUint32(buf[1:], uint32(len(payload)))
	joined := copy(buf[headerSize:], payload)

	l.sending.Lock()
	defer l.sending.Unlock()
	_, err := l.Conn.Write(buf[:headerSize+joined])
	if err == nil && joined < len(payload) {
		_, err = l.Conn.Write(payload[joined:])
	}
	return err
}

// Write sends p as data.
func (l *link) Write(p []byte) (n int, err error) {
	for n < len(p) {
		part := p[n:min(len(p), n+maxPayload)]
		if err := l.send(frameData, part); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// peek returns the header of the next frame without taking it. It can be repeated after a timeout.
func (l *link) peek() (kind byte, size int, err error) {
	header, err := l.in.Peek(headerSize)
	if err != nil {
		return 0, 0, unexpected(err)
	}
	n := binary.BigEndian.Uint32(header[1:])
	if n > maxPayload {
		return 0, 0, fmt.Errorf("a frame of %d bytes is too large", n)
	}
	return header[0], int(n), nil
}

// skip takes the header that peek has returned.
func (l *link) skip() { _, _ = l.in.Discard(headerSize) } // cannot fail: the header is buffered

// Read returns data. At an "end" it returns io.EOF, and at a "returned" errReturned, until skip
// takes that frame. A link that breaks never gives io.EOF.
func (l *link) Read(p []byte) (int, error) {
	for l.left == 0 {
		kind, size, err := l.peek()
		switch {
		case err != nil:
			return 0, err
		case kind == frameEnd:
			return 0, io.EOF
		case kind == frameReturned:
			return 0, errReturned
		case kind != frameData:
			return 0, fmt.Errorf("unexpected frame %q", kind)
		}
		l.skip()
		l.left = size
	}
	n, err := l.in.Read(p[:min(len(p), l.left)])
	l.left -= n
	return n, unexpected(err)
}

// unexpected turns the end of the socket into an error, because an orderly end is a frame.
func unexpected(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (l *link) sendHello(c Client) error {
	payload, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return l.send(frameHello, payload)
}

func (l *link) readHello() (c Client, err error) {
	kind, size, err := l.peek()
	if err != nil {
		return c, err
	}
	if kind != frameHello {
		return c, fmt.Errorf("unexpected frame %q", kind)
	}
	l.skip()

	// The buffer grows with what arrives, whatever the header announces.
	payload, err := io.ReadAll(io.LimitReader(l.in, int64(size)))
	if err != nil {
		return c, err
	}
	if err := json.Unmarshal(payload, &c); err != nil {
		return c, err
	}
	return c, c.check()
}
