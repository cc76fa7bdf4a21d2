package writeback

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/history/undo"
)

const (
	// Redis takes about laneTime for a group. So one lane for each laneTime of the round trip keeps it
	// no busier than one connection keeps a Redis nearby.
	laneTime  = time.Millisecond
	mostLanes = 32

	// Redis counts the buffers and the open transaction of a lane as used memory, and would evict keys
	// for them. So each lane needs laneBytes below maxmemory.
	laneBytes = 2 << 20
)

// Lanes implements undo.Remote.
func (r *redis) Lanes() int {
	if r.full || r.oneLane {
		return 1
	}
	lanes := min(int64(r.conn.trip/laneTime), mostLanes)
	if r.maxMemory > 0 {
		lanes = min(lanes, (r.maxMemory-r.usedMemory)/laneBytes)
	}
	return int(max(lanes, 1))
}

// WatchEach implements undo.Remote. If Redis or a proxy does not serve a further connection, as at
// maxclients, the rest of the undo uses one.
func (r *redis) WatchEach(groups [][]undo.RemoteKey) error {
	if r.Lanes() == 1 || !r.openLanes(len(groups)) {
		return r.giveUpLanes()
	}
	for i, keys := range groups {
		c := r.lanes[i]
		c.queue("UNWATCH")
		r.queueWatch(c, keys)
		c.queueState()
		c.send()
	}
	var states [][]any
	for _, c := range r.lanes[:len(groups)] {
		replies, err := c.flush()
		if err != nil {
			return r.giveUpLanes()
		}
		states = append(states, replies)
	}

	// A key that has expired before any WATCH must count as expired.
	latest := int64(0)
	for _, replies := range states {
		if err := r.takeState(replies); err != nil {
			return err
		}
		latest = max(latest, r.nowMS)
	}
	r.nowMS = latest
	return nil
}

// openLanes opens connections, all at once, until there are n. It also tries a quarter more, and
// closes them again, so that the lanes don't take the last connections that the application needs.
func (r *redis) openLanes(n int) bool {
	r.closeLanes(max(n, r.Lanes())) // the undo has left less memory for them
	if n <= len(r.lanes) {
		return true
	}
	opened := make([]*conn, n+n/4+1-len(r.lanes))
	var opening sync.WaitGroup
	for i := range opened {
		opening.Go(func() { opened[i] = r.openAnother() })
	}
	opening.Wait()

	all := !slices.Contains(opened, nil)
	r.lanes = append(r.lanes, slices.DeleteFunc(opened, func(c *conn) bool { return c == nil })...)
	r.closeLanes(n)
	return all
}

// closeLanes closes the lanes after the first n.
func (r *redis) closeLanes(n int) {
	for ; len(r.lanes) > n; r.lanes = r.lanes[:len(r.lanes)-1] {
		r.lanes[len(r.lanes)-1].close()
	}
}

// giveUpLanes closes the further connections for good, and returns undo.ErrAlone.
func (r *redis) giveUpLanes() error {
	r.closeLanes(0)
	r.oneLane = true
	return undo.ErrAlone
}

// CommitEach implements undo.Remote.
func (r *redis) CommitEach(groups [][]undo.RemoteWrite) []error {
	results, sent := make([]error, len(groups)), make([]*transaction, len(groups))
	for i, writes := range groups {
		if len(writes) > 0 {
			sent[i], results[i] = r.sendGroup(r.lanes[i], writes)
		}
	}
	for i, tx := range sent {
		if tx == nil {
			continue
		}
		if _, results[i] = tx.results(); isOOM(results[i]) {
			r.full, results[i] = true, undo.ErrAlone
		}
	}
	return results
}

// sendGroup sends the transaction of a group that needs neither the stage nor the script.
func (r *redis) sendGroup(c *conn, writes []undo.RemoteWrite) (*transaction, error) {
	var cost, grow int64
	for i := range writes {
		cost += costOf(writes[i].Effects...)
		grow += growthOf(&writes[i])
	}
	if cost > stepCost || r.full || r.Fits(grow) != nil {
		return nil, undo.ErrAlone
	}
	r.usedMemory += grow + grow/2 // for the next group of the wave

	tx, err := r.transactionOf(c, writes, nil)
	if err = cmp.Or(err, r.beginWriting()); err != nil {
		return nil, err
	}
	tx.enqueue()
	c.send()
	return tx, nil
}
