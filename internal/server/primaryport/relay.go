package primaryport

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

const (
	// The buffer of each direction doubles from firstBuffer to lastBuffer while reads fill it.
	firstBuffer = 4 << 10
	lastBuffer  = 128 << 10

	// lastCall is how long a node that stops waits for the next reply on a connection.
	lastCall = 200 * time.Millisecond
)

// relay copies bytes between a client and a primary. It returns true if the primary has returned
// the session, which c then has. It closes the link in any case.
func (p *Port) relay(reign context.Context, c *conn, l *link) (returned bool) {
	// A primary that has been replaced may never answer, and the client may never read.
	stop := context.AfterFunc(reign, func() {
		l.reset()
		c.SetWriteDeadline(past)
	})

	input := c.input
	c.input = nil
	forwarded := make(chan struct{})
	go func() {
		defer close(forwarded)
		p.forward(c, l, input)
	}()

	if errors.Is(p.answer(c, l), errReturned) {
		c.stopReading()
		returned = c.takeBack(l) == nil
	}
	limitDelivery(l.Conn, p.staleTime())
	l.Close()
	c.stopReading()
	<-forwarded
	c.SetReadDeadline(time.Time{})
	return stop() && returned
}

// past is a deadline that ends a read or a write at once.
var past = time.Unix(1, 0)

// stopReading makes forward end the primary's input. Later input stays in the client's socket.
func (c *conn) stopReading() { c.SetReadDeadline(past) }

// forward sends the client's input to the primary, beginning with first, and then an "end". If the
// client's connection has failed, it closes the link instead.
func (p *Port) forward(c *conn, l *link, first []byte) {
	if _, err := l.Write(first); err != nil {
		return
	}

	// A connection without replies must not keep the node from stopping.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(p.closing, func() {
		if retry.Sleep(ctx, lastCall) == nil {
			c.stopReading()
		}
	})()

	readErr, writeErr := pump(c, func(b []byte) error {
		if p.stale(c.Conn, &c.stalls) {
			l.reset()
			return errStale
		}
		_, err := l.Write(b)
		return err
	})
	switch {
	case writeErr != nil: // answer still reads what the primary has sent
	case errors.Is(readErr, os.ErrDeadlineExceeded):
		_ = l.send(frameEnd, nil) // answer notices a broken link
	case errors.Is(readErr, io.EOF):
		// The input must arrive soon or never. A primary that has stood still sees the end of the
		// socket before it reads the input.
		limitDelivery(l.Conn, p.staleTime())
		if tc, ok := socketOf(l.Conn); l.send(frameEnd, nil) == nil && ok {
			_ = tc.CloseWrite() // answer notices a broken link
		}
	default:
		limitDelivery(l.Conn, p.staleTime())
		l.Close()
	}
}

// answer sends the primary's replies to the client. It returns why they have ended.
func (p *Port) answer(c *conn, l *link) error {
	last := false
	readErr, writeErr := pump(l, func(b []byte) error {
		// The client must not get its last reply before the end of the connection, or it would
		// send another command. So the kernel keeps the reply until hangUp.
		if !last && (c.once || p.closing.Err() != nil) {
			last = true
			c.stopReading()
			cork(c.Conn)
		}
		_, err := c.Write(b)
		return err
	})
	return errors.Join(readErr, writeErr)
}

// pump passes what it reads to write, until one of the two fails.
func pump(from io.Reader, write func([]byte) error) (readErr, writeErr error) {
	buf := make([]byte, firstBuffer)
	for {
		n, err := from.Read(buf)
		if n > 0 {
			if err := write(buf[:n]); err != nil {
				return nil, err
			}
		}
		if err != nil {
			return err, nil
		}
		if n == len(buf) && n < lastBuffer {
			buf = make([]byte, 2*n)
		}
	}
}

// takeBack reads what follows a "returned": the input that has not run, and the session.
func (c *conn) takeBack(l *link) error {
	l.skip()
	input, err := io.ReadAll(l)
	if err != nil {
		return err
	}
	l.skip()
	returned, err := l.readHello()
	c.input, c.client.Session = input, returned.Session
	return err
}
