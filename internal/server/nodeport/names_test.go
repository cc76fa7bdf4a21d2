package nodeport

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestNamesOutliveDNS(t *testing.T) {
	moved := []netip.Addr{netip.MustParseAddr("127.0.0.9")}
	for name, c := range map[string]struct {
		delay       time.Duration
		found       []netip.Addr
		err         error
		first, next string
	}{
		"a failure":     {0, nil, &net.DNSError{IsTemporary: true}, "127.0.0.2:1", "127.0.0.2:1"},
		"no answer":     {time.Minute, nil, &net.DNSError{IsTimeout: true}, "127.0.0.2:1", "127.0.0.2:1"},
		"no such host":  {0, nil, &net.DNSError{IsNotFound: true}, "b:1", "b:1"},
		"a new address": {0, moved, nil, "127.0.0.9:1", "b:1"},
		"a late answer": {time.Minute, moved, nil, "127.0.0.2:1", "b:1"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := names{last: map[string]netip.Addr{}}
			n.lookUp = func(context.Context, string, string) ([]netip.Addr, error) {
				time.Sleep(c.delay)
				return c.found, c.err
			}
			n.note("b:16379", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2), Port: 16379})
			for _, want := range []string{c.first, c.next} {
				if got := n.resolve("b:1", time.Second); got != want {
					t.Errorf("%s: got %s, want %s", name, got, want)
				}
				time.Sleep(time.Hour)
			}
		})
	}
}
