package command

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func randomText(r *rand.Rand, n, letters int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.IntN(letters))
	}
	return b
}

// TestLCSAgainstFullTable compares the length and the chosen matches with those from a table of
// lengths. Among subsequences of equal length, kevy must choose the one that Redis chooses.
func TestLCSAgainstFullTable(t *testing.T) {
	r := rand.New(rand.NewPCG(10, 10))
	for round := range 300 {
		letters := []int{1, 2, 5, 256}[round%4]
		a, b := randomText(r, r.IntN(1+round), letters), randomText(r, r.IntN(1+round), letters)
		var lengths [301][301]int16
		for i := range a {
			for j := range b {
				if lengths[i+1][j+1] = max(lengths[i][j+1], lengths[i+1][j]); a[i] == b[j] {
					lengths[i+1][j+1] = lengths[i][j] + 1
				}
			}
		}

		var got, want [][2]int
		for i, j := len(a), len(b); i > 0 && j > 0; {
			switch {
			case a[i-1] == b[j-1]:
				i, j = i-1, j-1
				want = append(want, [2]int{i, j})
			case lengths[i-1][j] > lengths[i][j-1]:
				i--
			default:
				j--
			}
		}
		table := newLCSTable(a, b)
		table.walk(func(i, j int) { got = append(got, [2]int{i, j}) }, func() {})
		if !slices.Equal(got, want) || table.length != len(want) || lcsLength(a, b, nil) != len(want) {
			t.Fatalf("%q and %q: length %d, matches %v, want %v", a, b, table.length, got, want)
		}
	}
}

func BenchmarkLCS(b *testing.B) {
	r := rand.New(rand.NewPCG(10, 10))
	x, y := randomText(r, 1000, 26), randomText(r, 1000, 26)
	for b.Loop() {
		newLCSTable(x, y).common()
	}
}
