package primaryport

import (
	"errors"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// control calls fn with the descriptor of a connection's TCP socket, unless that is closed.
func control(nc net.Conn, fn func(fd int)) {
	tc, ok := socketOf(nc)
	if !ok {
		return
	}
	if raw, err := tc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { fn(int(fd)) }) // fails only on a closed socket
	}
}

// cork makes the kernel keep the last part of what is written to a socket, for at most 200 ms. If
// the socket is closed meanwhile, that part and the end of the stream leave in one packet.
func cork(nc net.Conn) {
	// After an error the end only follows a little later.
	control(nc, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_CORK, 1) })
}

// limitDelivery makes the kernel abort a connection when the peer has not taken its data for the
// given time. That also holds after Close, and while this process stands still.
func limitDelivery(nc net.Conn, limit time.Duration) {
	control(nc, func(fd int) {
		// Linux refuses only a negative time.
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(max(limit.Milliseconds(), 1)))
	})
}

// hungUp reports whether the peer has stopped sending, even if some of its input is still unread.
func hungUp(nc net.Conn) (gone bool) {
	control(nc, func(fd int) {
		polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		for err := error(unix.EINTR); errors.Is(err, unix.EINTR); {
			_, err = unix.Poll(polled, 0)
		}
		gone = polled[0].Revents&(unix.POLLRDHUP|unix.POLLHUP|unix.POLLERR) != 0
	})
	return gone
}
