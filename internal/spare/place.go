package spare

import (
	"context"
	"errors"
)

// run calls a job in a place of the claim's class.
func (c *Claim) run(ctx context.Context, job func(context.Context) error) error {
	a := c.account
	if c.place = a.places[c.class]; c.place != nil {
		select {
		case c.place <- struct{}{}:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		defer func() { <-c.place }()
	}
	defer close(c.ended)
	defer a.setLarge(c, false)

	// Cancelling ends the work on all shards, and no caller takes it for damage.
	c.ctx, c.end = context.WithCancelCause(context.WithValue(ctx, claimKey{}, c))
	defer c.end(nil)
	err := c.Try(c.ctx, job)
	if err != nil && errors.Is(context.Cause(c.ctx), errAgain) {
		return errAgain
	}
	return err
}

// GoFar says that the job is about to wait for another machine, such as the archive's bucket. The
// job leaves its place to those that need only this machine.
func (c *Claim) GoFar() error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.move(class{c.kind, true, c.large})
}

// move gives the job a place of another class. If none is free, it ends the job, which then waits
// for one. REQUIRES: c.mu.
func (c *Claim) move(to class) error {
	place := c.account.places[to]
	c.far, c.large = to.far, to.large
	if place == c.place {
		return nil
	}
	select {
	case place <- struct{}{}:
		<-c.place
		c.place = place
		return nil
	default:
		c.end(errAgain)
		return errAgain
	}
}

// yield ends a query, which starts again after the repairs.
func (c *Claim) yield() error {
	c.yields.Store(true)
	c.end(errAgain)
	return errAgain
}
