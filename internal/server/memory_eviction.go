package server

import (
	"math"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server/memory"
)

// newMeter returns the meter for maxmemory, without a limit yet.
func (srv *Server) newMeter() *memory.Meter {
	return memory.NewMeter(memory.Options{
		Engine: srv.eng, Clients: &srv.clientMemory, Logger: srv.log, ProcessLimit: config.MemoryLimit(),
		KeysOnly:   srv.opt.Guest != nil,
		Scripts:    srv.scripts.rt.CacheBytes,
		Paused:     func() bool { return srv.gate.Load()&(gatePause|gateOutage) != 0 },
		ScriptRuns: func() bool { return srv.gate.Load()&gateScript != 0 },
	})
}

// setMaxMemory puts maxmemory into force. REQUIRES: no shard lock is held.
func (srv *Server) setMaxMemory(n int64) {
	srv.memory.SetLimit(n)
	srv.setGate(gateMemory, n > 0)
}

// eviction returns the eviction settings of a configuration.
func eviction(cfg *config.Config) engine.Eviction {
	scope, by, _ := strings.Cut(cfg.MaxMemoryPolicy, "-")
	return engine.Eviction{
		Volatile: scope == "volatile",
		By: map[string]engine.EvictBy{
			"lru": engine.EvictIdle, "lfu": engine.EvictFrequency, "random": engine.EvictRandom, "ttl": engine.EvictDeadline,
		}[by],
		Samples:   int(cfg.MaxMemorySamples),
		Slice:     evictionSlice(int(cfg.EvictionTenacity)),
		LogFactor: int(cfg.LFULogFactor), DecayTime: int(cfg.LFUDecayTime),
	}
}

// evictionSlice returns how long one eviction may take. That is half a millisecond at the default
// tenacity of 10, and doubles with every six points. At 100 there is no limit.
func evictionSlice(tenacity int) time.Duration {
	if tenacity == 100 {
		return 0
	}
	return time.Duration(math.Exp2(float64(tenacity-10)/6) * float64(time.Millisecond/2))
}
