package engine

import (
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/base/trait"
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/internal/spare"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/state"
)

// MemoryError ends a load whose keys don't fit the memory. The store is as it was before.
type MemoryError struct {
	Limit int64 // in bytes
}

func (e *MemoryError) Error() string {
	return fmt.Sprintf("the keys do not fit the memory limit of %d MB", e.Limit>>20)
}

// loadMemory tells a gauge how one goroutine of a load grows. The zero value allows everything.
type loadMemory struct {
	gauge  *spare.Gauge
	unseen int64 // bytes that the gauge has not heard of
}

// admit is called before an effect is folded into ks, and may return a *MemoryError.
func (m *loadMemory) admit(ks *keyspaces.Shard, e *effect.Effect) error {
	if m.gauge == nil {
		return nil
	}
	m.unseen += keyspaces.LoadBytes(e)

	// The few bytes of "SETBIT k 1600000000 1" make a value of 200 MB.
	if is := e.Op.Traits(); is.Type == trait.String && !is.WholeKey() && e.Validate() == nil {
		var need state.Need
		need.Add(ks.In(int(e.DB)), e)
		m.unseen += int64(need.Bytes)
	}
	const batch = 64 << 10
	if m.unseen < batch {
		return nil
	}
	return m.expect(0)
}

// compact empties the sparse pages of ks while memory is low. A log in which a cache replaces its
// values by larger ones would otherwise take the memory of both, which the server never needed.
func (m *loadMemory) compact(ks *keyspaces.Shard) error {
	if !m.gauge.Low() {
		return nil
	}
	for _, db := range ks.All() {
		if s := db.Memory(); s.Spans-s.Allocated < s.Allocated/8+1<<20 {
			continue
		}
		if err := m.endBulk(ks); err != nil { // a bulk load can't move its keys
			return err
		}
		for more := true; more; {
			_, more = db.Reclaim(reclaimBlocks, 0)
		}
	}
	return nil
}

// endBulk ends the bulk load of ks, unless there is no memory to sort its keys.
func (m *loadMemory) endBulk(ks *keyspaces.Shard) error {
	const sortBytes = 24 // of each key
	if !ks.InBulk() {
		return nil
	}
	if err := m.expect(int64(ks.Len()) * sortBytes); err != nil {
		return err
	}
	ks.EndBulk()
	return nil
}

// expect returns a *MemoryError unless so many more bytes fit.
func (m *loadMemory) expect(bytes int64) error {
	bytes, m.unseen = bytes+m.unseen, 0
	if short, ok := errors.AsType[*spare.ShortError](m.gauge.Expect(bytes)); ok {
		return &MemoryError{short.Limit}
	}
	return nil
}
