package server

// disconnectClients ends the connections of all clients, which may take this server for the
// primary. After a planned handover they first get the replies of the commands that have run.
func (srv *Server) disconnectClients(planned bool) {
	for _, s := range srv.clients.all() {
		if planned {
			s.conn.Post(s.conn.CloseAfterReply)
			s.conn.Post(func() {
				if s.conn.Parked() && !s.conn.Held() {
					s.conn.Close()
				}
			})
		} else {
			s.conn.Close()
		}
		s.work.stopWaiting()
	}
}
