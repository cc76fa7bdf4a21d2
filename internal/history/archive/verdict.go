package archive

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/log"
)

// State says whether a restore of the archive would give this store's keys. INFO shows it as
// archive_status.
type State string

// The states of an archive.
const (
	StateOK        State = "ok"
	StatePending   State = "pending"   // the archive has no state of this store yet
	StateAmbiguous State = "ambiguous" // a person must choose a history
	StateFailing   State = "err"       // passes fail, or the archive is damaged
)

// verdict is a State with its cause, which is nil for StateOK.
type verdict struct {
	state State
	cause error
}

var unchecked = verdict{StatePending, errors.New("the archive has not been checked yet")}

// unsent is for the first interval of a new store, when a restore would succeed with no key at all.
var unsent = verdict{StatePending, errors.New("the archive has no change of this store yet")}

// hasFrames reports whether a directory has ever had a frame.
func hasFrames(dir *log.Dir) bool { return !(&history{Shards: lineOf(dir).shards}).empty() }

// judge returns what a restore would do with a.man. h is the history of this store, or nil.
func (a *Archiver) judge(h *history) verdict {
	const advice = "kevy archive list URL shows the histories, and kevy archive use URL N chooses one"
	m, current := a.man, a.man.current()
	nothingArchived := current == nil || current.empty()
	nothingToArchive := isNew(a.dir) || (h != nil && h.empty())

	switch {
	case h != nil && !h.startable():
		return verdict{StatePending, errors.New("the archive has no snapshot of this store yet")}
	case m.rivals() != nil:
		ids := strings.ReplaceAll(strings.Trim(fmt.Sprint(m.rivals()), "[]"), " ", " and ")
		return verdict{StateAmbiguous, fmt.Errorf("a restore would refuse, because the current history lacks the data of "+
			"history %s: %s", ids, advice)}
	case (h != nil || (current != nil && nothingArchived)) && errors.Is(a.read.err, errUnread):
		return verdict{StatePending, errUnread}
	case a.read.err != nil && !errors.Is(a.read.err, errUnread):
		return verdict{StateFailing, a.read.err}
	case current != nil && nothingArchived && nothingToArchive && a.checked.restores(current):
		return verdict{state: StateOK}
	case h == nil && nothingArchived:
		return verdict{StatePending, errors.New("the archive has nothing of this store yet")}
	case h == nil && a.folder != nil: // the folder may have an earlier group of this name
		return verdict{StatePending, errors.New("the archive has nothing of this group yet")}
	case h == nil || !m.isCurrent(h):
		return verdict{StateAmbiguous, fmt.Errorf("a restore would give history %d, which is not that of this server: %s",
			m.Current, advice)}
	case !a.checked.restores(h):
		return verdict{StateFailing, fmt.Errorf("a restore would fail: the object %s is missing or cut", a.lostObjects(h)[0])}
	case h.needsDamagedSegment():
		return verdict{StateFailing, errors.New("a restore would fail: a log segment was damaged on the server's disk " +
			"before it was sent. BGSAVE leads past it")}
	}

	if err := a.firstClosed(h.newest().objects()); err != nil {
		return verdict{StateFailing, fmt.Errorf("a restore would fail: %w", err)}
	}
	if a.own != nil && len(a.untried(h.newest())) > 0 {
		return verdict{StatePending, errUnread}
	}
	return verdict{state: StateOK}
}

// newest returns the part of a history that its newest state needs.
func (h *history) newest() *history {
	if n := len(h.Sets); n > 0 {
		return h.from(&h.Sets[n-1])
	}
	return h
}

// needsDamagedSegment reports whether a damaged segment lies after the newest snapshot set.
func (h *history) needsDamagedSegment() bool {
	return slices.ContainsFunc(h.newest().Shards, func(p shardPart) bool {
		return slices.ContainsFunc(p.Segments, func(g segment) bool { return g.Damaged })
	})
}
