package archive

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/log"
)

// A stop has a time limit, and on a thin link the log of one interval may need longer. So the log
// goes up as soon as a step of it waits, and each step is published by itself. A stop that runs out
// of time then loses only the step under way, and those after it.
const (
	leastStep    = 1 << 20 // bytes; also the step on a link that is not measured yet
	stepsPerStop = 4       // so many steps fit into Options.StopTime
)

// stepBytes returns the size of a step. Any goroutine may call it.
func (a *Archiver) stepBytes() int64 {
	// Each step has a request for each shard, so steps would only delay a bucket that limits requests.
	if a.o.StopTime == nil || a.isThrottled() {
		return math.MaxInt64
	}
	return max(leastStep, int64(float64(a.rate.Load())*a.o.StopTime().Seconds()/stepsPerStop))
}

// noteRate measures the link by an upload of the log. A small upload shows only the link's latency.
func (a *Archiver) noteRate(bytes int64, took time.Duration) {
	if bytes >= leastStep/2 {
		a.rate.Store(int64(float64(bytes) / max(took, time.Millisecond).Seconds()))
	}
}

// watchBacklog signals a.backlog while more than a step of the log waits, until ctx ends. After a
// failure it leaves the pauses between retries alone.
func (a *Archiver) watchBacklog(ctx context.Context) {
	for a.o.StopTime != nil && retry.Sleep(ctx, rolePoll) == nil {
		if a.isBacklogged() {
			select {
			case a.backlog <- struct{}{}:
			default: // the log is going up already
			}
		}
	}
}

func (a *Archiver) isBacklogged() bool {
	s := a.Status()
	return s.Err == nil && !s.Standby && s.LagBytes > a.stepBytes()
}

// uploadInSteps is uploadUpTo, with a manifest after each step.
func (a *Archiver) uploadInSteps(ctx context.Context, ends []log.Cursor, cutMS int64) error {
	for step := a.stepBytes(); a.needsSteps(step); {
		point, ms := nextStep(a.dir, a.own.ends(), ends, step, a.earliestStepMS())
		if point == nil {
			break
		}
		if err := a.uploadUpTo(ctx, point, min(ms, cutMS)); err != nil {
			return err
		}

		// If a step takes 8 seconds whatever its size, steps of 1 MiB never catch up with 200 KB a
		// second. So they double, unless a stop has to fit them into its time.
		if a.stopping {
			step = a.stepBytes()
		} else {
			step = max(a.stepBytes(), 2*step)
		}
	}
	if err := a.uploadUpTo(ctx, ends, cutMS); err != nil || !a.stopping {
		return err
	}
	return a.recordComplete(ctx, cutMS)
}

// earliestStepMS returns the time from which the times of frames give their order across shards.
// After the clock was set back, a shard with newer frames repeats their time, and an idle one does
// not. CutMS stands for the clock of an earlier process, or of the previous primary.
func (a *Archiver) earliestStepMS() int64 {
	if a.src.SetBackFrom == nil {
		return a.own.CutMS
	}
	return max(a.own.CutMS, a.src.SetBackFrom())
}

// needsSteps reports whether well over a step of the log waits. A segment that was compressed
// during an outage is better sent as it is, because its raw steps would be several times as large.
func (a *Archiver) needsSteps(step int64) bool {
	if !a.isPublished() {
		return false
	}
	var waiting int64
	for i, end := range a.own.ends() {
		l := a.dir.Log(i)
		if slices.ContainsFunc(l.SegmentList(), func(s log.SegmentInfo) bool { return s.Sealed && !s.Start.Less(end) }) {
			return false
		}
		waiting += behind(l, end)
	}
	return waiting*2/3 > step
}

// stepReader reads the log of one shard for nextStep.
type stepReader struct {
	*log.Reader
	end  log.Cursor
	next *log.Frame // the first one of a group; nil at the end
}

// advance reads the next frame.
func (r *stepReader) advance() (err error) {
	if r.next, err = r.Next(); errors.Is(err, io.EOF) {
		r.next, err = nil, nil
	}
	return err
}

// nextMS returns the time of the next group.
func (r *stepReader) nextMS() int64 {
	if r.next == nil {
		return math.MaxInt64
	}
	return r.next.TimeMS
}

// nextStep returns a point between two others, at least so many bytes after the first. It has the
// store's state at the end of the millisecond ms, which is not before earliestMS. nextStep returns
// nil if it finds none, also because of damage, which is for the upload to report.
//
// Whole transactions are not enough. If a client sends SET job:1 and RPUSH queue 1 within one
// millisecond, nothing in the two shards says which came first.
func nextStep(dir *log.Dir, from, to []log.Cursor, bytes, earliestMS int64) (point []log.Cursor, ms int64) {
	var readers []*stepReader
	for i := range from {
		r, err := dir.Log(i).NewReader(from[i], log.ReaderOptions{Limit: log.LimitEnd, End: to[i], Follow: true, Once: true})
		if err != nil {
			return nil, 0
		}
		defer r.Close()
		if readers = append(readers, &stepReader{Reader: r, end: to[i]}); readers[i].advance() != nil {
			return nil, 0
		}
	}

	// Pass the groups of all shards in the order of their times. unfinished has the transactions that
	// only some of their shards have passed, with the number of these.
	unfinished, passedMS := make(map[uint64]int), earliestMS
	for {
		r := slices.MinFunc(readers, func(x, y *stepReader) int { return cmp.Compare(x.nextMS(), y.nextMS()) })
		if r.next == nil {
			return nil, 0
		}
		if bytes <= 0 && len(unfinished) == 0 && r.nextMS() > passedMS {
			if point := pointOf(readers); point != nil {
				return point, r.nextMS() - 1
			}
		}

		passedMS = max(passedMS, r.nextMS())
		if txn := r.next.Txn; txn != 0 {
			unfinished[txn]++
			if unfinished[txn] == log.ShardSet(r.next.Mask).Len() {
				delete(unfinished, txn)
			}
		}
		for last := false; !last && r.next != nil; {
			last, bytes = r.next.GroupLast, bytes-int64(len(r.Raw()))
			if r.advance() != nil {
				return nil, 0
			}
		}
	}
}

// pointOf returns where the readers stand. It returns nil while a FLUSHALL lies ahead, or the rest
// of its transaction: all shards must begin a generation together.
func pointOf(readers []*stepReader) (point []log.Cursor) {
	for _, r := range readers {
		switch {
		case r.next == nil:
			point = append(point, r.end)
		case r.next.Continued || r.next.Cursor.Generation != r.end.Generation:
			return nil
		default:
			point = append(point, r.next.Cursor)
		}
	}
	return point
}
