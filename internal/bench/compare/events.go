package compare

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/bench"
)

// event is something heavy that happens while other clients send a steady load.
type event struct {
	name string
	// fill makes the data of the event. It is sent count times.
	fill  []string
	count uint64
	// command is the event itself. It is nil if the event needs none.
	command []string
	// expires gives all keys a deadline at the start of the event.
	expires bool
}

const (
	numberedKey = "event:" + bench.KeyNumber

	// The steady load: GET and SET in equal parts. A request that is late counts from its turn.
	steadyRate = 20_000
	steadyKeys = 10_000
	// steadyRuns is the length of the load as a multiple of Options.Time.
	steadyRuns = 2
)

var setKey = []string{"SET", numberedKey, "a-value-of-24-characters"}

var events = []event{
	{name: "event: none"},
	{name: "event: 1M keys expire", fill: setKey, count: million, expires: true},
	{name: "event: FLUSHALL of 2M keys", fill: setKey, count: 2 * million, command: []string{"FLUSHALL", "ASYNC"}},
	{
		name: "event: SORT of 200k", fill: []string{"SADD", "large", "1" + bench.KeyNumber + ".5"}, count: 200_000,
		command: []string{"SORT", "large"},
	},
	{
		name: "event: HGETALL of 100k", fill: []string{"HSET", "large", numberedKey, "value"}, count: 100_000,
		command: []string{"HGETALL", "large"},
	},
	{name: "event: KEYS of 1M", fill: setKey, count: million, command: []string{"KEYS", "*"}},
	{name: "event: BGSAVE of 1M keys", fill: setKey, count: million, command: []string{"BGSAVE"}},
	{
		name: "event: DEL of 1M elements", fill: []string{"SADD", "large", numberedKey}, count: million,
		command: []string{"DEL", "large"},
	},
}

// event measures the latency of the steady load during an event. Each run has a server of its own,
// so that no work is left over from the run before.
func (r *runner) event(ctx context.Context, e event) error {
	samples, err := r.inTurns(e.name, func(i, _ int) (s sample, err error) {
		f, err := StartFleet(r.peers[i:i+1], base.log)
		if err != nil {
			return s, err
		}
		defer func() { err = errors.Join(err, f.Stop()) }()
		return e.run(ctx, f.Targets[0], &r.o)
	})
	if err == nil {
		r.report(e.name, samples)
	}
	return err
}

// run lets the event happen once, shortly after the steady load has begun.
func (e *event) run(ctx context.Context, t *bench.Target, o *Options) (sample, error) {
	lead := o.Time / 8
	if err := e.prepare(ctx, t, o.keys(setting{keys: e.count}), lead); err != nil {
		return sample{}, err
	}

	happened := make(chan error, 1)
	time.AfterFunc(lead, func() {
		if e.command != nil {
			happened <- bench.Repeat(ctx, t, 1, e.command...)
		}
		close(happened)
	})
	load, err := bench.Load(ctx, t, bench.LoadOptions{
		Op: bench.Mix, ReadPart: 0.5, Keys: steadyKeys, Pipeline: 1, Rate: steadyRate,
		Count: max(1, uint64(steadyRuns*steadyRate*o.Time.Seconds())),
	})
	return sample{p50: load.Latency.P50, p99: load.Latency.P99}, errors.Join(err, <-happened)
}

// prepare makes the data of the event. If keys are to expire, they do so lead after its return.
func (e *event) prepare(ctx context.Context, t *bench.Target, count uint64, lead time.Duration) error {
	for margin := lead + time.Millisecond; ; margin *= 2 {
		began := time.Now()
		if err := bench.Repeat(ctx, t, count, e.fill...); err != nil {
			return err
		}
		if !e.expires {
			return awaitIdle(t)
		}

		// Setting the deadlines takes about as long as making the keys. If it takes much longer, keys
		// expire too early, and all is done again.
		start := time.Now().Add(2*time.Since(began) + margin)
		deadline := strconv.FormatInt(start.Add(lead).UnixMilli(), 10)
		if err := bench.Repeat(ctx, t, count, "PEXPIREAT", numberedKey, deadline); err != nil {
			return err
		}
		if wait := time.Until(start); wait > 0 {
			time.Sleep(wait)
			return nil
		}
	}
}
