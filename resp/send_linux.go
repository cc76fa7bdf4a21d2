package resp

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// write sends bytes from the front of the connection's output, and returns their number.
func (c *Conn) write(p []byte) (int, syscall.Errno) {
	if c.secure != nil {
		return c.secure.write(c.fd, p)
	}
	return sysWrite(c.fd, p)
}

// flush implements transport.
func (l *loop) flush(c *Conn) {
	if c.out.size > 0 {
		l.push(c, 0)
		if c.state&(blocked|queued) == 0 {
			l.drainOutput(c)
		}
		return
	}

	// Usually one write sends everything, and nothing has to be queued.
	b := c.W.Buf
	n, errno := c.write(b)
	switch {
	case errno == 0:
		l.out += uint64(n)
		if n == len(b) {
			l.recycle(c)
			return
		}
		l.push(c, n)
	case errno == syscall.EAGAIN:
		l.push(c, 0)
	default:
		l.close(c, errno)
		return
	}
	l.drainOutput(c)
}

// push queues W.Buf[n:] for later. REQUIRES: n is 0, or nothing is queued.
func (l *loop) push(c *Conn, n int) {
	if len(c.W.Buf) > n {
		// The queue gets the whole buffer, which so returns to the pool with its full size.
		taken := c.out.push(c.W.Buf, &l.sc.pool)
		if n > 0 {
			c.out.pop(n)
		}
		if taken {
			c.W.Buf = nil
		}
	}
	if c.W.Buf != nil {
		l.recycle(c)
	}
}

// drainOutput sends queued output until the socket is full or the connection has used its part of
// the turn.
func (l *loop) drainOutput(c *Conn) {
	for budget := writeLimit; c.out.size > 0; {
		if budget <= 0 {
			l.requeue(c)
			return
		}

		b := c.out.front()
		n, errno := c.write(b[:min(len(b), writeLimit)])
		if errno == syscall.EAGAIN {
			l.arm(c, baseEvents|unix.EPOLLOUT)
			c.state |= blocked
			return
		}
		if errno != 0 {
			l.close(c, errno)
			return
		}

		budget -= n
		l.out += uint64(n)
		if chunk := c.out.pop(n); chunk != nil {
			l.sc.pool.put(chunk)
		}
	}
	l.arm(c, baseEvents)
}

// arm sets the events that the kernel reports for a connection. Those that are true already are
// reported at once.
func (l *loop) arm(c *Conn, events uint32) {
	ev := unix.EpollEvent{Events: events, Fd: int32(c.fd), Pad: c.gen}
	if err := unix.EpollCtl(l.ep, unix.EPOLL_CTL_MOD, c.fd, &ev); err != nil {
		l.srv.cfg.Logger.Error("epoll", "id", c.id, "error", err)
	}
}
