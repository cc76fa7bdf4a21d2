package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/server/erasure"
	"github.com/kevydb/kevy/resp"
)

const (
	// forgetWait is how long PAST.FORGET waits for the archive and the replicas before it replies.
	forgetWait = 5 * time.Second
	forgetPoll = 20 * time.Millisecond

	msgForgetOnReplica = "READONLY PAST.FORGET runs on the primary, and its replicas follow"
)

// pastForgetCommand is PAST.FORGET BEFORE point [DRYRUN].
func pastForgetCommand(s *session, args [][]byte) {
	srv, client := s.srv, s.pastClient()
	before, dry, wrongArgs := client.Forget(args)
	if wrongArgs == nil && srv.eng.IsReplica() {
		s.w.Error(msgForgetOnReplica)
		return
	}
	if wrongArgs == nil && !dry && !s.mayEraseAllDatabases() {
		return
	}

	forget := func(ctx context.Context, w *resp.Writer) error {
		loss, err := srv.archiveLoss(ctx, client.Past, before)
		if err != nil {
			return err
		}
		horizon, err := client.Past.Forget(ctx, before, dry)
		if errors.Is(err, engine.ErrReplica) {
			w.Error(msgForgetOnReplica)
			return nil
		}
		if err != nil {
			return err
		}
		var pending []string
		if !dry {
			srv.awaitForgotten(ctx)
			srv.downloads.Drop()
			pending = slices.Concat(srv.forgetPending(), erasure.Versions(srv.archived()), srv.otherGroups())
			if err := srv.role.Replicas().ConfirmForget(ctx); err != nil {
				return err
			}
		}
		past.ReplyForgotten(w, horizon, loss, pending, srv.unerasedFiles())
		return nil
	}
	s.askPast(args, func(*past.Client, [][]byte) (past.Question, error) { return forget, wrongArgs })
}

// mayEraseAllDatabases reports whether the session may remove the history of all databases. If not,
// it replies the error. A database that is empty now may have a past.
func (s *session) mayEraseAllDatabases() bool {
	return s.account.Load().User().HasByName(s.cmd) ||
		s.mayUseDB(history.AllDatabases, "removing history needs SELECT, or the rule +"+s.cmd.Name)
}

// archiveLoss says what the archive loses by a PAST.FORGET. It returns "" without an archive.
func (srv *Server) archiveLoss(ctx context.Context, p *past.Past, before history.Point) (string, error) {
	status := srv.archived()
	if status == nil {
		return "", nil
	}
	point, _ := p.Resolve(ctx, before) // Forget reports the error
	return status.DescribeForget(ctx, point.Cursors), status.CheckForget(point.Cursors, srv.eng.Eraser().Status().Before)
}

// awaitForgotten waits at most forgetWait for the places that are erasing.
func (srv *Server) awaitForgotten(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, forgetWait)
	defer cancel()
	for len(srv.unerased()) > 0 {
		if retry.Sleep(ctx, forgetPoll) != nil {
			return
		}
	}
}

// otherGroups names the other groups of a cluster, and the previous groups of this one's slots.
// Each may have earlier states of the keys, and forgets only by a PAST.FORGET of its own.
func (srv *Server) otherGroups() (places []string) {
	marker, source := srv.eng.Marker(), srv.topology()
	if marker == nil || source == nil || source.Map() == nil {
		return nil
	}
	for _, g := range source.Map().Topology.Groups {
		places = append(places, "group="+g.Name)
	}
	for _, a := range marker.Arrivals {
		places = append(places, "group="+cmp.Or(a.From, marker.Group))
	}
	slices.Sort(places)
	return slices.DeleteFunc(slices.Compact(places), func(p string) bool { return p == "group="+marker.Group })
}

// unerased is erasure.Pending, with the drop-in's RDB file.
func (srv *Server) unerased() []string {
	places := erasure.Pending(srv.eng, srv.archived(), srv.role.Replicas())
	if cfg := srv.config(); cfg.KeepsDump() && srv.rdbFile.HasErased(cfg.DBFilename) {
		places = append(places, "dump")
	}
	return places
}

// forgetPending is unerased, with the nodes of the replica group that have no link to this one.
func (srv *Server) forgetPending() []string {
	return append(srv.unerased(), srv.erasedOn.Absent(srv.eng, srv.groupStatus(), srv.role.Replicas())...)
}

// forgetting writes the fields of INFO about erasure. They appear with history-max-age, and after
// the first PAST.FORGET.
func (r *report) forgetting() {
	s := r.srv.eng.Eraser().Status()
	if s.Before != nil {
		r.field("forget_before", history.FormatCursors(s.Before))
	}
	if s.Before != nil || r.srv.eng.Eraser().MaxAge() > 0 {
		pending := append(r.srv.forgetPending(), erasure.Versions(r.srv.archived())...)
		r.fields("forget_pending", cmp.Or(strings.Join(pending, ","), "none"),
			"forget_rdb_files", oneLine(strings.Join(r.srv.unerasedFiles(), ",")))
	}
	if _, err := r.srv.eng.Eraser().Overdue(); s.Err != nil || err != nil {
		r.field("forget_error", oneLine(cmp.Or(s.Err, err).Error()))
	}
}
