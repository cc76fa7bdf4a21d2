package resp

import (
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// adopt implements backend.
func (e *events) adopt(nc net.Conn, input []byte, data any) bool {
	tc, ok := nc.(*net.TCPConn)
	if !ok {
		return false
	}
	raw, err := tc.SyscallConn()
	if err != nil {
		return false
	}

	// The loop needs a descriptor that package net does not watch.
	fd := -1
	if raw.Control(func(of uintptr) { fd, err = unix.FcntlInt(of, unix.F_DUPFD_CLOEXEC, 0) }) != nil || err != nil {
		return false
	}
	nc.Close()
	if !e.srv.admit() {
		_, _ = sysWrite(fd, []byte(tooMany)) // an error changes nothing: the connection is closed anyway
		unix.Close(fd)
		return true
	}
	_ = setTCP(fd, e.srv.keepAlive()) // the client may have closed the connection already

	to := e.leastLoaded()
	to.count.Add(1)
	c := e.srv.newConn(&to.turn, fd, nc.RemoteAddr().String(), nc.LocalAddr().String())
	c.Data = data
	if !to.mb.put(task{kind: taskLoop, fn: func() { to.add(c, input) }}) {
		to.refuseLate(c)
	}
	return true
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
		c.detach(nc, input)
	}()
}
