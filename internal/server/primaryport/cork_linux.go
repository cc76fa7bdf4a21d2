package primaryport

import (
	"net"

	"golang.org/x/sys/unix"
)

// cork makes the kernel keep the last part of what is written to a socket, for at most 200 ms. If
// the socket is closed meanwhile, that part and the end of the stream leave in one packet.
func cork(tc *net.TCPConn) {
	if raw, err := tc.SyscallConn(); err == nil {
		// After an error the end only follows a little later.
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_CORK, 1) })
	}
}
