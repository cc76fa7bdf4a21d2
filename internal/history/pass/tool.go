package pass

import (
	"context"
	"errors"

	"github.com/kevydb/kevy/internal/spare"
)

// AsNeeded calls run with the nil range, which has all keys. If run is short of memory, AsNeeded
// goes on as Divider.Each does. It is for tools, whose histories may have different seeds and
// numbers of shards. So these ranges don't follow the shards, and each pass reads all of them.
func AsNeeded(ctx context.Context, run func(context.Context, *Range) error) error {
	claim := spare.Of(ctx)
	err := claim.Try(ctx, func(ctx context.Context) error { return run(ctx, nil) })
	if !errors.As(err, new(*spare.ShortError)) {
		return err
	}

	// Narrower ranges don't help if others have taken the memory, so that error passes Each by.
	var exhausted error
	err = (&Divider{Shards: 1}).Each(ctx, 0, func(ctx context.Context, keys *Range) error {
		if exhausted = claim.Exhausted(); exhausted != nil {
			return ErrEnough
		}
		return run(ctx, keys)
	})
	return errors.Join(err, exhausted)
}

// IsFirst reports whether no range precedes this one. What belongs to no key, such as the libraries
// of functions, counts in that range.
func (r *Range) IsFirst() bool { return r == nil || r.From == 0 }

// Shortage returns the lack of memory that has ended a job, or nil if err says something else. Its
// Key is set only if that key does not fit alone.
func Shortage(err error) *spare.ShortError {
	if large, ok := errors.AsType[*TooLargeError](err); ok {
		return &large.ShortError
	}
	if short, ok := errors.AsType[*spare.ShortError](err); ok {
		return &spare.ShortError{Limit: short.Limit, Bytes: short.Bytes}
	}
	return nil
}
