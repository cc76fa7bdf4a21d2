package command

import "math"

// geoShape is the area of a search: a circle, a box or a polygon. Sizes are in units.
type geoShape struct {
	long, lat     float64
	box           bool
	radius        float64
	width, height float64
	unit          float64    // length of a unit in meters
	corners       geoPolygon // nil: the shape is not a polygon
}

// reach returns how many meters a circle or a box extends from its middle: to the east, to the
// north, and to its farthest point.
func (s *geoShape) reach() (east, north, farthest float64) {
	if !s.box {
		r := s.radius * s.unit
		return r, r, r
	}
	return s.width / 2 * s.unit, s.height / 2 * s.unit, math.Hypot(s.width, s.height) / 2 * s.unit
}

// distance returns how far a position is from the middle, and whether it is inside a circle or
// a box. The width of a box is measured at the position's own latitude.
func (s *geoShape) distance(long, lat float64) (meters float64, inside bool) {
	meters = geoDistance(s.long, s.lat, long, lat)
	if s.box {
		east, north, _ := s.reach()
		return meters, latDistance(lat, s.lat) <= north && geoDistance(long, lat, s.long, lat) <= east
	}
	return meters, meters <= s.radius*s.unit
}

// angleBetween returns the difference of two coordinates, in radians.
func angleBetween(from, to float64) float64 { return float64(to*radians) - float64(from*radians) }

// latDistance returns the meters between two latitudes.
func latDistance(from, to float64) float64 { return earthRadius * math.Abs(angleBetween(from, to)) }

// geoDistance returns the meters between two positions, by the haversine formula. STOREDIST stores
// each bit of the result, so the order of the factors matters, and so does the shortcut.
func geoDistance(fromLong, fromLat, toLong, toLat float64) float64 {
	across := angleBetween(fromLong, toLong)
	if across == 0 {
		return latDistance(fromLat, toLat)
	}
	east, north := math.Sin(across/2), math.Sin(angleBetween(fromLat, toLat)/2)
	narrowing := math.Cos(fromLat*radians) * math.Cos(toLat*radians)
	haversine := float64(north*north) + float64(narrowing*east*east)
	return 2 * earthRadius * math.Asin(math.Sqrt(min(haversine, 1)))
}
