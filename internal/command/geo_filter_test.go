package command

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/resp"
)

// TestGeoFilter compares the filter with the exact distances, for shapes of all sizes. Many
// positions are on the shape's edge, or very near it.
func TestGeoFilter(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	within := func(limit float64) float64 { return (2*r.Float64() - 1) * limit }
	factor := func() float64 { return 1 + within(math.Pow(10, -float64(r.IntN(4)*r.IntN(7)))) }
	var verdicts [3]int
	for range 100_000 {
		s := geoShape{long: within(geoLongMax), lat: within(geoLatMax), box: r.IntN(2) == 0, unit: 1}
		reach := math.Pow(10, 2.5-9*r.Float64())
		long, lat := math.Remainder(s.long+within(reach), 360), max(-geoLatMax, min(s.lat+within(reach), geoLatMax))
		exact := geoDistance(s.long, s.lat, long, lat)
		s.radius, s.height = exact*factor(), 2*latDistance(lat, s.lat)*factor()
		s.width = 2 * geoDistance(long, lat, s.long, lat) * factor()

		// A position at exactly these distances must not be rejected.
		f := newGeoFilter(&s)
		f.rejectNearer(exact)
		f.rejectFarther(exact)
		verdict := f.judge(long, lat)
		if _, inside := s.distance(long, lat); verdict != geoUnsure && inside != (verdict == geoInside) {
			t.Fatalf("%+v, position %v %v: verdict %d", s, long, lat, verdict)
		}
		verdicts[verdict]++
	}
	if min(verdicts[0], verdicts[1], verdicts[2]) < 10_000 {
		t.Errorf("too few of one verdict: %v", verdicts)
	}
}

// TestGeoCount checks that COUNT selects the first members of the whole result, also among members
// at the same position.
func TestGeoCount(t *testing.T) {
	r, h := rand.New(rand.NewPCG(7, 8)), newHarness(t, 1)
	for i := range 600 {
		h.run(strings.Fields(fmt.Sprintf("GEOADD k 13.%02d 52.%02d m%d", r.IntN(20), r.IntN(20), i))...)
	}
	for i := range 100 {
		search := fmt.Sprintf("GEOSEARCH k FROMMEMBER m%d %s km %s WITHDIST", i,
			[]string{"BYRADIUS 15", "BYBOX 20 30"}[i%2], []string{"ASC", "DESC"}[i/2%2])
		n := 1 + r.IntN(40)
		_, all, _ := strings.Cut(h.run(strings.Fields(search)...), "\r\n")
		got := h.run(strings.Fields(fmt.Sprint(search, " COUNT ", n))...)
		if first, ok := strings.CutPrefix(got, fmt.Sprintf("*%d\r\n", n)); !ok || !strings.HasPrefix(all, first) {
			t.Fatalf("%s COUNT %d: %q", search, n, got)
		}
	}
}

func TestWriteDistance(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	distances := []float64{0, 0.00005, 0.00015, 0.99995, 9.99999, math.NaN()}
	for range 1000 {
		distances = append(distances, math.Pow(10, 8-14*r.Float64()))
	}
	for _, d := range distances {
		var got, want resp.Writer
		writeDistance(&got, d)
		want.BulkString(strconv.FormatFloat(math.RoundToEven(d*10000)/10000, 'f', 4, 64))
		if string(got.Buf) != string(want.Buf) {
			t.Fatalf("%v: %q, want %q", d, got.Buf, want.Buf)
		}
	}
}
