//go:build !linux

package primaryport

import "net"

// cork does nothing: only Linux has TCP_CORK.
func cork(*net.TCPConn) {}
