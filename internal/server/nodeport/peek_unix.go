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
