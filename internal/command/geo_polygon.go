package command

import (
	"math"

	"github.com/kevydb/kevy/internal/base/option"
)

// These are the error texts of BYPOLYGON, byte for byte those of Valkey 9.
const (
	msgGeoVertices   = "ERR invalid number of vertices"
	msgGeoFewCorners = " BYPOLYGON must have at least 3 vertices"
)

// geoPolygon has the corners of a polygon, each with longitude and latitude.
type geoPolygon [][2]float64

// polygon parses numvertices (longitude latitude)... of BYPOLYGON. Distances are measured from the
// mean of the corners.
func (q *geoQuery) polygon(r *option.Reader) errorText {
	n, ok := ParseInt(r.Values[0])
	switch {
	case !ok:
		return msgGeoVertices
	case n < 3 || n > int64(len(r.Rest))/2:
		name := "GEOSEARCH"
		if q.destination {
			name = "GEOSEARCHSTORE"
		}
		return "ERR " + name + msgGeoFewCorners
	}

	s := &q.shape
	s.corners, s.unit = make(geoPolygon, n), 1
	for i := range s.corners {
		long, lat, bad := geoPair(r.Rest[2*i:])
		if bad != "" {
			return bad
		}
		s.corners[i] = [2]float64{long, lat}
	}
	s.long, s.lat = s.corners.middle()
	r.Extend(2 * int(n))
	return ""
}

// middle returns the mean of the corners. It treats them as points in space and projects their mean
// back to the surface.
func (p geoPolygon) middle() (long, lat float64) {
	var x, y, z float64
	for _, c := range p {
		east, north := c[0]*radians, c[1]*radians
		x += float64(math.Cos(north) * math.Cos(east))
		y += float64(math.Cos(north) * math.Sin(east))
		z += math.Sin(north)
	}
	return math.Atan2(y, x) / radians, math.Atan2(z, math.Hypot(x, y)) / radians
}

// has reports whether a position is inside the polygon. This is so if a line from the position to
// the east crosses an odd number of edges. The comparisons are those of W. Randolph Franklin's
// PNPOLY, which decide about positions on an edge.
func (p geoPolygon) has(long, lat float64) (inside bool) {
	last := p[len(p)-1]
	for _, next := range p {
		if (next[1] > lat) != (last[1] > lat) && long < (last[0]-next[0])*(lat-next[1])/(last[1]-next[1])+next[0] {
			inside = !inside
		}
		last = next
	}
	return inside
}

// extent returns a side of the bounding box: that of longitudes for axis 0, else of latitudes.
func (p geoPolygon) extent(axis int, limit float64) geoExtent {
	low, high := limit, -limit
	for _, corner := range p {
		low, high = min(low, corner[axis]), max(high, corner[axis])
	}
	return geoExtent{low, (low + high) / 2, high, limit}
}
