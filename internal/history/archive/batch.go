package archive

import (
	"bytes"
	"context"
	"io"
	"slices"
	"sync"
)

// The limits of a batch. Their product is its memory.
const (
	parallelUploads = 8
	mostBatched     = 1 << 20 // bytes of an object
)

// batch uploads the objects for one manifest. A small upload takes a round trip whatever the link's
// speed, so several run at once, each from a copy in memory. A nil batch has nothing to wait for.
type batch struct {
	a       *Archiver
	overlap bool            // small uploads run in the background
	ctx     context.Context // the first failure ends it
	fail    context.CancelCauseFunc
	slots   chan struct{}
	running sync.WaitGroup
}

// newBatch returns an empty batch, which the caller must close.
func (a *Archiver) newBatch(ctx context.Context) *batch {
	b := &batch{a: a, overlap: a.mayOverlap(), slots: make(chan struct{}, parallelUploads)}
	b.ctx, b.fail = context.WithCancelCause(ctx)
	return b
}

// mayOverlap reports whether several requests should run at once. A folder has no round trips. A
// bucket that takes two uploads a second refuses one of eight on each try, which ends the batch.
// Whatever has failed the last pass may be such a limit too.
func (a *Archiver) mayOverlap() bool {
	_, isS3 := baseOf(a.top).(*s3Store)
	a.mu.Lock()
	defer a.mu.Unlock()
	return isS3 && a.status.InRow == 0 && !a.isThrottled()
}

// isThrottled reports whether the bucket limits the rate of uploads. Any goroutine may call it.
func (a *Archiver) isThrottled() bool {
	return slices.ContainsFunc([]Store{a.top, a.folder}, func(s Store) bool {
		bucket, isS3 := baseOf(s).(*s3Store)
		return isS3 && bucket.clients.throttle.isOn()
	})
}

// send is Archiver.send, but may return before the object has arrived. It is done with src then.
func (b *batch) send(ctx context.Context, o object, src io.ReaderAt) error {
	if !b.overlap || o.Size > mostBatched {
		return b.a.send(ctx, o, src)
	}
	select {
	case b.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}

	content := make([]byte, o.Size)
	if _, err := io.ReadFull(io.NewSectionReader(src, 0, o.Size), content); err != nil {
		<-b.slots
		return err
	}
	b.running.Go(func() {
		if err := b.a.send(b.ctx, o, bytes.NewReader(content)); err != nil {
			b.fail(err)
		}
		<-b.slots
	})
	return context.Cause(b.ctx)
}

// wait returns nil when all objects so far have arrived.
func (b *batch) wait(ctx context.Context) error {
	if b == nil {
		return nil
	}
	if len(b.slots) == 0 {
		return context.Cause(b.ctx)
	}
	return b.a.keepingUp(ctx, func(ctx context.Context) error {
		defer context.AfterFunc(ctx, func() { b.fail(ctx.Err()) })()
		b.running.Wait()
		return context.Cause(b.ctx)
	})
}

// close ends the uploads that still run.
func (b *batch) close() {
	b.fail(nil)
	b.running.Wait()
}
