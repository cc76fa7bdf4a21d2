package server

import "time"

// keepAliveEvery suits the shortest repl-timeout, and the idle limit of any proxy.
const keepAliveEvery = 250 * time.Millisecond

// signsOfLife is HELLO's option KEEPALIVE: while a command works or waits, the client
// gets line feeds before the reply. So it can tell long work from a lost connection.
type signsOfLife struct {
	on    bool
	timer *time.Timer
}

// beginKeepAlive runs on the loop. A closed connection runs nothing that is posted, which ends it.
func (s *session) beginKeepAlive() {
	k := &s.signsOfLife
	k.on = true
	if k.timer == nil {
		k.timer = time.AfterFunc(keepAliveEvery, func() { s.conn.Post(s.giveSignOfLife) })
	}
	k.timer.Reset(keepAliveEvery)
}

func (s *session) giveSignOfLife() {
	if !s.signsOfLife.on {
		return
	}
	if s.conn.Parked() && s.conn.OutputPending() == 0 {
		s.conn.W.Buf = append(s.conn.W.Buf, '\n')
	}
	s.signsOfLife.timer.Reset(keepAliveEvery)
}
