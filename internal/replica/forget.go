package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/log"
)

// forgetWord begins a reply to REPL.ACK that names the point before which history is forgotten.
const forgetWord = "FORGET "

// formatPoint returns cursors separated by commas.
func formatPoint(point []log.Cursor) string {
	texts := make([]string, len(point))
	for i, c := range point {
		texts[i] = c.String()
	}
	return strings.Join(texts, ",")
}

// parsePoint reads what formatPoint returns.
func parsePoint(text string) (point []log.Cursor, err error) {
	for part := range strings.SplitSeq(text, ",") {
		c, err := log.ParseCursor(part)
		if err != nil {
			return nil, err
		}
		point = append(point, c)
	}
	return point, nil
}

// AnswerAck is Ack, and returns the text of the reply. The reply names the forgotten point until
// the replica has confirmed that point with a last argument.
func (p *Primary) AnswerAck(args [][]byte) (reply string, err error) {
	args = p.noteAged(p.noteFormat(args))
	var confirmed []log.Cursor
	if last := len(args) - 1; last == 2+ackNumbers*p.eng.Shards() {
		if confirmed, err = parsePoint(string(args[last])); err != nil {
			return "", fmt.Errorf("ERR REPL.ACK with the point %.50q", args[last])
		}
		args = args[:last]
	}
	if err := p.Ack(args); err != nil {
		return "", err
	}
	id := string(args[1])
	return p.ackReply(id, confirmed) + p.formatNews(id), nil
}

// ackReply returns what a replica must forget. confirmed is the point that it has forgotten, or
// nil.
func (p *Primary) ackReply(id string, confirmed []log.Cursor) string {
	before := p.eng.Eraser().Status().Before
	if before == nil {
		return p.okReply()
	}

	ages := p.eng.Eraser().MaxAge() > 0
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.links[id]; l != nil {
		l.recorded, l.told = l.told, before // a replica takes each reply before it sends again
		if confirmed != nil {
			l.forgotten = confirmed
		}

		// A locked archive can delay the confirmation for weeks. Meanwhile every second reply names
		// history-max-age.
		l.ageTurn = !l.ageTurn && log.AtOrAfter(l.recorded, before) && ages
		if l.ageTurn || log.AtOrAfter(l.forgotten, before) {
			return p.okReply()
		}
	}
	return forgetWord + formatPoint(before)
}

// Remembering returns the addresses of the connected kevy replicas that have not confirmed that
// they have forgotten everything before a point, or that they obey history-max-age. before may be
// nil.
func (p *Primary) Remembering(before []log.Cursor) (addrs []string) {
	ages := p.eng.Eraser().MaxAge() > 0
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		remembers := before != nil && !log.AtOrAfter(l.forgotten, before)
		if !l.isRedis && (remembers || (ages && !l.aged)) {
			addrs = append(addrs, l.addr)
		}
	}
	slices.Sort(addrs)
	return addrs
}

// errNotTold answers a request to forget that a later primary may not know of.
var errNotTold = errors.New("not every member of the replica group has recorded the request, so a failover may " +
	"withdraw it: send PAST.FORGET again")

// ConfirmForget returns nil if every later primary of the replica group knows of the newest request
// to forget. It waits a moment for that. Outside a replica group it does nothing.
func (p *Primary) ConfirmForget(ctx context.Context) error {
	if !p.eng.InGroup() {
		return nil
	}
	before := p.eng.Eraser().Status().Before
	if p.eng.ConfirmPrimary() != nil {
		return errNotTold
	}
	ctx, cancel := context.WithTimeout(ctx, roundsSilence)
	defer cancel()
	for !p.membersRecorded(before) {
		if retry.Sleep(ctx, reportTick) != nil {
			return errNotTold
		}
	}
	return nil
}

// membersRecorded reports whether all awaited members have recorded a point to forget.
func (p *Primary) membersRecorded(before []log.Cursor) bool {
	return p.allMembers(func(l *Link) bool { return log.AtOrAfter(l.recorded, before) })
}

// MembersForgot reports whether all awaited members have erased everything before a point.
func (p *Primary) MembersForgot(before []log.Cursor) bool {
	return p.allMembers(func(l *Link) bool { return log.AtOrAfter(l.forgotten, before) })
}

// allMembers reports whether each awaited member has a link for which ok is true.
func (p *Primary) allMembers(ok func(*Link) bool) bool {
	r := p.rounds.Load()
	if r == nil {
		return false
	}
	var ids []string
	r.mu.Lock()
	for _, f := range r.awaited {
		ids = append(ids, f.link)
	}
	r.mu.Unlock()

	p.mu.Lock()
	defer p.mu.Unlock()
	return !slices.ContainsFunc(ids, func(id string) bool {
		return p.links[id] == nil || !ok(p.links[id])
	})
}

// allReached reports whether every connected replica has acknowledged the log up to the cursors.
func (p *Primary) allReached(to []log.Cursor) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		if !p.covers(l.acks, to, false) {
			return false
		}
	}
	return true
}

// followForget passes the point in a reply to REPL.ACK on to the engine. It returns the point if
// the directory and its archive have forgotten everything before it, and else nil. The primary
// repeats the point until it is confirmed, so an error does not end the connection.
func (r *Replica) followForget(reply any) (confirm []byte) {
	line, _ := reply.(string)
	text, named := strings.CutPrefix(line, forgetWord)
	var before []log.Cursor
	var err error
	if named {
		before, err = parsePoint(text)
	}

	// The first reply on a link names the primary's point, if the primary has one.
	if err == nil && r.firstAck && r.o.Node != nil {
		err = r.o.Engine.Eraser().WithdrawForget(before)
	}
	r.firstAck = false
	if err == nil && !named {
		return nil
	}
	if err == nil {
		err = r.o.Engine.Eraser().FollowForget(before)
	}
	if err != nil {
		if why := err.Error(); why != r.forgetErr {
			r.forgetErr = why
			r.o.Logger.Error("replication: the point of the primary's PAST.FORGET can't be recorded", "error", err)
		}
		return nil
	}
	s := r.o.Engine.Eraser().Status()
	if s.Done && log.AtOrAfter(s.Before, before) && !r.o.Engine.Eraser().ArchiveRemembers(before) {
		return []byte(text)
	}
	return nil
}
