package archive

import (
	"math"
	"slices"

	"github.com/kevydb/kevy/log"
)

// sideline marks a history that a restore does not read by default. It is never changed in place.
type sideline struct {
	SinceMS int64 `json:"since_ms"` // unix ms when the history got this mark
	// DismissedMS is the time up to which the history's writes were given up: by a restore, by a
	// promotion, or by kevy archive use. A later write makes the archive ambiguous.
	DismissedMS int64 `json:"dismissed_ms,omitempty"`
	// Candidate: the history has never been current, and may still take over by itself.
	Candidate bool `json:"candidate,omitempty"`
	// Succeeded: the history was current until a successor took over.
	Succeeded bool `json:"succeeded,omitempty"`
}

// current returns the history that is read by default, or nil if there is none.
func (m *manifest) current() *history { return m.at(m.Current) }

// currentFor returns the history that a restore reads in place of h, which may be h itself. That is
// the current one, except in a cluster's folder, where each group id has its own.
func (m *manifest) currentFor(h *history) *history {
	if now := m.current(); now != nil && (now.empty() || !namesakes(now, h)) {
		return now
	}
	for i := range slices.Backward(m.Histories) {
		if other := &m.Histories[i]; other.HashSeed == h.HashSeed && other.Sideline == nil {
			return other
		}
	}
	return h
}

func (m *manifest) isCurrent(h *history) bool { return m.currentFor(h).ID == h.ID }

// namesakes reports whether two histories are of groups of one cluster that have had the same name.
func namesakes(a, b *history) bool {
	x, y := a.activity(), b.activity()
	oneCluster := x.Cluster == y.Cluster || x.Cluster == "" || y.Cluster == ""
	return a.HashSeed != b.HashSeed && x.InCluster && y.InCluster && oneCluster
}

// dismissedMS returns sideline.DismissedMS, also for a manifest that an older kevy has written.
func (m *manifest) dismissedMS(h *history) int64 {
	if h.Sideline != nil {
		return h.Sideline.DismissedMS
	}
	return m.currentFor(h).BeganMS
}

// isRival reports whether h has data that a restore would lack, and that nobody has given up.
func (m *manifest) isRival(h *history) bool {
	if m.isCurrent(h) {
		return false
	}
	// A store that kevy import has made has keys without any write.
	did, dismissed := h.activity(), m.dismissedMS(h)
	return did.WriteMS > dismissed || (dismissed == 0 && did.Keys > 0)
}

// rivals returns the ids of the histories that make the archive ambiguous.
func (m *manifest) rivals() (ids []int) {
	for i := range m.Histories {
		if h := &m.Histories[i]; m.isRival(h) {
			ids = append(ids, h.ID)
		}
	}
	return ids
}

// place returns m with the history that this archiver writes, and decides whether that history is
// the current one.
func (a *Archiver) place(m *manifest, own *history) *manifest {
	next := m.with(own)
	h := next.at(own.ID)
	current := next.at(m.currentFor(h).ID)
	if current == h {
		h.Sideline = nil
		if next.current() == nil {
			next.Current = h.ID
		}
		return next
	}

	if m.at(h.ID) == nil {
		h.Sideline = a.firstSideline(m, h, current)
	}
	if a.takesOver(h, current) {
		a.succeed(next, h, current)
	}
	return next
}

// firstSideline returns the mark of a new history.
func (a *Archiver) firstSideline(m *manifest, h, current *history) *sideline {
	// A dismissed server gets no second chance by beginning another history after damage.
	own := h.line().beyond(current.line())
	for _, old := range slices.Backward(m.Histories) {
		if old.Sideline != nil && old.to(h) != stranger && slices.ContainsFunc(own, old.line().has) {
			return &sideline{SinceMS: a.src.Now(), DismissedMS: old.Sideline.DismissedMS, Candidate: old.Sideline.Candidate}
		}
	}

	// The writes before a fork are common to both histories, or were lost in a failover.
	mark := &sideline{SinceMS: a.src.Now(), Candidate: true}
	if h.to(current) != stranger {
		if mark.DismissedMS = h.line().forkMS(current.line()); mark.DismissedMS == math.MaxInt64 {
			mark.DismissedMS = a.startedMS // a copy from a clean stop continues its generation
		}
	}
	return mark
}

