package bench

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"time"
)

// FlushResult is what Flush has measured.
type FlushResult struct {
	Reply     Percentiles `json:"reply"`
	MostFiles int         `json:"most_files"` // in the data directory, at any time that they were counted
	Files     int         `json:"files"`      // at the end
}

// Table returns the result as text.
func (r FlushResult) Table() *Table {
	t := &Table{Head: []string{"FLUSHDB of one key", ""}}
	t.Add("flushes", Count(float64(r.Reply.Count)))
	t.Add("time to the reply, us: median", Number(r.Reply.P50))
	t.Add("mean", Number(r.Reply.Mean))
	t.Add("p99", Number(r.Reply.P99))
	t.Add("files, at most", Count(float64(r.MostFiles)))
	t.Add("files at the end", Count(float64(r.Files)))
	return t
}

// Flush sends SET and FLUSHDB in turn, o.Rounds times. o.Rate limits the flushes a second. Flush
// starts its server from the binary at path, with default settings.
func Flush(ctx context.Context, path string, o FeedOptions) (r FlushResult, err error) {
	const countEvery = 500 // flushes

	t, err := Open(path)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	c, err := Connect(t.Addr)
	if err != nil {
		return r, err
	}
	defer c.Close()

	var replies Histogram
	start := time.Now()
	for n := 1; n <= o.Rounds; n++ {
		if o.Rate > 0 {
			time.Sleep(time.Until(start.Add(time.Duration(float64(n) / o.Rate * float64(time.Second)))))
		}
		_, setErr := c.Ask("SET", "key", "value")
		began := time.Now()
		_, flushErr := c.Ask("FLUSHDB")
		replies.Record(time.Since(began), 1)
		if err := errors.Join(setErr, flushErr, ctx.Err()); err != nil {
			return r, err
		}
		if n%countEvery == 0 || n == o.Rounds {
			r.Files = countFiles(t.dir)
			r.MostFiles = max(r.MostFiles, r.Files)
		}
	}
	r.Reply = replies.Percentiles()
	return r, nil
}

// countFiles returns the number of files below dir. The server may remove some meanwhile.
func countFiles(dir string) (n int) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			n++
		}
		return nil
	})
	return n
}
