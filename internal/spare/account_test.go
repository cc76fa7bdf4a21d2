package spare

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func unlimited() *Account { return New(func() Reading { return Reading{Spare: 1 << 50} }) }

// TestOneLargeQuery lets 100 large queries ask at once. A small one must not wait for them.
func TestOneLargeQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, finish := unlimited(), make(chan struct{})
		var begun atomic.Int64
		var queries sync.WaitGroup
		large := func(ctx context.Context) error {
			if err := Of(ctx).Take(nil, 2*smallBytes); err != nil {
				return err
			}
			begun.Add(1)
			<-finish
			return nil
		}
		for range 100 {
			queries.Go(func() {
				if err := a.Run(t.Context(), Query, large); err != nil {
					t.Error(err)
				}
			})
		}
		for i := range int64(100) {
			synctest.Wait()
			if err := a.Run(t.Context(), Query, context.Context.Err); err != nil || begun.Load() != i+1 {
				t.Fatalf("after %d answers, %d large queries have begun: %v", i, begun.Load(), err)
			}
			finish <- struct{}{}
		}
		queries.Wait()
	})
}

// TestFarJobsHoldUpNoOthers: jobs that wait for a bucket have places of their own.
func TestFarJobsHoldUpNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, answer := unlimited(), make(chan struct{})
		var waiting atomic.Int64
		var jobs sync.WaitGroup
		for i := range 40 {
			jobs.Go(func() {
				err := a.Run(t.Context(), Kind(i%2), func(ctx context.Context) error {
					if err := Of(ctx).GoFar(); err != nil {
						return err
					}
					waiting.Add(1)
					<-answer
					return nil
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()

		for _, kind := range []Kind{Query, Restore, Undo} {
			err := a.Run(t.Context(), kind, func(ctx context.Context) error { return Of(ctx).Take(nil, 2*smallBytes) })
			if err != nil || waiting.Load() != 2*smallJobs {
				t.Errorf("kind %d beside %d waiting jobs: %v", kind, waiting.Load(), err)
			}
		}
		close(answer)
		jobs.Wait()
	})
}

// TestRepairGoesFirst: a query gives its memory to a repair, and starts again after it.
func TestRepairGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := Fixed(100)
		var starts atomic.Int64
		done := make(chan error)
		go func() {
			done <- a.Run(t.Context(), Query, func(ctx context.Context) error {
				if err := Of(ctx).Take(nil, 80); err != nil || starts.Add(1) > 1 {
					return err
				}
				<-ctx.Done()
				return context.Cause(ctx)
			})
		}()
		synctest.Wait()

		err := a.Run(t.Context(), Undo, func(ctx context.Context) error {
			err := Of(ctx).Take(nil, 80)
			if synctest.Wait(); starts.Load() != 1 {
				t.Error("the query has started again beside the repair")
			}
			return err
		})
		if err = errors.Join(err, <-done); err != nil || starts.Load() != 2 {
			t.Errorf("after %d starts of the query: %v", starts.Load(), err)
		}
	})
}

// TestShortEndsOnlyItsTry: whatever error the cancelled work makes of it, the job gets a
// *ShortError.
func TestShortEndsOnlyItsTry(t *testing.T) {
	err := Fixed(100).Run(t.Context(), Restore, func(ctx context.Context) error {
		c := Of(ctx)
		err := c.Try(ctx, func(ctx context.Context) error {
			if c.Take(nil, 60) != nil || c.Expect([]byte("k"), 60) == nil || ctx.Err() == nil {
				t.Error("120 bytes fit, or 60 don't")
			}
			return errors.New("the snapshot is damaged")
		})
		if short, ok := errors.AsType[*ShortError](err); !ok || string(short.Key) != "k" || short.Bytes != 20 {
			t.Errorf("the try ends with %#v", err)
		}
		return errors.Join(ctx.Err(), c.Take(nil, 100))
	})
	if err != nil {
		t.Error(err)
	}
}
