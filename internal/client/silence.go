package client

import (
	"errors"
	"net"
	"slices"
	"strings"
	"time"
)

// A time limit of this package counts silence: the time in which no byte moves. A large reply over
// a slow link must not time out, because a retry would restart the transfer.

// LongSilence is the usual limit for DoLong.
const LongSilence = time.Minute

// patient is a connection with a limit on silence. 0 means no limit.
type patient struct {
	net.Conn

	limit     time.Duration // of the last request
	listening time.Duration // if not 0, it replaces limit for reads
}

func deadline(limit time.Duration) time.Time {
	if limit == 0 {
		return time.Time{}
	}
	return time.Now().Add(limit)
}

func (p *patient) Read(b []byte) (int, error) {
	limit := p.listening
	if limit == 0 {
		limit = p.limit
	}
	_ = p.SetReadDeadline(deadline(limit)) // a closed connection fails the read too
	return p.Conn.Read(b)
}

// writeAll gives each piece of b its own deadline.
func (p *patient) writeAll(b []byte) error {
	for piece := range slices.Chunk(b, bufferSize) {
		_ = p.SetWriteDeadline(deadline(p.limit)) // a closed connection fails the write too
		if _, err := p.Write(piece); err != nil {
			return err
		}
	}
	return nil
}

// SetLimit replaces the limit of the last request, for the reads that follow.
func (c *Conn) SetLimit(limit time.Duration) { c.nc.limit = max(limit, 0) }

// DoLong is Do for a command that may work for longer than limit. It asks the server for signs of
// life, which also keep a proxy from closing the connection as idle. A server that gives none, such
// as Redis or an older kevy, may take any time.
func (c *Conn) DoLong(limit time.Duration, args ...string) (any, error) {
	// It asks each time, because a primary port may lead to another node by now.
	_, err := c.Do(limit, "HELLO", "2", "KEEPALIVE")
	if refusal, refused := errors.AsType[Error](err); refused && !closesConnection(refusal) {
		return c.Do(0, args...)
	}
	if err != nil {
		return nil, err
	}
	c.signsOfLife = true
	return c.Do(limit, args...)
}

// closesConnection reports whether a reply refuses the whole connection, and not just one command.
func closesConnection(e Error) bool {
	return strings.HasPrefix(string(e), "DENIED") || strings.HasPrefix(string(e), "ERR max number of clients")
}
