//go:build unix

package nodeport

import (
	"errors"
	"net"
	"syscall"
)

// peek waits for the first byte of a connection, and leaves it there.
func peek(conn net.Conn) (byte, error) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0, err
	}

	// If the connection has ended, the byte stays 0, and the next read tells why.
	var first [1]byte
	err = raw.Read(func(fd uintptr) bool {
		for {
			if _, _, err := syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK); !errors.Is(err, syscall.EINTR) {
				return !errors.Is(err, syscall.EAGAIN)
			}
		}
	})
	return first[0], err
}

// smallSegment fits into 1,280 bytes with the headers of TCP and IP. Each IPv6 link carries that.
const smallSegment = 1200

// useSmallSegments limits the packets of a new connection, in both directions. A link with a wrong
// MTU loses large packets. A heartbeat that carries the record must still arrive, or the nodes take
// each other for dead.
func useSmallSegments(_, _ string, socket syscall.RawConn) error {
	return socket.Control(func(fd uintptr) {
		// A system that refuses the option keeps its usual size.
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, smallSegment)
	})
}
