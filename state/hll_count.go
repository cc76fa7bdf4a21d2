package state

import "math"

// Count estimates the number of different elements. It returns false if the runs are damaged.
func (h HLL) Count() (uint64, bool) {
	var t tallies
	if !h.Sparse() {
		for b := h.b[hllHeader:]; len(b) >= 3; b = b[3:] {
			x := uint32(b[0]) | uint32(b[1])<<8 | uint32(b[2])<<16
			t.add(byte(x), byte(x>>6), byte(x>>12), byte(x>>18))
		}
		return t.estimate(), true
	}
	zeros := int32(hllRegisters)
	ok := h.Each(func(_ int, value byte) {
		t[0][value]++
		zeros--
	})
	t[0][0] = zeros
	return t.estimate(), ok
}

// tallies counts how many registers have each value. It has four tables: neighbouring registers
// often have equal values, and in a single table each increment would wait for the one before.
type tallies [4][hllValues]int32

// add counts four registers, given by the low six bits of each byte.
func (t *tallies) add(a, b, c, d byte) {
	t[0][a%hllValues]++
	t[1][b%hllValues]++
	t[2][c%hllValues]++
	t[3][d%hllValues]++
}

func (t *tallies) estimate() uint64 {
	var histogram [hllValues]int
	for v := range histogram {
		histogram[v] = int(t[0][v] + t[1][v] + t[2][v] + t[3][v])
	}
	return estimate(&histogram)
}

// Count estimates the number of different elements in the union.
func (r *Registers) Count() uint64 {
	var t tallies
	for b := r[:]; len(b) >= 8; b = b[8:] {
		if le.Uint64(b) == 0 { // frequent in a union of sparse HyperLogLogs
			t[0][0] += 8
			continue
		}
		t.add(b[0], b[1], b[2], b[3])
		t.add(b[4], b[5], b[6], b[7])
	}
	return t.estimate()
}

// estimate computes the estimate from how many registers have each value. Like Redis, it uses the
// estimator of O. Ertl, "New cardinality estimation algorithms for HyperLogLog sketches".
func estimate(histogram *[hllValues]int) uint64 {
	// Each product is converted, or arm64 would fuse it with a sum and round differently.
	const m = float64(hllRegisters)
	z := float64(m * tau(float64((m-float64(histogram[hllQ+1]))/m)))
	for j := hllQ; j >= 1; j-- {
		z = float64((z + float64(histogram[j])) * 0.5)
	}
	z += float64(m * sigma(float64(float64(histogram[0])/m)))

	// With all registers at their greatest value the estimate is infinite, and processors would
	// convert that differently.
	n := math.Round(0.721347520444481703680 * m * m / z)
	if n >= 1<<64 {
		return 1 << 63
	}
	return uint64(n)
}

// tau is the series τ of Ertl's paper, which corrects for the share 1-x of full registers.
func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	y, z := 1.0, 1-x
	for {
		x = math.Sqrt(x)
		last := z
		y *= 0.5
		z -= float64((1 - x) * (1 - x) * y)
		if last == z {
			return z / 3
		}
	}
}

// sigma is the series σ of that paper, which corrects for the share x of empty registers.
func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	y, z := 1.0, x
	for {
		x *= x
		last := z
		z += float64(x * y)
		y += y
		if last == z {
			return z
		}
	}
}
