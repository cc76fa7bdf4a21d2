package command

import (
	"cmp"
	"math"
	"slices"
)

// A search reads a block of up to three columns and three rows of the grid. The members of each
// cell are one range of scores.
//
// Unsorted replies, ties and ANY show the size of the cells and their order. So for circles and
// boxes both are those of Redis, whose geo commands are by Matt Stancliff and yinqiwen:
//
//  1. A column is two to four times as wide, at the equator, as the shape reaches. Cells are twice
//     as large beyond 66 degrees of latitude, and four times beyond 80.
//  2. They are doubled once more if the cells around the middle one do not contain the shape's
//     bounding box, or if one of them lies across an edge of the grid.
//  3. The order is that of geoCompass.

// geoCovering is the block of cells that a search reads.
type geoCovering struct {
	step          uint8
	columns, rows geoSpan
}

// geoSpan is a column or a row, and which of its two neighbors are needed.
type geoSpan struct {
	middle        uint32
	before, after bool
}

var geoCompass = [...]struct{ east, north int }{
	{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1},
}

// at returns the column or row at an offset from the middle, and whether it is needed.
func (s geoSpan) at(offset int, step uint8) (n uint32, needed bool) {
	if offset == 0 {
		return s.middle, true // longitude 180 has a column of its own, after the last
	}
	return (s.middle + uint32(offset)) % (1 << step), (offset < 0 && s.before) || (offset > 0 && s.after)
}

// appendCells appends each cell once. In a grid of two columns, east and west are the same.
func (v geoCovering) appendCells(cells []geoCell) []geoCell {
	for _, offset := range geoCompass {
		column, inColumns := v.columns.at(offset.east, v.step)
		row, inRows := v.rows.at(offset.north, v.step)
		if cell := geoCellAt(column, row, v.step); inColumns && inRows && !slices.Contains(cells, cell) {
			cells = append(cells, cell)
		}
	}
	return cells
}

// geoExtent is one side of a bounding box, in degrees, on an axis from -limit to limit.
type geoExtent struct{ low, middle, high, limit float64 }

func extentAround(middle, reach, limit float64) geoExtent {
	return geoExtent{middle - reach, middle, middle + reach, limit}
}

// span returns the columns or rows for an extent, and whether they contain it.
func (e geoExtent) span(step uint8) (s geoSpan, contains bool) {
	s.middle = geoPart(e.middle, e.limit, step)
	edges := func(offset int) (low, high float64) {
		n, _ := s.at(offset, step)
		return geoEdges(n, e.limit, step)
	}
	low, high := edges(0)
	s.before, s.after = step == 1 || e.low <= low, step == 1 || high <= e.high
	low, _ = edges(-1)
	_, high = edges(+1)
	return s, low <= e.low && e.high <= high
}

// cover returns the block for a bounding box at a step, or at the next coarser one by rule 2.
func cover(long, lat geoExtent, step uint8) geoCovering {
	columns, wideEnough := long.span(step)
	rows, highEnough := lat.span(step)
	if step > 1 && (!wideEnough || !highEnough) {
		step--
		columns, _ = long.span(step)
		rows, _ = lat.span(step)
	}
	return geoCovering{step, columns, rows}
}

// stepFor returns the finest step whose cells are larger than a share of the grid's side.
func stepFor(share float64) uint8 {
	_, exponent := math.Frexp(min(max(share, 0.5/(1<<geoStepMax)), 0.25))
	return uint8(-exponent)
}

// appendCells appends the cells that contain the shape, in the order in which they are read.
func (s *geoShape) appendCells(cells []geoCell) []geoCell {
	if s.corners != nil {
		// Cells of half the box's size are enough. Members come in the order of their scores.
		long, lat := s.corners.extent(0, geoLongMax), s.corners.extent(1, geoLatMax)
		share := max((long.high-long.low)/(2*geoLongMax), (lat.high-lat.low)/(2*geoLatMax))
		cells = cover(long, lat, stepFor(share/2)).appendCells(cells)
		slices.SortFunc(cells, func(a, b geoCell) int { return cmp.Compare(a.bits, b.bits) })
		return cells
	}

	// The shape spans the most longitude on the side that is nearer to a pole.
	east, north, farthest := s.reach()
	lat := extentAround(s.lat, north/earthRadius/radians, geoLatMax)
	long := extentAround(s.long, east/earthRadius/math.Cos(max(lat.high, -lat.low)*radians)/radians, geoLongMax)
	doublings := boolInt(math.Abs(s.lat) > 66) + boolInt(math.Abs(s.lat) > 80)
	return cover(long, lat, stepFor(math.Ldexp(farthest/mercatorMax, doublings))).appendCells(cells)
}
