package faultfs

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Stall is a disk whose calls don't return.
type Stall struct {
	End func() // lets them return; it may be called twice

	over    chan struct{}
	waiting atomic.Int64
}

// Stall blocks the operations of these kinds, or without any all operations. It replaces the
// injector.
func (f *FS) Stall(kinds ...OpKind) *Stall {
	s := &Stall{over: make(chan struct{})}
	s.End = sync.OnceFunc(func() { close(s.over) })
	f.Inject(func(op Op) error {
		if len(kinds) == 0 || slices.Contains(kinds, op.Kind) {
			s.waiting.Add(1)
			<-s.over
		}
		return nil
	})
	return s
}

// Met reports whether an operation has been blocked.
func (s *Stall) Met() bool { return s.waiting.Load() > 0 }
