package sweep

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/kevydb/kevy/internal/bench"
)

// Row is what was measured in one cell.
type Row struct {
	Cell string `json:"cell"`
	// Ratio is kevy's CPU time divided by that of the best server other than kevy. It is 0 if no
	// such server has the commands.
	Ratio float64 `json:"ratio,omitempty"`
	// CPU has the median microseconds for each command, by the name of the server.
	CPU map[string]float64 `json:"server_cpu_us"`
	// Allowance says that the other servers also wrote the elements that kevy logs.
	Allowance bool `json:"allowance,omitempty"`
	Load      bool `json:"whole_load,omitempty"`
	Huge      bool `json:"huge_key,omitempty"`
}

// Result is what Run measured.
type Result struct {
	Servers []string `json:"servers"`
	Rows    []Row    `json:"rows"` // the worst ratio first

	// These are about the cells that have a ratio, without the whole loads and the huge keys.

	Compared int     `json:"compared"`
	Behind   int     `json:"above_1"`
	Mean     float64 `json:"geometric_mean"`
}

// finish sorts the rows and sums them up.
func (r *Result) finish() {
	slices.SortStableFunc(r.Rows, func(a, b Row) int { return cmp.Compare(b.Ratio, a.Ratio) })
	var logs float64
	for _, row := range r.Rows {
		if row.Ratio == 0 || row.Load || row.Huge {
			continue
		}
		r.Compared++
		logs += math.Log(row.Ratio)
		if row.Ratio > 1 {
			r.Behind++
		}
	}
	if r.Compared > 0 {
		r.Mean = math.Exp(logs / float64(r.Compared))
	}
}

// Table returns the result as text.
func (r Result) Table() *bench.Table {
	t := &bench.Table{Head: []string{"ratio"}, Labelled: true}
	for _, name := range r.Servers {
		t.Head = append(t.Head, name+" us")
	}
	t.Head = append(t.Head, "cell")

	add := func(row Row) {
		cells := []string{bench.Number(row.Ratio)}
		for _, name := range r.Servers {
			cells = append(cells, bench.Number(row.CPU[name]))
		}
		if row.Allowance {
			row.Cell += " (+ writes)"
		}
		t.Add(append(cells, row.Cell)...)
	}
	for _, row := range r.Rows {
		add(row)
	}
	if r.Compared > 0 {
		add(Row{Ratio: r.Mean, Cell: fmt.Sprintf("geometric mean of %d cells; %d are above 1", r.Compared, r.Behind)})
	}
	return t
}
