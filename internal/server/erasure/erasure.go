// Package erasure judges PAST.FORGET and history-max-age over all places that have a server's
// history: its directory, its archive and its replicas.
package erasure

import (
	"cmp"
	"math"
	"net"
	"slices"
	"sync/atomic"

	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/replica"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/log"
)

// Pending names the places that may still have history from before the forgotten point, or from
// before history-max-age. archived is nil without an archive.
func Pending(eng *engine.Engine, archived *archive.Status, replicas *replica.Primary) (places []string) {
	s := eng.Eraser().Status()
	if overdue, _ := eng.Eraser().Overdue(); overdue || (s.Before != nil && !s.Done) {
		places = append(places, "directory")
	}
	if archived.Remembers(s.Before) {
		places = append(places, "archive")
	}
	for _, addr := range replicas.Remembering(s.Before) {
		places = append(places, "replica="+addr)
	}
	return places
}

// Versions names the old versions in the archive's bucket, if that keeps any. They stay until the
// bucket's owner removes them, which kevy can't see. So nothing waits for this place.
func Versions(archived *archive.Status) []string {
	if archived != nil && archived.KeepsVersions {
		return []string{"archive-versions"}
	}
	return nil
}

// Nodes knows which nodes of a replica group may have missed an erasure. The zero value is ready
// for use. It is safe for concurrent use.
type Nodes struct {
	confirmed atomic.Pointer[[]log.Cursor] // the last point that all nodes were seen to have forgotten
}

// Absent names the nodes that are down, or have no link to the primary. They erase when they
// return. A primary that has seen all nodes confirm a PAST.FORGET does not name those that stop
// afterwards. group is nil outside a replica group.
func (n *Nodes) Absent(eng *engine.Engine, group *replgroup.Status, replicas *replica.Primary) (places []string) {
	before, confirmed := eng.Eraser().Status().Before, n.confirmed.Load()
	settled := before == nil || (confirmed != nil && slices.Equal(*confirmed, before))
	if group == nil || (settled && eng.Eraser().MaxAge() == 0) {
		return nil
	}

	// A node that has just stopped still counts as reachable and in sync. Only its link is gone.
	awaits := !settled && !eng.IsReplica()
	allForgot := awaits && replicas.MembersForgot(before) &&
		!slices.ContainsFunc(group.Nodes, func(node replgroup.NodeStatus) bool { return !node.InSync })
	linked := map[string]bool{}
	for _, l := range replicas.Replicas() {
		linked[net.JoinHostPort(l.Host, l.Port)] = true
	}
	for i := range group.Nodes {
		node := &group.Nodes[i]
		if !node.Reachable || (awaits && !allForgot && !node.Primary && !linked[node.Addr()]) {
			places = append(places, "node="+node.Addr())
		}
	}
	if allForgot && places == nil {
		n.confirmed.Store(&before)
	}
	return places
}

// CheckMaxAge returns the error of CONFIG SET for a history-max-age that would remove newer history
// too. archived is nil without an archive.
func CheckMaxAge(eng *engine.Engine, archived *archive.Status, cfg *config.Config) error {
	sets := eng.Pruner().Retained()
	places := []retention.Place{
		{Name: "the data directory", Sets: sets, Setting: "history-keep-time", Keep: cfg.HistoryKeepTime},
		{Name: "the log", Sets: sets, Setting: "log-keep-time", Keep: cfg.LogKeepTime},
	}
	if archived != nil && cfg.ArchiveURL != "" {
		places = append(places, retention.Place{
			Name: "the archive", Sets: archived.Retained(eng.Dir().Log(0).Lineage()[0].TimeMS),
			Setting: "archive-keep-time", Keep: cmp.Or(cfg.ArchiveKeepTime, math.MaxInt64),
		})
	}
	if err := eng.Eraser().Age().Check(removal.AgeLimit(cfg.HistoryMaxAge), eng.Now(), places...); err != nil {
		return config.SetFailed("history-max-age", err)
	}
	return nil
}
