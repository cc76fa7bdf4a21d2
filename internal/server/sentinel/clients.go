package sentinel

import (
	"cmp"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/clientinfo"
)

// The list of the port's clients: CLIENT LIST and CLIENT KILL.

// sessions returns the open sessions in the order of their ids.
func (s *Sentinel) sessions() (all []*session) {
	s.open.Range(func(key, _ any) bool {
		all = append(all, key.(*session))
		return true
	})
	slices.SortFunc(all, func(a, b *session) int { return cmp.Compare(a.conn.ID(), b.conn.ID()) })
	return all
}

// closeClientsOf closes the connections that have logged in with an account.
func (s *Sentinel) closeClientsOf(account *acl.Account) {
	for _, c := range s.sessions() {
		c.conn.Post(func() {
			if c.account == account {
				c.conn.Close()
			}
		})
	}
}

// matching returns the sessions that pass filters such as TYPE pubsub. If the filters are wrong, it
// replies the error and ok is false.
func (s *session) matching(filters [][]byte) (found []*session, ok bool) {
	f, bad := clientinfo.Parser{
		Databases: 1, HasUser: func(name string) bool { return s.opts.Server.Users().Find(name) != nil },
	}.Parse(filters)
	if bad != "" {
		s.w.Error(bad)
		return nil, false
	}
	s.shown.Store(s.current())
	return slices.DeleteFunc(s.sessions(), func(c *session) bool {
		return !f.Matches(c.shown.Load()) || c == s && f.SkipMe
	}), true
}

// clientList is CLIENT LIST [filter value ...].
func (s *session) clientList(args [][]byte) {
	found, ok := s.matching(args[2:])
	if !ok {
		return
	}
	var text []byte
	now := time.Now()
	for _, c := range found {
		text = append(c.shown.Load().AppendLine(text, now), '\n')
	}
	s.w.Verbatim("txt", string(text))
}

// clientKill is CLIENT KILL ip:port, or with filters. Only the first form closes the client that
// asks by default.
func (s *session) clientKill(args [][]byte) {
	byAddr := len(args) == 3
	filters := append([][]byte{[]byte("skipme"), []byte("yes")}, args[2:]...)
	if byAddr {
		filters = [][]byte{[]byte("addr"), args[2]}
	}
	found, ok := s.matching(filters)
	if !ok {
		return
	}

	for _, c := range found {
		s.open.Delete(c)
		if c == s {
			c.conn.CloseAfterReply()
		} else {
			c.conn.Close()
		}
	}
	switch {
	case !byAddr:
		s.w.Int(int64(len(found)))
	case len(found) == 0:
		s.w.Error("ERR No such client")
	default:
		s.w.OK()
	}
}
