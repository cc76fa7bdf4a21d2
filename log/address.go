package log

import (
	"encoding/binary"
	"net/netip"
)

// A frame may end with the address of the client: 4 or 16 bytes of the IP address, then the port.
// The port is big-endian. Sealed segments store each address once (sealaddress.go).
const (
	portSize = 2
	ipv4Size = 4 + portSize
	ipv6Size = 16 + portSize
)

// WithAddress returns the author with the address of its connection. An invalid address gives an
// author without one. The zone of an IPv6 address is dropped.
func (a Author) WithAddress(addr netip.AddrPort) Author {
	a.address = ""
	if addr.IsValid() {
		a.address = string(binary.BigEndian.AppendUint16(addr.Addr().Unmap().AsSlice(), addr.Port()))
	}
	return a
}

// Address returns the address that WithAddress has set.
func (a Author) Address() netip.AddrPort { return decodeAddress([]byte(a.address)) }

// Address returns the address of the client that made the change. The result is invalid if the
// frame has none, as for a Unix socket, an embedded store, or a format before 6.
func (f *Frame) Address() netip.AddrPort { return decodeAddress(f.address) }

// AddressText returns Address in the form "10.0.3.7:51422", or "".
func (f *Frame) AddressText() string {
	if f.address == nil {
		return ""
	}
	return f.Address().String()
}

func decodeAddress(b []byte) netip.AddrPort {
	if len(b) == 0 {
		return netip.AddrPort{}
	}
	port := len(b) - portSize
	ip, _ := netip.AddrFromSlice(b[:port])
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(b[port:]))
}
