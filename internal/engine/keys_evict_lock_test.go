package engine_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/vfs"
)

// TestSettingsChangeDuringEviction is a CONFIG SET maxmemory on a full server.
func TestSettingsChangeDuringEviction(t *testing.T) {
	s := gate.Open(t, vfs.NewMem(), 1, &gate.Clock{MS: 1000})
	policy := engine.Eviction{By: engine.EvictRandom}
	s.E.SetEviction(policy)
	s.E.MeasureMemory(true)
	s.Do("SET k v")

	var ended atomic.Int32
	over := sync.OnceValue(func() bool {
		go func() {
			s.E.SetEviction(policy)
			ended.Add(1)
		}()
		time.Sleep(50 * time.Millisecond) // lets SetEviction take its first lock
		return true
	})
	go func() {
		s.E.Evict(new(engine.Ticket), over)
		ended.Add(1)
	}()
	wait.For(t, "the eviction and the change end", func() bool { return ended.Load() == 2 })
	if err := s.E.Close(true); err != nil {
		t.Error(err)
	}
}
