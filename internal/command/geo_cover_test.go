package command

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestPolygonCells wants cells that contain the polygon's bounding box, and are not much larger.
func TestPolygonCells(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		share := math.Pow(10, -6*r.Float64())
		side := func(limit float64) (low, high float64) {
			low = -limit + 2*limit*(1-share)*[]float64{0, 0.5, 1 - 1e-9, r.Float64()}[r.IntN(4)]
			return low, low + 2*limit*share
		}
		west, east := side(geoLongMax)
		south, north := side(geoLatMax)
		s := geoShape{corners: geoPolygon{{west, south}, {east, south}, {east, north}, {west, north}}}

		cells := s.appendCells(nil)
		step := cells[0].step
		if math.Ldexp(share, int(step)) < 0.49 {
			t.Fatalf("%v: step %d is too coarse", s.corners, step)
		}
		for _, corner := range s.corners {
			if !slices.Contains(cells, geoEncode(corner[0], corner[1], geoLatMax, step)) {
				t.Fatalf("%v: no cell has %v", s.corners, corner)
			}
		}
	}
}
