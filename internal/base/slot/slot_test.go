package slot

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestHashTags(t *testing.T) {
	if got := Of([]byte("123456789")); got != 0x31C3 { // the check value of CRC-16/XMODEM
		t.Errorf("the slot is %#x", got)
	}
	for key, hashed := range map[string]string{
		"{user}:1": "user", "a{b}{c}": "b", "a{{b}}": "{b", "a{}{b}": "a{}{b}", "a{b": "a{b", "}a{": "}a{", "": "",
	} {
		if got, want := Of([]byte(key)), int(crc16([]byte(hashed))%Count); got != want {
			t.Errorf("%q has slot %d, want that of %q, %d", key, got, hashed, want)
		}
	}
}

func TestCRCAgainstItsDefinition(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var text []byte
	var want uint16
	for range 300 {
		b := byte(r.Uint32())
		text, want = append(text, b), want^uint16(b)<<8
		for range 8 {
			carry := want&0x8000 != 0
			if want <<= 1; carry {
				want ^= 0x1021
			}
		}
		if got := crc16(text); got != want {
			t.Fatalf("%x has the CRC %#x, want %#x", text, got, want)
		}
	}
}

func TestSetsAgainstAModel(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	random := func() (s Set, model [Count]bool) {
		for range r.IntN(6) {
			first := r.IntN(Count)
			last := min(Count-1, first+r.IntN(1<<r.IntN(14)))
			s.AddRange(Range{first, last})
			for i := first; i <= last; i++ {
				model[i] = true
			}
		}
		return s, model
	}

	for range 100 {
		a, inA := random()
		b, inB := random()
		union, without, both := a.Union(b), a.Without(b), a.Intersect(b)
		for i := range Count {
			if union.Has(i) != (inA[i] || inB[i]) || without.Has(i) != (inA[i] && !inB[i]) || both.Has(i) != (inA[i] && inB[i]) {
				t.Fatalf("slot %d of %v and %v", i, a, b)
			}
		}
		if a.Overlaps(&b) == both.Empty() || a.Overlaps(&Set{}) || without.Overlaps(&b) {
			t.Fatalf("Overlaps is wrong for %v and %v", a, b)
		}
		if parsed, err := ParseSet(a.String()); err != nil || parsed != a || a.Len() != len(slices.Collect(a.Slots())) {
			t.Fatalf("%v is parsed as %v, %v", a, parsed, err)
		}
	}
}

func TestParseSet(t *testing.T) {
	if s, err := ParseSet(" 7, 0 - 5 ,6,16383"); err != nil || s.String() != "0-7,16383" {
		t.Errorf("got %v, %v", s, err)
	}
	for _, bad := range []string{"16384", "5-4", "-1", "a", "1-", "1-2-3"} {
		if _, err := ParseSet("0," + bad); err == nil || !strings.Contains(err.Error(), `"`+bad+`"`) {
			t.Errorf("%q: got %v", bad, err)
		}
	}
}

func TestMarkersOfAMove(t *testing.T) {
	moved := SetOf(Range{0, 9})
	source := (&Marker{Event: Joined, Owned: All()}).Next(Released, 1, moved, "b", 10)
	if !source.Holds(9) || source.Holds(10) || source.Owned.String() != "10-16383" {
		t.Errorf("after the release: %s", source.Encode())
	}
	if kept := source.Next(Kept, 1, moved, "b", 11); kept.Owned != All() || kept.Moving() {
		t.Errorf("after the abort: %s", kept.Encode())
	}

	target := &Marker{Event: Joined}
	for move := range uint64(maxArrivals + 5) {
		target = target.Next(Acquired, move, moved, "a", 12)
	}
	if target.Owned != moved || len(target.Arrivals) != maxArrivals || target.Arrivals[0].Move != 5 {
		t.Errorf("the target owns %v, with %d arrivals", target.Owned, len(target.Arrivals))
	}
	if decoded, err := DecodeMarker(target.Encode()); err != nil || !reflect.DeepEqual(decoded, target) {
		t.Errorf("the marker is decoded differently: %v", err)
	}
	if _, err := DecodeMarker([]byte(`{"event":"sold"}`)); err == nil {
		t.Error("an unknown event is accepted")
	}
}
