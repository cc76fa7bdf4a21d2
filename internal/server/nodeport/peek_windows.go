package nodeport

import (
	"errors"
	"net"
)

// peek fails. Windows has no data directories, and so no nodes of a replica group.
func peek(net.Conn) (byte, error) { return 0, errors.ErrUnsupported }
