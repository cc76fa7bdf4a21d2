package command

import (
	"encoding/base32"
	"encoding/binary"
	"math"
)

// A position on earth is a cell of a grid. The grid divides longitude and latitude into 2^step
// parts each. A cell's number interleaves the bits of both parts, with latitude in the even bits.
// The score of a member is the number of its cell at step 26, which has 52 bits.
//
// This is Gustavo Niemeyer's geohash. Scores must equal Redis's to the last bit, so each product
// is converted to float64 before it is added. This keeps the compiler from fusing both operations,
// which would round differently.

const (
	geoStepMax  = 26
	geoLongMax  = 180.0
	geoLatMax   = 85.05112878
	earthRadius = 6372797.560856
	mercatorMax = 20037726.37
	radians     = math.Pi / 180
)

// geoCell is a cell of the grid at a step.
type geoCell struct {
	bits uint64
	step uint8
}

// spread distributes the bits of x over the even bits.
func spread(x uint32) uint64 {
	b := uint64(x)
	b = (b | b<<16) & 0x0000ffff0000ffff
	b = (b | b<<8) & 0x00ff00ff00ff00ff
	b = (b | b<<4) & 0x0f0f0f0f0f0f0f0f
	b = (b | b<<2) & 0x3333333333333333
	return (b | b<<1) & 0x5555555555555555
}

// gather is the inverse of spread. It ignores the odd bits.
func gather(b uint64) uint32 {
	b &= 0x5555555555555555
	b = (b | b>>1) & 0x3333333333333333
	b = (b | b>>2) & 0x0f0f0f0f0f0f0f0f
	b = (b | b>>4) & 0x00ff00ff00ff00ff
	b = (b | b>>8) & 0x0000ffff0000ffff
	return uint32(b | b>>16)
}

// geoEncode returns the cell of a position. latMax is the latitude where the grid ends in the north
// and the south.
func geoEncode(long, lat, latMax float64, step uint8) geoCell {
	return geoCellAt(geoPart(long, geoLongMax, step), geoPart(lat, latMax, step), step)
}

func geoCellAt(column, row uint32, step uint8) geoCell {
	return geoCell{bits: spread(column)<<1 | spread(row), step: step}
}

// geoPart divides the range from -limit to limit into 2^step parts, and returns that of a
// coordinate.
func geoPart(degrees, limit float64, step uint8) uint32 {
	return uint32(int64(float64((degrees+limit)/(2*limit)) * float64(uint64(1)<<step)))
}

// geoEdges divides the range from -limit to limit into 2^step parts, and returns the ends of part
// n. A division by a power of two is exact, so it may come first.
func geoEdges(n uint32, limit float64, step uint8) (low, high float64) {
	size := 2 * limit / float64(uint64(1)<<step)
	return -limit + float64(float64(n)*size), -limit + float64(float64(n+1)*size)
}

// aligned returns the cell's number shifted to that of step 26, the finest one.
func (c geoCell) aligned() uint64 { return c.bits << (52 - 2*c.step) }

// geoScore returns the score of a position.
func geoScore(long, lat float64) float64 {
	return float64(geoEncode(long, lat, geoLatMax, geoStepMax).aligned())
}

// geoBits converts a score to the number of a cell. A score that no position has is converted as a
// C program such as Redis converts it on x86-64.
func geoBits(score float64) uint64 {
	switch {
	case score >= 1<<64:
		return 0
	case score >= 1<<63:
		return uint64(score)
	case score < -1<<63:
		return 1 << 63
	}
	return uint64(int64(score))
}

// geoPosition returns the position of a score, which is the middle of its cell.
func geoPosition(score float64) (long, lat float64) {
	middle := func(n uint32, limit float64) float64 {
		low, high := geoEdges(n, limit, geoStepMax)
		if mid := (low + high) / 2; mid < limit {
			return mid
		}
		return limit // a score beyond the grid
	}
	bits := geoBits(score)
	return middle(gather(bits>>1), geoLongMax), middle(gather(bits), geoLatMax)
}

// geoBase32 is the encoding of a standard geohash: the digits, and the letters but a, i, l and o.
var geoBase32 = base32.NewEncoding("0123456789bcdefghjkmnpqrstuvwxyz").WithPadding(base32.NoPadding)

// geoString returns the reply of GEOHASH: a standard geohash of ten characters, and a "0".
//
// The standard grid reaches the poles, unlike that of scores, so the position is encoded again. Ten
// characters are the 50 bits of a cell at step 25, and the zero bits after them give the "0".
func geoString(score float64) [11]byte {
	const step, pole = 25, 90
	long, lat := geoPosition(score)
	cell := geoEncode(long, lat, pole, step)

	// Longitude 180 is one column beyond the grid. The shift drops that bit, which makes it -180.
	var number [8]byte
	binary.BigEndian.PutUint64(number[:], cell.bits<<(64-2*step))
	var text [13]byte
	geoBase32.Encode(text[:], number[:])
	return [11]byte(text[:])
}
