package resp

import (
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// adopt implements backend.
func (e *events) adopt(nc net.Conn, input []byte, data any) bool {
	fd, ok := takeSocket(nc)
	if !ok {
		return false
	}
	if !e.srv.admit() {
		_, _ = sysWrite(fd, []byte(tooMany)) // an error changes nothing: the connection is closed anyway
		unix.Close(fd)
		return true
	}
	_ = setTCP(fd, e.srv.keepAlive()) // the client may have closed the connection already
	e.hand(fd, nc, func(l *loop, c *Conn) {
		c.Data = data
		l.add(c, input)
	})
	return true
}

// takeSocket returns a descriptor of a TCP connection that package net does not watch, and closes
// nc. If takeSocket returns false, nc stays open.
func takeSocket(nc net.Conn) (fd int, ok bool) {
	tc, ok := nc.(*net.TCPConn)
	if !ok {
		return -1, false
	}
	raw, err := tc.SyscallConn()
	if err != nil {
		return -1, false
	}
	if raw.Control(func(of uintptr) { fd, err = unix.FcntlInt(of, unix.F_DUPFD_CLOEXEC, 0) }) != nil || err != nil {
		return -1, false
	}
	nc.Close()
	return fd, true
}

// hand gives an admitted socket to the loop with the fewest connections, and runs add there. nc has
// the socket's addresses.
func (e *events) hand(fd int, nc net.Conn, add func(*loop, *Conn)) {
	to := e.leastLoaded()
	to.count.Add(1)
	c := e.srv.newConn(&to.turn, fd, nc.RemoteAddr().String(), nc.LocalAddr().String())
	if !to.mb.put(task{kind: taskLoop, fn: func() { add(to, c) }}) {
		to.refuseLate(c)
	}
}

// release implements transport.
func (l *loop) release(c *Conn, input []byte) {
	l.remove(c)
	l.byFD[c.fd] = nil

	// epoll would keep reporting the socket as long as any descriptor refers to it.
	_ = unix.EpollCtl(l.ep, unix.EPOLL_CTL_DEL, c.fd, nil) // cannot fail: the socket is in the set
	go func() {
		f := os.NewFile(uintptr(c.fd), c.remote)
		nc, err := net.FileConn(f)
		f.Close()
		if err != nil {
			l.srv.cfg.Logger.Warn("closing client", "id", c.id, "addr", c.remote, "error", err)
			c.detach(nil, nil)
			return
		}
		if c.secure != nil {
			nc = c.secure.over(nc)
		}
		c.detach(nc, input)
	}()
}
