package log

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"

	"github.com/kevydb/kevy/internal/base/dataformat"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestSealedAddresses: frames get their addresses back, also beyond the length of the list. Readers
// check the checksum of each frame, which covers its address.
func TestSealedAddresses(t *testing.T) {
	hosts := []netip.Addr{netip.MustParseAddr("10.0.3.7"), netip.MustParseAddr("fd00::7"), netip.IPv4Unspecified(), {}}
	for ports, version := range map[int]uint32{0: sealedVersion, 3: listedVersion, 2 * maxListed: listedVersion} {
		fsys := vfs.NewMem()
		d, _ := mustOpen(t, testOptions(fsys))
		l := d.Log(0)
		err := errors.Join(d.Allow(dataformat.All()), l.Reserve(1<<20))
		for i := range 4 * maxListed {
			l.Begin(1000, ByClient, 0, 0)
			if ports > 0 {
				l.SetAuthor(Author{}.WithAddress(netip.AddrPortFrom(hosts[i%len(hosts)], uint16(i%ports))))
			}
			l.Append(set(fmt.Sprint("key:", i), "v"))
			l.End()
		}
		if err = errors.Join(err, l.Flush(), l.roll()); err != nil {
			t.Fatal(err)
		}

		frames := mustRead(t, l, l.Oldest(), ReaderOptions{})
		mustSeal(t, d)
		same(t, "sealed", frames, mustRead(t, l, l.Oldest(), ReaderOptions{}))
		checkFiltered(t, l, frames, [][]byte{[]byte("key:1")}, true)
		if got := le.Uint32(fileBytes(t, fsys, sealedPath(1))[8:]); got != version {
			t.Errorf("%d ports: version %d, want %d", ports, got, version)
		}
	}
}

func TestDamagedAddressList(t *testing.T) {
	for _, encoded := range []string{"\x00", "\x05abcde", "\x06abc", "\x06abcdef\x7f"} {
		if _, err := decodeAddressList([]byte(encoded)); !errors.Is(err, ErrCorrupt) {
			t.Errorf("list %q: %v", encoded, err)
		}
	}

	// Address 0 is longer than the frame's body, and there is no address 1.
	list := addressList{make([]byte, ipv6Size)}
	for number := range byte(2) {
		frame := make([]byte, frameHeader+minPayload)
		frame[posCause], frame[len(frame)-1] = withListed, number
		if err := list.restore(frame); !errors.Is(err, ErrCorrupt) {
			t.Errorf("address %d: %v", number, err)
		}
	}
}
