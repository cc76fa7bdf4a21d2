package log

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/vfs"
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

// TestAddressesCompress: with 50 connections of one host in random order, an address takes at most
// two of its six bytes in a sealed segment.
func TestAddressesCompress(t *testing.T) {
	const frames = 20_000
	sealedBytes := func(authors []Author) int64 {
		d, _ := mustOpen(t, Options{FS: vfs.NewMem(), Dir: "/data", Shards: 1})
		l, rng := d.Log(0), rand.New(rand.NewPCG(1, 2))
		err := errors.Join(d.Allow(dataformat.All()), l.Reserve(frames*200))
		for i := range int64(frames) {
			l.Begin(1000+i/100, ByClient, 0, 0)
			l.SetAuthor(authors[rng.IntN(len(authors))])
			l.SetCommand(CommandNamed("SET"), 0)
			l.Append(set(fmt.Sprint("key:", rng.IntN(1e6)), fmt.Sprintf(`{"visits":%d}`, rng.IntN(1e6))))
			l.End()
		}
		if err = errors.Join(err, d.NewGeneration(CauseFlush), d.SealSegment(0, 1)); err != nil {
			t.Fatal(err)
		}
		return l.SegmentList()[0].Bytes
	}

	authors, rng := make([]Author, 50), rand.New(rand.NewPCG(3, 4))
	without := sealedBytes(authors)
	for _, ports := range []int{512, 28_000} { // a pool that connects at once, and the whole range of Linux
		for i := range authors {
			port := uint16(32768 + 2*rng.IntN(ports/2))
			authors[i] = Author{}.WithAddress(netip.AddrPortFrom(netip.MustParseAddr("10.0.3.7"), port))
		}
		cost := float64(sealedBytes(authors)-without) / frames
		t.Logf("among %d ports: %.2f bytes for each frame", ports, cost)
		if cost > 2 {
			t.Error("want at most 2")
		}
	}
}
