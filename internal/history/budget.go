package history

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log/effect"
)

const (
	smallQuestions = 6
	smallBytes     = 2 << 20 // of keys, in all shards together
)

// errOutgrown ends the first attempt of a large question while another one runs.
var errOutgrown = errors.New("history: the question needs more memory")

// Budget limits the memory of all questions about a store's past. A few small ones run at a time,
// and one of any size. The others wait in order, and hold no memory meanwhile. So questions take
// little more than one copy of the keys, however many clients ask.
//
// The size of a question shows only while it runs. Each begins as a small one, and starts again if
// it has to wait for the place of the large one.
type Budget struct{ small, large chan struct{} }

// NewBudget returns the budget of a store.
func NewBudget() *Budget {
	return &Budget{small: make(chan struct{}, smallQuestions), large: make(chan struct{}, 1)}
}

// allowance is the part of a Budget that a question has. The question's context carries it to each
// History that the question opens.
type allowance struct {
	large atomic.Bool
	grow  func() error
}

type allowanceKey struct{}

// Run calls ask when the budget has room. It may cancel ask and call it a second time, so ask must
// change nothing while it still builds keys.
func (b *Budget) Run(ctx context.Context, ask func(context.Context) error) error {
	if err := b.runSmall(ctx, ask); !errors.Is(err, errOutgrown) {
		return err
	}
	if err := enter(ctx, b.large); err != nil {
		return err
	}
	defer func() { <-b.large }()
	return ask(ctx)
}

func (b *Budget) runSmall(ctx context.Context, ask func(context.Context) error) error {
	if err := enter(ctx, b.small); err != nil {
		return err
	}
	place := b.small
	defer func() { <-place }()

	// Cancelling ends the work on all shards, and no caller takes it for damage.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s := new(allowance)
	s.grow = sync.OnceValue(func() error {
		select {
		case b.large <- struct{}{}:
			<-place
			place = b.large
			s.large.Store(true)
		default:
			cancel(errOutgrown)
		}
		return context.Cause(ctx)
	})

	err := ask(context.WithValue(ctx, allowanceKey{}, s))
	if errors.Is(context.Cause(ctx), errOutgrown) {
		return errOutgrown
	}
	return err
}

func enter(ctx context.Context, places chan<- struct{}) error {
	select {
	case places <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// foldWithin folds an effect into a shard that a question builds, within the question's budget.
func (h *History) foldWithin(ks *keyspaces.Shard, e *effect.Effect) error {
	if h.ctx == nil {
		return ks.Fold(e)
	}
	if s, ok := h.ctx.Value(allowanceKey{}).(*allowance); ok && !s.large.Load() && e.Validate() == nil {
		if need := needOf(ks, e); usedBytes(ks)+int64(need.Bytes) > smallBytes/int64(h.Shards()) {
			if err := s.grow(); err != nil {
				return err
			}
		}
	}
	return ks.Fold(e)
}
