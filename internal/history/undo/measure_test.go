package undo

import (
	"context"
	"errors"
	"iter"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// undoWith undoes a client's writes on a server whose spare memory depends on the run. set changes
// the host, and may be nil.
func undoWith(t *testing.T, req Request, spareOf func(*run) int64, set func(*Host)) (*Result, error) {
	s := openStore(t, vfs.NewMem())
	s.author = log.NewAuthor("default", "shop")
	s.fill("SET k%d " + strings.Repeat(sessionText, 2))
	s.author = log.NewAuthor("default", "bad")
	s.fill("SET k%d 1" + sessionText)

	read := func() spare.Reading { return spare.Reading{Limit: 1 << 30, Spare: spareOf(s.running.Load())} }
	host := Host{Memory: spare.New(read), Past: &past.Past{
		Engine: s.Engine, Fits: func(int64) error { return nil },
		Admit: func(context.Context, bool, *engine.Ticket) error { return nil },
	}}
	if set != nil {
		set(&host)
	}
	req.Since, req.DB = new(history.Empty()), history.AllDatabases
	req.Clients = []string{"bad"}
	return s.Undo(t.Context(), host, req, new(engine.Ticket))
}

func (r *run) hasPlanned() bool { return !reflect.ValueOf(r.plans).IsZero() }

// TestPlansWatchTheMemory: plans make garbage that no claim hears of, also if nothing is written.
// Here the memory runs out with the first plan, and the undo must notice that before it goes on.
func TestPlansWatchTheMemory(t *testing.T) {
	for name, req := range map[string]Request{"repairable": {}, "dry run": {ByField: true, DryRun: true}} {
		phase := ""
		_, err := undoWith(t, req, func(r *run) int64 {
			if !r.hasPlanned() {
				return 1 << 29
			}
			phase = r.phase.Load().name
			return -1 << 30
		}, nil)
		if err == nil || !strings.Contains(err.Error(), "close to its memory limit") || phase != "reading" {
			t.Errorf("%s: %v, in the phase %q", name, err, phase)
		}
	}
}

// TestMemoryRunsOutDuringTheEstimate: the exact growth adds nothing to the result, so the undo can
// begin again with fewer keys at a time.
func TestMemoryRunsOutDuringTheEstimate(t *testing.T) {
	inPasses := false
	nearMaxmemory := errors.New("near maxmemory") // makes the first try ask for the exact growth
	result, err := undoWith(t, Request{}, func(r *run) int64 {
		if inPasses = r.passes != nil; !inPasses && r.hasPlanned() {
			return -40 << 20
		}
		return 1 << 29
	}, func(h *Host) {
		h.Fits = func(int64) (err error) {
			err, nearMaxmemory = nearMaxmemory, nil
			return err
		}
	})
	if err != nil || !inPasses || result.Keys != 1000 {
		t.Errorf("%+v, %v, in passes: %t", result, err, inPasses)
	}
}

// slowRedis takes every group. A commit takes longer than a claim waits between two readings.
type slowRedis struct {
	Remote
	lanes, commits int
}

func (*slowRedis) Now() int64                          { return time.Now().UnixMilli() }
func (*slowRedis) ClockAhead() int64                   { return 0 }
func (*slowRedis) Fits(int64) error                    { return nil }
func (*slowRedis) Check(iter.Seq[[]byte], int64) error { return nil }
func (*slowRedis) Watch([]RemoteKey) error             { return nil }
func (*slowRedis) WatchEach([][]RemoteKey) error       { return nil }
func (*slowRedis) Evicted() int64                      { return 0 }
func (*slowRedis) Close()                              {}
func (r *slowRedis) Lanes() int                        { return r.lanes }

func (r *slowRedis) Commit([]RemoteWrite) error {
	r.commits++
	time.Sleep(30 * time.Millisecond)
	return nil
}

func (r *slowRedis) CommitEach(groups [][]RemoteWrite) []error {
	_ = r.Commit(nil)
	return make([]error, len(groups))
}

// TestWritesToRedisWatchTheMemory lets the memory run out with the first commit.
func TestWritesToRedisWatchTheMemory(t *testing.T) {
	for _, redis := range []*slowRedis{{lanes: 1}, {lanes: 2}} {
		_, err := undoWith(t, Request{WriteTo: &WriteTo{}}, func(*run) int64 {
			if redis.commits > 0 {
				return -1 << 30
			}
			return 1 << 29
		}, func(h *Host) {
			h.Connect = func(context.Context, WriteTo, string, string) (Remote, error) { return redis, nil }
		})
		if err == nil || !strings.Contains(err.Error(), "close to its memory limit") || redis.commits != 1 {
			t.Errorf("%d lanes: %v, after %d commits", redis.lanes, err, redis.commits)
		}
	}
}
