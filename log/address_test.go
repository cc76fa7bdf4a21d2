package log

import (
	"net/netip"
	"testing"
)

func TestAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.3.7:51422":       "10.0.3.7:51422",
		"[::ffff:10.0.3.7]:1":  "10.0.3.7:1",
		"[fe80::1%eth0]:65535": "[fe80::1]:65535",
		"/run/kevy.sock:0":     "",
	} {
		addr, _ := netip.ParseAddrPort(text)
		enc := NewEncoder(0, Cursor{}, 0)
		enc.Begin(1, ByClient, 0, 0)
		enc.SetAuthor(Author{}.WithAddress(addr))
		enc.SetCondition(IfAbsent)
		enc.Append(set("k", "v"))
		enc.SetCause(ByExpiry)
		enc.Append(set("k", "v"))
		enc.End()

		frames := NewRawStream(enc.Buf, "frames", 0, Cursor{})
		if f, err := frames.Next(); err != nil || f.AddressText() != want || f.HasAuthor() || f.Cause != ByClient {
			t.Errorf("%s: %+v, %v", text, f, err)
		}
		if f, err := frames.Next(); err != nil || f.Features() != 0 {
			t.Errorf("%s: the frame of an expiry is %+v, %v", text, f, err)
		}
	}
}