// takesOver reports whether h, which this archiver writes, replaces the current history. In doubt
// it does not, and the status asks a person to choose.
func (a *Archiver) takesOver(h, current *history) bool {
	if current.empty() {
		return !h.empty()
	}

	// A server that starts with an empty disk must not hide what is to be restored.
	if h.Sideline == nil || !h.Sideline.Candidate || !h.startable() || h.to(current) == stranger {
		return false
	}

	// A lost region that boots again must not replace its promoted standby.
	own, theirs := h.line(), current.line()
	if _, overtaken := theirs.chosenOver(own); overtaken {
		return false
	}
	if _, chosen := own.chosenOver(theirs); chosen || current.mixed() || a.extends(current) {
		return true
	}

	// A forced failover of a replica group loses the end of the newest generation.
	if a.src.Leads != nil && own.names(current.Shards[0].End.Generation) {
		return true
	}

	// An older copy of the directory was put back. Only its clients show that it is in service.
	return h.activity().WriteMS > current.activity().WriteMS
}

// extends reports whether the directory has come past the end of h. It has a history of its own all
// the same if h is damaged, or if the frames after h have left the disk.
func (a *Archiver) extends(h *history) bool {
	if !lineOf(a.dir).passes(h.ends()) {
		return false
	}
	for i := range h.Shards {
		p, l := &h.Shards[i], a.dir.Log(i)
		parts := p.Segments[len(p.Segments)-1].Parts
		if theirs := parts[len(parts)-1].Sum; theirs != 0 {
			if own, err := l.SumBefore(p.End); err == nil && own != theirs {
				return false
			}
		}
	}
	return true
}

// succeed makes h current in place of old. Both are elements of m.Histories.
func (a *Archiver) succeed(m *manifest, h, old *history) {
	nowMS := a.src.Now()
	mark := &sideline{SinceMS: nowMS, DismissedMS: max(nowMS, old.activity().WriteMS), Succeeded: true}
	switch by, _ := h.line().chosenOver(old.line()); by.Cause {
	case log.CauseRestore:
		if untilMS, automatic := a.restoredUntil(by.Generation); automatic {
			mark.DismissedMS = untilMS
		} else { // a person has chosen among all histories
			m.dismissOthers(h, nowMS)
		}
	case log.CausePromotion: // clients that stayed with the old primary make a split brain
		mark.DismissedMS = by.TimeMS
	}
	old.Sideline, h.Sideline = mark, nil
	if m.Current == old.ID {
		m.Current = h.ID
	}
}

// dismissOthers gives up what the competitors of h have by now.
func (m *manifest) dismissOthers(h *history, nowMS int64) {
	m.markReplaced(h)
	for i := range m.Histories {
		other := &m.Histories[i]
		if other.ID == h.ID || namesakes(other, h) {
			continue
		}
		mark := sideline{SinceMS: nowMS}
		if other.Sideline != nil {
			mark = *other.Sideline
		}
		mark.DismissedMS, mark.Candidate = max(nowMS, other.activity().WriteMS), false
		other.Sideline = &mark
	}
}

// markReplaced marks the replaced histories of an older kevy as succeeded, except h. An older kevy
// writes no marks, and drops those that it finds. Such a history was replaced when the next one
// began.
func (m *manifest) markReplaced(h *history) {
	for i := range m.Histories {
		old := &m.Histories[i]
		if old.ID == h.ID || old.Sideline != nil || m.isCurrent(old) || m.isRival(old) {
			continue
		}
		replacedMS := m.currentFor(old).BeganMS
		for j := range m.Histories {
			if next := &m.Histories[j]; next.BeganMS > old.BeganMS && old.to(next) != stranger {
				replacedMS = min(replacedMS, next.BeganMS)
			}
		}
		old.Sideline = &sideline{SinceMS: max(old.CutMS, replacedMS), DismissedMS: m.dismissedMS(old), Succeeded: true}
	}
}

// endMS returns the newest time at which h may have been the state of a store in service. For a
// quiet store that is later than its last frame.
func (m *manifest) endMS(h *history, nowMS int64) int64 {
	switch {
	case m.isCurrent(h):
		return nowMS
	case h.Sideline != nil:
		return max(h.CutMS, h.Sideline.SinceMS)
	}
	return max(h.CutMS, m.currentFor(h).BeganMS)
}
