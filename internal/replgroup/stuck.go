package replgroup

import "time"

// A node that catches up will soon be in sync, so an administrator waits. A node whose disk hangs
// during a rewind, or that gets no large packets, would catch up for ever. So each node measures
// its own progress.

// headway is what a node knows of its progress as a replica.
type headway struct {
	frames uint64
	copied int64
	moved  time.Duration // awake time at which the node last had made progress, or needed none
}

// reviewHeadway notes whether the node has got nearer to its primary.
func (n *Node) reviewHeadway() {
	own, h := n.opts.Host.Progress(), n.headway
	var primary *report
	if n.record != nil && n.lead == nil {
		primary = n.primaryReport()
	}
	lags := primary != nil && primary.Leads && (!own.Linked || own.Frames != primary.Frames)
	if !lags || own.Frames != h.frames || own.Copied != h.copied {
		n.headway = headway{frames: own.Frames, copied: own.Copied, moved: n.awake()}
	}
}

// stuck reports whether the node lags behind its primary, and has made no progress for long.
func (n *Node) stuck() bool { return n.passed(patienceTime, n.headway.moved) }
