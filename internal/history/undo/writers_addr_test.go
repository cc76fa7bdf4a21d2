package undo

import (
	"net/netip"
	"testing"

	"github.com/kevydb/kevy/internal/history"
)

func TestNoAddr(t *testing.T) {
	addr, err := ParseAddr("NONE")
	if err != nil {
		t.Fatal(err)
	}
	q := Request{Addrs: []Addr{addr}}
	socket := q.selects(history.Sender{})
	tcp := q.selects(history.Sender{Addr: netip.MustParseAddrPort("127.0.0.1:7")})
	if !socket || tcp {
		t.Errorf("selects a client of the Unix socket: %v, of TCP: %v", socket, tcp)
	}
}
