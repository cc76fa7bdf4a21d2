package bill

import (
	"github.com/kevydb/kevy/internal/bench"
)

const megabyte = 1 << 20

// Row has the figures of a cell. Those that do not apply are 0.
type Row struct {
	What   string `json:"what"`
	Server string `json:"server"`

	CPU        float64 `json:"cpu_percent"`         // of one core, for all servers of the cell together
	BusiestCPU float64 `json:"busiest_cpu_percent"` // of one core, for the server that has used most
	// CPURatio is a kevy's CPU divided by that of the better of the other servers.
	CPURatio float64 `json:"cpu_ratio,omitempty"`

	Peak         float64 `json:"peak_mb"`               // of the server that has had most memory
	Written      float64 `json:"written_mb_per_second"` // to the disk, by all servers together
	P99          float64 `json:"p99_ms,omitempty"`      // of a pipeline, as the next one
	P999         float64 `json:"p999_ms,omitempty"`
	Restart      float64 `json:"restart_s,omitempty"` // after a kill
	HistoryHours float64 `json:"history_hours_per_gb,omitempty"`
	Behind       float64 `json:"behind_ms,omitempty"` // how long after the load a follower had all of it

	// The tight cache has its writes in P99 and P999, and its reads here.
	ReadP999 float64 `json:"read_p999_ms,omitempty"`
	Waited   float64 `json:"memory_wait_ms,omitempty"` // in which writes have waited for memory
}

// measured returns the figures that a run measures.
func (r *Row) measured() []*float64 {
	return []*float64{
		&r.CPU, &r.BusiestCPU, &r.Peak, &r.Written, &r.P99, &r.P999, &r.Restart, &r.HistoryHours, &r.Behind,
		&r.ReadP999, &r.Waited,
	}
}

// Result has a row of medians for each cell.
type Result []Row

// resultOf takes the medians of each cell's runs, and compares each kevy with the other servers.
func resultOf(cells []cell, runs [][]Row) (result Result) {
	best := map[string]float64{}
	for i, c := range cells {
		row := Row{What: c.what(), Server: c.server}
		bench.SetMedians(&row, runs[i], (*Row).measured)
		if least, found := best[row.What]; !c.peer.IsKevy() && (!found || row.CPU < least) {
			best[row.What] = row.CPU
		}
		result = append(result, row)
	}
	for i, c := range cells {
		if least := best[c.what()]; c.peer.IsKevy() && least > 0 {
			result[i].CPURatio = result[i].CPU / least
		}
	}
	return result
}

// Table lays the result out.
func (r Result) Table() *bench.Table {
	t := &bench.Table{Head: []string{
		"load", "server", "CPU x", "CPU %", "busiest %", "peak MB", "written MB/s", "p99 ms", "p99.9 ms", "restart s",
		"history h/GB", "behind ms", "reads p99.9 ms", "memory wait ms",
	}}
	for _, row := range r {
		t.AddFigures(row.What, row.Server, row.CPURatio, row.measured())
	}
	return t
}
