package metrics

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/server/stats"
)

// perShard returns a gauge with a series for each shard.
func perShard[N number](name, help string, value func(*engine.ShardStats) N) metric {
	return gauges(name, help, []string{"shard"}, func(x *Sample, emit emitter) {
		for i := range x.Engine.Shards {
			emit(float64(value(&x.Engine.Shards[i])), strconv.Itoa(i))
		}
	})
}

// logOffsets emits the watermarks of each shard's log.
func logOffsets(x *Sample, emit emitter) {
	for i := range x.Engine.Shards {
		sh, shard := &x.Engine.Shards[i], strconv.Itoa(i)
		emit(float64(sh.Base), shard, "base")
		emit(float64(sh.Written), shard, "written")
		emit(float64(sh.Durable), shard, "durable")
		emit(float64(sh.Visible), shard, "visible")
		emit(float64(sh.Cursor.Offset), shard, "tail")
	}
}

// perCommand returns a counter with a series for each command that clients have sent.
func perCommand[N number](name, help string, value func(*stats.Command) N) metric {
	return metric{name, help, prometheus.CounterValue, []string{"command"}, func(x *Sample, emit emitter) {
		for _, row := range command.All() {
			if c := x.Counters.Command(row.ID); c.Calls > 0 || c.Rejected > 0 {
				emit(float64(value(&c)), row.Name)
			}
		}
	}}
}

// perReplica returns a gauge with a series for each connected replica.
func perReplica[N number](name, help string, value func(*Replica) N) metric {
	return gauges(name, help, []string{"replica"}, func(x *Sample, emit emitter) {
		for i := range x.Replicas {
			emit(float64(value(&x.Replicas[i])), x.Replicas[i].Addr)
		}
	})
}

// maxConsumers limits the series of consumers, because clients choose their names freely.
const maxConsumers = 100

// namedConsumer stands for all connections with one name. The name survives a reconnect, which a
// connection's id or address would not.
type namedConsumer struct {
	name   string
	behind uint64        // frames
	idle   time.Duration // the longest
}

// perConsumer returns a gauge with a series for each name of a consumer.
func perConsumer[N number](name, help string, value func(*namedConsumer) N) metric {
	return gauges(name, help, []string{"consumer"}, func(x *Sample, emit emitter) {
		for _, c := range byName(x.Consumers) {
			emit(float64(value(c)), c.name)
		}
	})
}

// byName merges the connections that have the same name. It returns up to maxConsumers names, those
// that are furthest behind.
func byName(connections []Consumer) []*namedConsumer {
	type place struct {
		name  string
		shard int
	}
	merged, worst := make(map[string]*namedConsumer), make(map[place]uint64)
	for _, c := range connections {
		n := merged[c.Name]
		if n == nil {
			n = &namedConsumer{name: c.Name}
			merged[c.Name] = n
		}
		n.idle = max(n.idle, c.Idle)

		// One program may read each shard on a connection of its own, and several programs may
		// share a name. The sum of each shard's greatest lag is right for both.
		for shard, behind := range c.Behind {
			if at := (place{c.Name, shard}); behind > worst[at] {
				n.behind += behind - worst[at]
				worst[at] = behind
			}
		}
	}

	list := slices.SortedFunc(maps.Values(merged), func(a, b *namedConsumer) int {
		return cmp.Or(cmp.Compare(b.behind, a.behind), cmp.Compare(a.name, b.name))
	})
	return list[:min(len(list), maxConsumers)]
}
