package directconn

import (
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"
	_ "unsafe" // for go:linkname

	"golang.org/x/sys/unix"
)

// yieldEvery is how often a reader yields. The monitor takes the P from a goroutine that has had it
// for 10 ms, and is restless after that.
const yieldEvery = time.Millisecond

// conn is a socket that the runtime's poller does not know.
type conn struct {
	file          *os.File
	socket        syscall.RawConn // of file, which stays open during a call
	local, remote net.Addr

	readBy, writeBy atomic.Pointer[time.Time]
	yielded         time.Time
}

// Take returns a connection that replaces tcp. If that is not possible, as at the limit of open
// files, it returns tcp itself.
//
// The connection takes one reader and one writer at a time. A new deadline does not interrupt a
// call that already waits, but Close does.
func Take(tcp net.Conn) net.Conn {
	old, ok := tcp.(*net.TCPConn)
	if !ok {
		return tcp
	}
	fd := -1
	if socket, err := old.SyscallConn(); err == nil {
		_ = socket.Control(func(old uintptr) { fd, _ = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0) })
	}
	if fd < 0 {
		return tcp
	}
	_ = old.Close()

	// NewFile would give a socket that does not block to the poller. So each call has MSG_DONTWAIT.
	_ = unix.SetNonblock(fd, false)
	c := &conn{file: os.NewFile(uintptr(fd), "socket"), local: old.LocalAddr(), remote: old.RemoteAddr()}
	c.socket, _ = c.file.SyscallConn() // it fails only for a nil file
	_ = c.SetDeadline(time.Time{})
	return c
}

// goyield is runtime.Gosched, but stays in the queue of its P and wakes no other thread. The
// runtime keeps it for other packages (go.dev/issue/67401).
//
//go:linkname goyield runtime.goyield
func goyield()

func (c *conn) Read(p []byte) (n int, err error) {
	if now := time.Now(); now.Sub(c.yielded) > yieldEvery {
		c.yielded = now
		goyield()
	}

	// The next message is seldom there yet, so the wait comes first.
	for err = unix.EAGAIN; errors.Is(err, unix.EAGAIN); {
		if err = c.await(unix.POLLIN, *c.readBy.Load()); err != nil {
			break
		}
		n, err = c.call(func(fd int) (int, error) {
			n, _, err := unix.Recvfrom(fd, p, unix.MSG_DONTWAIT)
			return n, err
		})
	}
	if n == 0 && err == nil && len(p) > 0 {
		return 0, io.EOF
	}
	return n, c.failed("read", err)
}

func (c *conn) Write(p []byte) (sent int, err error) {
	for sent < len(p) && err == nil {
		var n int
		n, err = c.call(func(fd int) (int, error) {
			return unix.SendmsgN(fd, p[sent:], nil, nil, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
		})
		sent += n
		if errors.Is(err, unix.EAGAIN) {
			err = c.await(unix.POLLOUT, *c.writeBy.Load())
		}
	}
	return sent, c.failed("write", err)
}

// await waits until the socket is ready for a call, or has failed. A zero deadline sets no limit.
func (c *conn) await(event int16, deadline time.Time) error {
	for {
		var timeout *unix.Timespec
		if !deadline.IsZero() {
			timeout = new(unix.NsecToTimespec(max(0, time.Until(deadline).Nanoseconds())))
		}
		ready, err := c.call(func(fd int) (int, error) {
			return unix.Ppoll([]unix.PollFd{{Fd: int32(fd), Events: event}}, timeout, nil)
		})
		if ready == 0 && err == nil {
			return os.ErrDeadlineExceeded
		}
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// call makes a system call with the socket.
func (c *conn) call(f func(fd int) (int, error)) (n int, err error) {
	if c.socket.Control(func(fd uintptr) { n, err = f(int(fd)) }) != nil {
		return 0, net.ErrClosed
	}
	return max(n, 0), err
}

// failed adds the addresses to an error, as package net does.
func (c *conn) failed(op string, err error) error {
	if err == nil {
		return nil
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}

// Close shuts the socket down first, because closing alone would not wake a call that waits.
func (c *conn) Close() error {
	_, _ = c.call(func(fd int) (int, error) { return 0, unix.Shutdown(fd, unix.SHUT_RDWR) })
	return c.file.Close()
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.readBy.Store(&t)
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.writeBy.Store(&t)
	return nil
}
