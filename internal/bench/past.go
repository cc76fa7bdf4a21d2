package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

const (
	pastKeys  = 50                     // how many keys are written only once
	pastPause = 100 * time.Millisecond // between two questions while clients write
)

// PastRow has the latencies of one kind of command.
type PastRow struct {
	Name string `json:"name"`
	Percentiles
	P99Ratio float64 `json:"p99_ratio,omitempty"` // to SET alone: the median over the rounds
}

// PastResult is what Past has measured.
type PastResult []PastRow

// Table returns the result as text.
func (r PastResult) Table() *Table {
	t := &Table{Head: []string{"command", "count", "p50 ms", "p99 ms", "max ms", "p99 x"}}
	for _, x := range r {
		t.Add(x.Name, Count(float64(x.Count)), Number(x.P50/1e3), Number(x.P99/1e3), Number(x.Max/1e3), Number(x.P99Ratio))
	}
	return t
}

// Past writes o.Frames frames to a tenth as many keys. Spread evenly between them it writes some
// other keys, each once. It asks for these with PAST.AT and PAST.LOG, and checks the answers. Then
// it measures SET without and with such questions, in turns.
func Past(ctx context.Context, t *Target, o FeedOptions) (PastResult, error) {
	o.EnsureDefaults()
	c, err := dial(t.Addr)
	if err != nil {
		return nil, err
	}
	defer c.close()
	p := &pastRun{target: t, o: &o, conn: c, keys: max(o.Frames/10, 1)}
	if err := p.fill(ctx); err != nil {
		return nil, err
	}

	for range 2 * pastKeys {
		if err := p.ask(); err != nil {
			return nil, err
		}
	}
	idle := p.rows("")

	var sets [2][]Percentiles // without and with questions
	var ratios []float64
	for round := range o.Rounds {
		for turn := range sets {
			i := TurnOf(round, turn, len(sets))
			res, err := p.write(ctx, i == 1)
			if err != nil {
				return nil, err
			}
			sets[i] = append(sets[i], res.Latency)
		}
		ratios = append(ratios, ratio(sets[1][round].P99, sets[0][round].P99))
	}
	return slices.Concat(idle, p.rows(" beside SET"), PastResult{
		{"SET alone", overRounds(sets[0]), 0}, {"SET beside PAST", overRounds(sets[1]), Median(ratios)},
	}), nil
}

// overRounds returns the medians of the percentiles, the total count and the largest maximum.
func overRounds(rounds []Percentiles) (all Percentiles) {
	for _, r := range rounds {
		all.Count, all.Max = all.Count+r.Count, max(all.Max, r.Max)
	}
	all.P50 = MedianOf(rounds, func(p Percentiles) float64 { return p.P50 })
	all.P99 = MedianOf(rounds, func(p Percentiles) float64 { return p.P99 })
	all.P999 = MedianOf(rounds, func(p Percentiles) float64 { return p.P999 })
	return all
}

// pastRun is a running Past.
type pastRun struct {
	target  *Target
	o       *FeedOptions
	conn    *conn
	keys    uint64
	once    []string // the keys that were written once; each has its name as its value
	times   []string // for each of them, a time after its write
	asked   int
	at, log Histogram
}

// fill writes the log.
func (p *pastRun) fill(ctx context.Context) error {
	for i := range uint64(pastKeys) {
		// The name sorts between the other keys, so no index can tell it apart by its prefix.
		key := fmt.Sprintf("key:%0*d:%d", keyDigits, i*p.keys/pastKeys, time.Now().UnixNano())
		if _, err := p.conn.do("SET", key, key); err != nil {
			return err
		}
		p.o.Progress.Say("past: writing the log, %d%%", 100*i/pastKeys)
		_, err := Load(ctx, p.target, LoadOptions{
			Keys: p.keys, Size: p.o.Size, Count: max(p.o.Frames/pastKeys, 1), Clients: 8, Pipeline: 100, Seed: i,
		})
		if err != nil {
			return err
		}
		p.once, p.times = append(p.once, key), append(p.times, strconv.FormatInt(time.Now().UnixMilli(), 10))
	}
	p.o.Progress.Clear()
	return waitSaved(ctx, p.target.Addr)
}

// ask asks the next question: PAST.AT and PAST.LOG in turns, for one key after the other.
func (p *pastRun) ask() error {
	i := p.asked / 2 % pastKeys
	key := p.once[i]
	args, hist := []string{"PAST.AT", p.times[(i+pastKeys)/2], "GET", key}, &p.at
	if p.asked++; p.asked%2 == 0 {
		args, hist = []string{"PAST.LOG", key}, &p.log
	}

	begin := time.Now()
	v, err := p.conn.do(args...)
	hist.Record(time.Since(begin), 1)
	if versions, _ := v.([]any); err == nil && len(versions) != 1 && v != key {
		err = fmt.Errorf("%w: %v: %v; does the server keep enough history?", errReply, args, v)
	}
	return err
}

// rows returns the latencies of the questions since its last call.
func (p *pastRun) rows(suffix string) PastResult {
	r := PastResult{{"PAST.AT" + suffix, p.at.Percentiles(), 0}, {"PAST.LOG" + suffix, p.log.Percentiles(), 0}}
	p.at, p.log = Histogram{}, Histogram{}
	return r
}

// write overwrites keys for one round. With questions it asks meanwhile.
func (p *pastRun) write(ctx context.Context, questions bool) (res LoadResult, err error) {
	o, done := p.o, make(chan error, 1)
	go func() {
		var err error
		res, err = Load(ctx, p.target, LoadOptions{
			Keys: p.keys, Size: o.Size, Clients: o.Clients, Pipeline: o.Pipeline, Time: o.Time, Rate: o.Rate,
			Progress: o.Progress,
		})
		done <- err
	}()

	for tick := time.Tick(pastPause); ; {
		if questions && err == nil {
			err = p.ask()
		}
		select {
		case <-tick:
		case failed := <-done:
			return res, errors.Join(err, failed)
		}
	}
}
