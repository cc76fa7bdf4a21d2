package group

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// A node's other ports lie at its port plus a multiple of 1000, up to 20000, plus at most 3. With
// ports from firstPort on, all of them are below the range from which the system picks ports.
const (
	firstPort  = 10000
	portsApart = 4
	lastOffset = 20000
)

// ReservePort returns a port of the loopback address for a node, which is the test's until it ends.
// The node's other default ports are free too. The reservation is a UDP socket on the port, so it
// holds among processes, and while the node is down.
func ReservePort(t testing.TB) int {
	t.Helper()
	for _, i := range rand.Perm(1000 / portsApart) {
		port := firstPort + i*portsApart
		reservation, err := net.ListenPacket("udp", loopback(port))
		if err != nil {
			continue
		}
		if allFree(port) {
			t.Cleanup(func() { _ = reservation.Close() })
			return port
		}
		_ = reservation.Close()
	}
	t.Fatal("no free ports for a node")
	return 0
}

func allFree(port int) bool {
	for offset := 0; offset <= lastOffset; offset += 1000 {
		for i := range portsApart {
			l, err := net.Listen("tcp", loopback(port+offset+i))
			if err != nil {
				return false
			}
			_ = l.Close()
		}
	}
	return true
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
