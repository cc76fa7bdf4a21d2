//go:build !linux

package primaryport

import (
	"net"
	"time"
)

// These functions need options of Linux. See socket_linux.go.

func cork(net.Conn) {}

func limitDelivery(net.Conn, time.Duration) {}

func hungUp(net.Conn) bool { return false }
