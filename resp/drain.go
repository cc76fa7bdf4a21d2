package resp

import "time"

// A stop waits for no client. One that reads still gets its last replies, if it is quick.
const (
	drainStep    = 250 * time.Millisecond
	drainSilence = 2  // steps in which a client takes nothing
	drainLimit   = 12 // steps in all
)

// drainProgress is how a client takes its output during Shutdown.
type drainProgress struct {
	unsent        int
	silent, steps uint8
}

// dropSlowReaders closes the connections that hold up Shutdown, until ended is closed.
func (s *Server) dropSlowReaders(ended <-chan struct{}) {
	for {
		looked := make(chan struct{})
		s.DoAsync(func(conns []*Conn) {
			for _, c := range conns {
				if c.drain.tooSlow(c.out.size) {
					c.Close()
				}
			}
		}, func() { time.AfterFunc(drainStep, func() { close(looked) }) })
		select {
		case <-looked:
		case <-ended:
			return
		}
	}
}

// tooSlow counts a step after which so many bytes are unsent.
func (p *drainProgress) tooSlow(unsent int) bool {
	if unsent == 0 {
		return false
	}
	if p.silent++; unsent != p.unsent {
		p.unsent, p.silent = unsent, 0
	}
	p.steps++
	return p.silent >= drainSilence || p.steps > drainLimit
}
