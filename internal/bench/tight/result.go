package tight

import (
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/bench"
)

// Result is what Run has measured.
type Result struct {
	Data      int64 `json:"data_bytes"`
	MaxMemory int64 `json:"maxmemory_bytes"`
	Limit     int64 `json:"limit_bytes"` // of the limited cells
	Rows      []Row `json:"cells"`
}

// Row is the measurement of one cell.
type Row struct {
	Cell    string  `json:"cell"`
	Keys    int     `json:"keys"` // that the accident has changed
	Peak    int64   `json:"peak_rss_bytes"`
	Seconds float64 `json:"seconds"`
	CPU     float64 `json:"server_cpu_s"` // also for the application
	// CPURatio is CPU, divided by that without a limit. It is 0 unless both jobs were done.
	CPURatio float64 `json:"cpu_ratio"`
	Writes   int64   `json:"other_writes"`
	Refused  bool    `json:"refused"` // by a job that may be refused
	Failure  string  `json:"failure,omitempty"`
}

func (r Row) outcome() string {
	switch {
	case r.Failure != "":
		return "FAILED"
	case r.Refused:
		return "refused"
	}
	return "ok"
}

// add judges a cell, and appends its row. err is what has gone wrong in the cell.
func (r *Result) add(c cell, row Row, err error) {
	if c.limited && row.Peak > r.Limit {
		err = errors.Join(err, fmt.Errorf("the peak of %.1f MB is above the limit of %.1f MB",
			float64(row.Peak)/mb, float64(r.Limit)/mb))
	}
	if row.Cell = c.String(); err != nil {
		row.Failure = err.Error()
	}
	for _, free := range r.Rows {
		if free.Cell == (cell{job: c.job}).String() && free.outcome() == "ok" && row.outcome() == "ok" {
			row.CPURatio = row.CPU / free.CPU
		}
	}
	r.Rows = append(r.Rows, row)
}

// Err says which cells have failed, and why. It is nil if none has.
func (r Result) Err() (err error) {
	for _, row := range r.Rows {
		if row.Failure != "" {
			err = errors.Join(err, fmt.Errorf("%s: %s", row.Cell, row.Failure))
		}
	}
	return err
}

// Table returns the result as text.
func (r Result) Table() *bench.Table {
	t := &bench.Table{Labelled: true, Head: []string{
		fmt.Sprintf("data %d MB, limit %d MB", r.Data/mb, r.Limit/mb),
		"keys", "peak MB", "x data", "seconds", "CPU s", "CPU x", "other writes", "outcome",
	}}
	for _, row := range r.Rows {
		peak := float64(row.Peak)
		t.Add(row.Cell, bench.Count(float64(row.Keys)), bench.Number(peak/mb), bench.Number(peak/float64(r.Data)),
			bench.Number(row.Seconds), bench.Number(row.CPU), bench.Number(row.CPURatio),
			bench.Count(float64(row.Writes)), row.outcome())
	}
	return t
}
