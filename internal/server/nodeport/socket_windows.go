package nodeport

import (
	"errors"
	"net"
	"syscall"
)

// peek fails. Windows has no data directories, and so no nodes of a replica group.
func peek(net.Conn) (byte, error) { return 0, errors.ErrUnsupported }

// useSmallSegments does nothing, for the same reason.
func useSmallSegments(_, _ string, _ syscall.RawConn) error { return nil }
