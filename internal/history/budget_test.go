package history

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// TestBudget lets 100 large questions ask at once. A small one must not wait for them.
func TestBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, finish := NewBudget(), make(chan struct{})
		var begun atomic.Int64
		var questions sync.WaitGroup
		large := func(ctx context.Context) error {
			if a, small := ctx.Value(allowanceKey{}).(*allowance); small && a.grow() != nil {
				return ctx.Err()
			}
			begun.Add(1)
			<-finish
			return nil
		}
		for range 100 {
			questions.Go(func() {
				if err := b.Run(t.Context(), large); err != nil {
					t.Error(err)
				}
			})
		}
		for i := range int64(100) {
			synctest.Wait()
			if err := b.Run(t.Context(), context.Context.Err); err != nil || begun.Load() != i+1 {
				t.Fatalf("after %d answers, %d large questions have begun: %v", i, begun.Load(), err)
			}
			finish <- struct{}{}
		}
		questions.Wait()
	})
}
