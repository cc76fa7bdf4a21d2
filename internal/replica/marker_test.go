package replica

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
)

// join logs the first marker of a cluster.
func (x *stockSource) join() {
	x.t.Helper()
	if _, err := x.e.Mark(func(*slot.Marker, int64) (*slot.Marker, error) {
		return &slot.Marker{Event: slot.Joined, Slots: slot.All(), Owned: slot.All()}, nil
	}, 0); err != nil {
		x.t.Fatal(err)
	}
}

// TestRedisGetsMarkerOnce checks that a Redis replica gets one PUBLISH for a marker of all shards.
func TestRedisGetsMarkerOnce(t *testing.T) {
	x := newStockSource(t)
	p := x.serve(id(1), "7000", "?", -2)
	p.copied(t, "a new one")
	x.join()
	run(t, x.e, "SET", "end", "1")
	sent := p.until(t, func(sent []byte) bool { return bytes.HasSuffix(sent, []byte("end\r\n$1\r\n1\r\n")) })
	got := fmt.Sprint(requests(t, p.afterCopy(sent)))
	want := fmt.Sprintf("[PUBLISH %s %s]", slot.Channel, x.e.Marker().Encode())
	if strings.Count(got, "PUBLISH") != 1 || !strings.Contains(got, want) {
		t.Errorf("the stream is %s", got)
	}
}

// TestReplicaWithoutMarkers checks that a kevy which does not know markers gets no frames once the
// log has one.
func TestReplicaWithoutMarkers(t *testing.T) {
	x := newStockSourceOf(t, 1)
	l, tail := x.s.link(t), x.e.LogTails()[0]
	x.join()
	if got := l.at(tail.Generation, tail.Offset); got != "-ERR" || !strings.Contains(l.mayCopy().Error(), "upgrade") {
		t.Errorf("the replica gets %q", got)
	}
}
