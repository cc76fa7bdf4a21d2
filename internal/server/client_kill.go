package server

import "github.com/kevydb/kevy/internal/server/clientinfo"

// parseClientFilter parses the filters of CLIENT LIST or CLIENT KILL.
func (srv *Server) parseClientFilter(args [][]byte) (f clientinfo.Filter, bad string) {
	return clientinfo.Parser{
		Databases: srv.eng.Databases(),
		HasUser:   func(name string) bool { return srv.access.users.Find(name) != nil },
	}.Parse(args)
}

// clientKill is CLIENT KILL ip:port, or with filters.
func clientKill(s *session, args [][]byte) {
	// The old form may close the client that asks. The form with filters skips it by default.
	var f clientinfo.Filter
	if len(args) == 3 {
		f = clientinfo.ByAddr(string(args[2]))
	} else {
		var bad string
		options := append([][]byte{[]byte("skipme"), []byte("yes")}, args[2:]...) // unless the request says no
		if f, bad = s.srv.parseClientFilter(options); bad != "" {
			s.w.Error(bad)
			return
		}
	}

	killed := 0
	for _, c := range s.srv.clients.all() {
		i := c.info()
		if !f.Matches(&i) || (c == s && f.SkipMe) {
			continue
		}
		// The client leaves the registry at once, so that nothing counts it any more.
		if !s.srv.clients.remove(c) {
			continue
		}
		killed++
		if c == s {
			s.closeAfterReply()
		} else {
			c.conn.Close()
			c.work.stopWaiting() // from now on no element is popped for this client
		}
	}

	// The form with filters replies a count, and the old form OK or an error.
	switch {
	case len(args) > 3:
		s.w.Int(int64(killed))
	case killed == 0:
		s.w.Error("ERR No such client")
	default:
		s.w.OK()
	}
}
