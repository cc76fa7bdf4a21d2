package proc

import (
	"fmt"
	"net"
	"testing"
)

// TestFreePort: no port is given twice, and a server can listen on each.
func TestFreePort(t *testing.T) {
	given := make(map[int]bool)
	for range 300 {
		port, err := FreePort()
		if err != nil || given[port] {
			t.Fatalf("port %d: %v; given before: %v", port, err, given[port])
		}
		given[port] = true
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}
