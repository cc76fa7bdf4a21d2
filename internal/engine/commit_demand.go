package engine

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/log"
)

// A write reserves its disk space with the locks of its shards held, which readers need. So while
// the disk is slow, writers first wait for that space without locks. That also bounds the frames
// that wait in memory, and a disk that fills meanwhile refuses a write before it has run.

// demandMargin is for frames that are longer than their request, such as those with old values.
const demandMargin = 64 << 10

// Demand estimates the disk space of a write from its request. The zero value demands nothing.
type Demand struct {
	shards log.ShardSet
	bytes  int
}

// AddDemand adds a command to d.
func (e *Engine) AddDemand(d *Demand, cmd *command.Command, args [][]byte) {
	for _, a := range args {
		d.bytes += len(a) + log.Overhead
	}
	if cmd.Scope != command.ScopeKeys {
		d.shards = e.all()
		return
	}
	var room [8]int
	for _, i := range command.KeyPositions(cmd, args, room[:0]) {
		d.shards.Add(e.shardOf(args[i]))
	}
}

// Meets reports whether the logs can take or refuse the write without waiting for disk space.
func (e *Engine) Meets(d Demand) bool {
	for i := range d.shards.Each() {
		if !e.shards[i].log().Ready(d.bytes + demandMargin) {
			return false
		}
	}
	return true
}

// Provide waits for the disk until it has reserved or refused the space. Other writes may take that
// first. REQUIRES: the caller holds no locks.
func (e *Engine) Provide(d Demand) {
	for i := range d.shards.Each() {
		_ = e.shards[i].log().Reserve(d.bytes + demandMargin) // the write meets the same error
	}
}

// AwaitDisk is Provide for a caller that can wait. It returns at once unless the disk is slow.
func (e *Engine) AwaitDisk(cmd *command.Command, args [][]byte) {
	if !e.DiskIsSlow() {
		return
	}
	var d Demand
	for e.AddDemand(&d, cmd, args); !e.Meets(d); {
		e.Provide(d)
	}
}
