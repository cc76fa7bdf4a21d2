package redisstream

import (
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	relaytest "github.com/kevydb/kevy/test/relay"
)

func TestFaults(t *testing.T) { relaytest.Faults(t, system) }

func TestKill(t *testing.T) { relaytest.Kill(t, system, relaytest.Mode{Emit: sink.Changes}) }

func BenchmarkLatency(b *testing.B) { relaytest.Latency(b, system, sink.Changes) }
