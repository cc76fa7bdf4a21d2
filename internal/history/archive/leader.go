package archive

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kevydb/kevy/log"
)

const (
	// silence is how long the current history must be unchanged before another one may replace it.
	silence = 10 * time.Minute
	// patience is how many passes a replica waits while nobody updates the archive, before it does
	// so itself.
	patience = 3
	// leadPoll is how often a node of a replica group looks whether it has become the primary.
	leadPoll = 100 * time.Millisecond
)

// current returns the history that is read by default, or nil if there is none.
func (m *manifest) current() *history { return m.at(m.Current) }

// promoted returns the newest generation that began with the promotion of a replica, or 0 if there
// is none.
func (h *history) promoted() (newest uint64) {
	for i := range h.Shards {
		for _, l := range h.Shards[i].Lineage {
			if l.Cause == log.CausePromotion {
				newest = max(newest, l.Generation)
			}
		}
	}
	return newest
}

// related reports whether two histories have a common generation, or one was restored from the
// other.
func related(a, b *history) bool { return a.stemsFrom(b) || b.stemsFrom(a) }

// stemsFrom reports whether the lineage of h names a generation of other. Directories that are
// created in the same millisecond can draw the same generation, but their hash seeds differ. Only a
// restore leads from one seed to another.
func (h *history) stemsFrom(other *history) bool {
	known := make(map[uint64]bool)
	for i := range other.Shards {
		for _, l := range other.Shards[i].Lineage {
			known[l.Generation], known[l.Parent] = true, true
		}
	}
	delete(known, 0)

	common := func(l log.Lineage) bool {
		if h.HashSeed != other.HashSeed {
			return l.Cause == log.CauseRestore && known[l.Parent]
		}
		return known[l.Generation] || known[l.Parent]
	}
	return slices.ContainsFunc(h.Shards, func(p shardPart) bool { return slices.ContainsFunc(p.Lineage, common) })
}

// startable reports whether a state can be restored from this history: it has a snapshot set, or
// the log from the very first frame on.
func (h *history) startable() bool {
	return len(h.Sets) > 0 || !slices.ContainsFunc(h.Shards, func(p shardPart) bool {
		first := p.Segments[0].Start
		return first.Offset > 0 ||
			slices.ContainsFunc(p.Lineage, func(l log.Lineage) bool { return l.Generation == first.Generation && l.Parent != 0 })
	})
}

// leads reports whether h, which this archiver writes, should be the current history of m.
//
// There are three rules. A history that was overtaken by another server's promotion does not lead:
// an old primary that returns must not replace the new one. The history of an unrelated directory
// does not lead: a server that starts with an empty disk must not hide what is to be restored. If
// two servers continue to write, the older history leads.
func (a *Archiver) leads(m *manifest, h *history) bool {
	now := m.current()
	switch {
	case now == nil || now.ID == h.ID || now.empty():
		return true
	case !h.startable() || !related(now, h):
		return false
	case a.fresh && a.src.Leads != nil:
		return true // the replica group has decided which history counts, whatever the clocks say
	case now.mixed() || a.src.Now()-now.CutMS > silence.Milliseconds():
		return true // the current history is unusable, or its writer is gone
	}

	// Both are related and in use. The later promotion wins. Without one, a history that was just
	// begun gets the lead once: its directory has probably replaced the other one. If the other
	// server still writes, it takes the lead back with its older history.
	if p, q := h.promoted(), now.promoted(); p != q {
		return p > q
	}
	return a.fresh || h.BeganMS < now.BeganMS
}

// keepCurrent keeps this archiver's history the current one while there are no new frames. Another
// server may have replaced it or be about to. The archive has all frames up to the time now.
func (a *Archiver) keepCurrent(ctx context.Context, now int64) error {
	if a.folder != nil {
		return a.publishIdle(ctx, now)
	}
	m := a.man

	// Publishing only advances CutMS. That is needed if a newer rival could take this history for
	// abandoned, or if this history can get the lead back.
	rival := slices.ContainsFunc(m.Histories, func(h history) bool { return h.ID != a.own.ID && h.CutMS > a.own.CutMS })
	if m.Current == a.own.ID && !rival || m.Current != a.own.ID && !a.leads(m, a.own) {
		return nil
	}
	h := a.own.clone()
	h.CutMS = a.src.Now()
	return a.publish(ctx, h, nil)
}

// standsBy reports whether this server leaves the archive to another one. A replica leaves it to
// its primary. There are two exceptions: the replica was the last writer itself, or nobody has
// updated the archive for some passes although there are new frames. now is the history that the
// directory follows.
func (a *Archiver) standsBy(now *history, changed bool) bool {
	if a.src.Leads != nil {
		return a.nodeStandsBy(now, changed)
	}
	if a.src.IsReplica == nil || !a.src.IsReplica() {
		a.idle = 0
		return false
	}
	if now != nil && a.o.Writer != "" && now.Writer == a.o.Writer {
		return false
	}
	if changed || now != nil && a.covers(now) {
		a.idle = 0
		return true
	}
	a.idle++
	return a.idle <= patience
}

// nodeStandsBy is standsBy in a replica group, where only the primary writes.
func (a *Archiver) nodeStandsBy(now *history, changed bool) bool {
	leads := a.src.Leads()
	if a.idle++; leads || changed || now != nil && a.covers(now) {
		a.idle = 0
	}
	if a.idle == patience+1 {
		a.o.Logger.Warn("the primary does not update this archive, so this node keeps its log. Do all nodes of the "+
			"replica group have the same archive-url?", "archive", a.o.Store.String())
	}
	return !leads
}

