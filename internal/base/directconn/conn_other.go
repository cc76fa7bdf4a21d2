//go:build !linux

package directconn

import "net"

// Take returns the connection as it is.
func Take(tcp net.Conn) net.Conn { return tcp }
