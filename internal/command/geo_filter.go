package command

import "math"

// geoFilter decides without trigonometry whether a position is inside a circle or a box. It is
// unsure only near the edge and far from the middle. There geoShape.distance decides.
//
// The filter compares haversines. For the angle a between two positions, the haversine is
// sin²(a/2), and grows with their distance. With the differences dx and dy of the coordinates it is
// sin²(dy/2) + cos(lat1) cos(lat2) sin²(dx/2). Taylor polynomials give a lower and an upper bound.
type geoFilter struct {
	x, y       float64 // the middle, in radians
	cosY, sinY float64

	corners    geoPolygon // a polygon needs no trigonometry, so the filter is always sure of it
	box        bool
	halfHeight float64  // of a box, in meters
	edge       interval // the haversine of a circle's radius, or of half of a box's width
	wanted     interval // positions whose haversine is outside of this range are rejected
}

// interval is a range that contains a number.
type interval struct{ low, high float64 }

// geoVerdict is what a geoFilter knows about a position.
type geoVerdict uint8

const (
	geoUnsure geoVerdict = iota
	geoInside
	geoOutside
)

func newGeoFilter(s *geoShape) geoFilter {
	f := geoFilter{x: float64(s.long * radians), y: float64(s.lat * radians), box: s.box, corners: s.corners}
	f.wanted.high = math.Inf(1)
	f.sinY, f.cosY = math.Sincos(f.y)
	meters := s.radius * s.unit
	if s.box {
		f.halfHeight, meters = s.height*s.unit/2, s.width*s.unit/2
	}
	f.edge = haversineOf(meters)
	return f
}

// haversineOf returns the haversine of a distance. The range is far wider than all rounding errors.
func haversineOf(meters float64) interval {
	const margin = 1e-9
	s := math.Sin(min(meters/(2*earthRadius), math.Pi/2))
	return interval{s * s * (1 - margin), s * s * (1 + margin)}
}

// rejectFarther lets the filter reject positions that are more than this far from the middle.
func (f *geoFilter) rejectFarther(meters float64) { f.wanted.high = haversineOf(meters).high }

// rejectNearer lets the filter reject positions that are less than this far from the middle.
func (f *geoFilter) rejectNearer(meters float64) { f.wanted.low = haversineOf(meters).low }

// judge says whether a position is inside the shape. A rejected position counts as outside.
func (f *geoFilter) judge(long, lat float64) geoVerdict {
	if f.corners != nil {
		if f.corners.has(long, lat) {
			return geoInside
		}
		return geoOutside
	}

	// The differences are rounded exactly as in geoDistance. Up to this size no lower bound is
	// negative.
	const most = 1
	dx, dy := float64(long*radians)-f.x, float64(lat*radians)-f.y
	if f.box && earthRadius*math.Abs(dy) > f.halfHeight {
		return geoOutside
	}
	if math.Abs(dx) > most || math.Abs(dy) > most {
		return geoUnsure
	}

	east, north := sinSquared(dx/2), sinSquared(dy/2)
	tangent, curve := f.cosY-float64(f.sinY*dy), float64(dy*dy/2)
	cos := interval{tangent - curve, tangent + curve}
	if cos.low < 0 {
		return geoUnsure
	}
	h := interval{north.low + float64(f.cosY*cos.low*east.low), north.high + float64(f.cosY*cos.high*east.high)}
	if h.low > f.wanted.high || h.high < f.wanted.low {
		return geoOutside
	}

	// The width of a box is measured at the position's own latitude.
	if f.box {
		h = interval{cos.low * cos.low * east.low, cos.high * cos.high * east.high}
	}
	switch {
	case h.low > f.edge.high:
		return geoOutside
	case h.high < f.edge.low:
		return geoInside
	}
	return geoUnsure
}

// sinSquared returns bounds for sin²(t).
func sinSquared(t float64) interval {
	square := float64(t * t)
	return interval{square - float64(square*square*(1.0/3)), square}
}
