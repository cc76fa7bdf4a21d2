package feed

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/log"
)

// In these tests the key a is in slot 15495, b in slot 3300 and c in slot 7365.
const markerLine = "PUBLISH __kevy__:slots json"

func TestReadOfACluster(t *testing.T) {
	b := newBed(t, log.Options{}, true)
	if err := b.dir.AllowMarkers(); err != nil {
		t.Fatal(err)
	}
	b.write("MSET a 1 b 2")
	b.write(markerLine)
	b.cause = log.ByMove
	b.write("DEL a")

	const (
		mset   = "*2 :0 *5 $4 MSET $1 a $1 1 $1 b $1 2"
		marker = " *2 :1 *3 $7 PUBLISH $14 __kevy__:slots $4 json"
		del    = " *2 :2 *2 $3 DEL $1 a"
	)
	for options, want := range map[string]string{
		"":                     "*2 " + mset + del, // a consumer that knows nothing of markers
		"WITHMARKERS":          "*3 " + mset + marker + del,
		"WITHMARKERS PREFIX b": "*2 " + mset + marker,
		"NOMOVES":              "*2 " + mset + marker,
		"SLOTS 0-4000":         "*2 *2 :0 *3 $4 MSET $1 b $1 2" + marker,
		"SLOTS 7,15495":        "*3 *2 :0 *3 $4 MSET $1 a $1 1" + marker + del,
		`SLOTS ""`:             "*1" + marker,
	} {
		b.want("0 GEN 0 "+options, "*3 :GEN :3 "+want)
	}
	for _, options := range []string{"SLOTS", "SLOTS 16384", "SLOTS 2-1", "SLOTS PREFIX a"} {
		b.want("0 GEN 0 "+options, "-"+errSlots.Error())
	}
}

func TestFollowOfACluster(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	if err := b.dir.AllowMarkers(); err != nil {
		t.Fatal(err)
	}
	start := b.now()
	b.commit("", "", "MSET a 1 b 2")
	b.commit(markerLine, markerLine, markerLine)
	b.commit("SET c 3")
	b.cause = log.ByMove
	b.commit("", "", "DEL a")

	for options, replies := range map[string][]string{
		"":                      {"[SET a 1] [SET b 2] [SET c 3] [DEL a]", ""},
		"NOMOVES SLOTS 4-15495": {"[SET a 1] [SET b 2] [SET c 3]", ""},
		"SLOTS 15495":           {"[SET a 1] [DEL a]", ""},
		"NOMOVES WITHMARKERS":   {"[SET a 1] [SET b 2]", "[" + markerLine + "]", "[SET c 3]", ""},
		"WITHMARKERS PREFIX c":  {"[" + markerLine + "]", "[SET c 3]", ""},
	} {
		at := start
		b.wantEvents(&at, options, replies...)
	}

	// A consumer of markers gets its first position before any change.
	at := "@0"
	b.wantEvents(&at, "WITHMARKERS", "", "[SET a 1] [SET b 2]")
	var events lines
	by := Caller{Marker: func() func() *slot.Marker {
		m := &slot.Marker{Event: slot.Kept}
		return func() *slot.Marker { return m }
	}()}
	now, err := b.f.Events(t.Context(), &FollowRequest{Markers: true, Position: Now}, by, &events)
	if err != nil || now != b.now() || len(events) != 1 || !strings.Contains(events[0], `"event":"kept"`) {
		t.Errorf("%q at %s: %v", events, now, err)
	}
}

// TestScanOfSlots: a reply skips a limited number of keys, and says where to continue.
func TestScanOfSlots(t *testing.T) {
	s := &fakeShard{keys: []string{"a", "b", "c"}}
	if got, want := scanFake(t, s, " SLOTS 3300"), "*4 :7 :9 $0  *1 *3 $3 SET $1 b $1 v "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for i := range maxSkipped {
		s.keys = append(s.keys, fmt.Sprintf("{a}%05d", i))
	}
	if got, want := scanFake(t, s, "c SLOTS 3300"), "*4 :7 :9 $8 {a}65535 *0 "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