// watchLead begins a pass whenever a node of a replica group becomes the primary, until ctx ends.
func (a *Archiver) watchLead(ctx context.Context) {
	for led := false; ctx.Err() == nil; time.Sleep(leadPoll) {
		leads := a.src.Leads()
		if leads && !led {
			a.hurry()
		}
		led = leads
	}
}

// followed returns the history that the directory's log continues, or that continues this log. Of
// several histories it is the one that ends last. It is nil if there is none: the cursors of other
// histories can't be compared with those of the directory.
func (a *Archiver) followed() (found *history) {
	for i := range a.man.Histories {
		if h := &a.man.Histories[i]; a.continues(h) && (found == nil || endsAfter(h, found)) {
			found = h
		}
	}
	return found
}

// continues reports whether, in each shard, the end of the directory's log is in h, or the end of h
// is in the directory's log.
func (a *Archiver) continues(h *history) bool {
	if h.HashSeed != a.dir.HashSeed() || len(h.Shards) != a.dir.Shards() {
		return false
	}
	for i := range h.Shards {
		// The tail is read before the lineage, which then contains its generation.
		p, tail := &h.Shards[i], a.dir.Log(i).Tail()
		if !within(a.dir.Lineage(i), tail, p.End) && !within(p.Lineage, p.End, tail) {
			return false
		}
	}
	return true
}

// covers reports whether the history has all frames of the directory.
func (a *Archiver) covers(h *history) bool {
	if len(h.Shards) != a.dir.Shards() {
		return false
	}
	for i := range h.Shards {
		if h.Shards[i].End.Less(a.dir.Log(i).Tail()) {
			return false
		}
	}
	return true
}

// pinStandby sets the retention pin of a replica that stands by. The log keeps what the history h,
// which the replica follows, does not have. If the archive has only unrelated histories, and others
// write them, nothing is kept: the archive may never take it. A node of a replica group keeps its
// log all the same, because it may be waiting for its first copy.
func (a *Archiver) pinStandby(h *history, changed bool) error {
	switch {
	case h != nil || len(a.man.Histories) == 0 || a.src.Leads != nil:
		return a.setPin(h)
	case changed:
		return a.dir.ClearPin(Pin)
	}
	return nil
}

// setPin sets the retention pin: the log keeps everything that the history h does not have in its
// final form. If h is nil, the log keeps everything.
func (a *Archiver) setPin(h *history) error {
	from := make([]log.Cursor, a.dir.Shards())
	for i := range from {
		if h != nil && len(h.Shards) == len(from) {
			from[i] = a.needed(i, &h.Shards[i])
		}
	}
	return a.dir.SetPin(Pin, from)
}

// needed returns the start of the oldest segment that must still be sent, or sent again in
// compressed form. If the archive is ahead of the directory, needed returns the zero cursor, which
// keeps everything.
func (a *Archiver) needed(shard int, p *shardPart) log.Cursor {
	l := a.dir.Log(shard)
	if l.Tail().Less(p.End) {
		return log.Cursor{}
	}
	last := p.Segments[len(p.Segments)-1].Start
	for _, info := range l.SegmentList() {
		if a.releases(shard, p, &info) {
			continue
		}
		end := log.Cursor{Generation: info.Start.Generation, Offset: info.End}
		if !info.Ended || last.Less(end) || info.Start == last || a.toCompress(shard, p, info.Start) {
			return info.Start
		}
	}
	return log.Cursor{}
}

// logNewHistory logs that the archive gets a new history. The reason may be a disk that is not
// mounted, or a wrong archive URL.
func (a *Archiver) logNewHistory(h, from *history) {
	place := a.o.Store.String()

	// A retention pin beyond the start shows that an archive has taken frames of this directory
	// before.
	oldest := make([]log.Cursor, a.dir.Shards())
	held := false
	for i := range oldest {
		oldest[i] = a.dir.Log(i).Oldest()
		if floors := a.dir.Pins()[Pin]; floors != nil {
			held = held || floors[i] != log.Cursor{}
		}
	}

	switch {
	case from != nil && endsAfter(h, &history{Shards: make([]shardPart, len(h.Shards))}): // h shares frames
		a.o.Logger.Warn("this directory does not continue what is in the archive: it was replaced by a copy, or another "+
			"server has written since. The archive keeps both histories", "archive", place, "history", h.ID,
			"in_common_with", from.ID, "up_to", fmt.Sprint(h.ends()))
	case len(a.man.Histories) > 0:
		a.o.Logger.Warn("the archive has the history of another directory; it keeps that, and this one next to it",
			"archive", place, "history", h.ID)
	case held:
		a.o.Logger.Warn("a new archive begins, although this directory was archived before. It lacks what the log no "+
			"longer has. Was the old one here, on a disk that is not mounted?", "archive", place, "from", fmt.Sprint(oldest))
	default:
		a.o.Logger.Info("a new archive begins", "archive", place, "from", fmt.Sprint(oldest))
	}
}

// warnUnguarded warns once if two writers can overwrite each other's manifest in this store.
func (a *Archiver) warnUnguarded(ctx context.Context) {
	if a.guarded {
		return
	}
	ok, err := a.o.Store.Guarded(ctx)
	if a.guarded = err == nil; a.guarded && !ok {
		a.o.Logger.Warn("this store can't keep two servers from overwriting each other's archive (no locks, or no support "+
			"for If-Match and If-None-Match): let only one server archive there",
			"archive", a.o.Store.String())
	}
}
