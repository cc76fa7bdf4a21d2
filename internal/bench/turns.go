package bench

import (
	"fmt"
	"regexp"
	"time"
)

// CellOptions are the options of a benchmark that runs named cells at a fixed rate.
type CellOptions struct {
	Cells    string        // regular expression: only the cells with such a name
	Rounds   int           // runs of each cell; the medians are reported
	Time     time.Duration // of a run
	Rate     float64       // commands a second
	Progress *Progress
}

// Check validates the options and the benchmark's own size flag. It returns Cells, compiled.
func (o *CellOptions) Check(sizeFlag string, size uint64) (*regexp.Regexp, error) {
	if o.Rounds < 1 || o.Time <= 0 || size < 1 || !(o.Rate > 0) {
		return nil, fmt.Errorf("--rounds, --time, %s and --rate must be above 0", sizeFlag)
	}
	match, err := regexp.Compile(o.Cells)
	if err != nil {
		return nil, fmt.Errorf("--cells: %w", err)
	}
	return match, nil
}

// TurnOf returns which of n things is measured at a turn of a round: A B C, then C B A, and so on.
// The disk still writes what was sent before, so whatever always follows the same one is measured
// with a bias: of two equal servers one wrote 4% less because it always came after the fastest.
func TurnOf(round, turn, n int) int {
	if round%2 == 1 {
		return n - 1 - turn
	}
	return turn
}

// InTurns measures each of n cells once in each round, and returns the results by cell.
func InTurns[R any](rounds, n int, measure func(round, cell int) (R, error)) ([][]R, error) {
	runs := make([][]R, n)
	for round := range rounds {
		for turn := range n {
			i := TurnOf(round, turn, n)
			run, err := measure(round, i)
			if err != nil {
				return nil, err
			}
			runs[i] = append(runs[i], run)
		}
	}
	return runs, nil
}

// SetMedians sets each of a row's figures to its median over the runs.
func SetMedians[R any](row *R, runs []R, figures func(*R) []*float64) {
	for k, figure := range figures(row) {
		*figure = MedianOf(runs, func(run R) float64 { return *figures(&run)[k] })
	}
}
