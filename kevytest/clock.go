package kevytest

import (
	"sync"
	"time"
)

// clock is the time of a server. The zero value is the system's time.
type clock struct {
	mu        sync.Mutex
	ahead     time.Duration // of the system's time
	stoppedAt time.Time     // the system's time when the clock was stopped; zero while it runs
}

// system returns the system's time, as far as the clock has followed it. REQUIRES: c.mu held.
func (c *clock) system() time.Time {
	if c.stoppedAt.IsZero() {
		return time.Now().Round(0) // without the monotonic reading, so that a time that is set is exact
	}
	return c.stoppedAt
}

// Now returns the server's time, which TIME shows and by which keys expire.
func (s *Server) Now() time.Time {
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	return s.clock.system().Add(s.clock.ahead)
}

// Advance sets the server's clock forward. When it returns, the keys whose TTL has run out are
// deleted. The timeouts of commands such as BLPOP stay in real time.
func (s *Server) Advance(d time.Duration) { s.adjust(func(c *clock) { c.ahead += d }) }

// SetTime sets the server's clock, also back. Keys keep their deadlines, and expire as by Advance.
func (s *Server) SetTime(t time.Time) { s.adjust(func(c *clock) { c.ahead = t.Sub(c.system()) }) }

// StopClock makes the server's clock stand still, so that TTLs are exact however slow a test is.
// Only Advance and SetTime move the clock then.
func (s *Server) StopClock() { s.adjust(func(c *clock) { c.stoppedAt = c.system() }) }

// StartClock lets a stopped clock run on from the time that it shows.
func (s *Server) StartClock() {
	s.adjust(func(c *clock) {
		if !c.stoppedAt.IsZero() {
			c.ahead -= time.Since(c.stoppedAt)
			c.stoppedAt = time.Time{}
		}
	})
}

// adjust changes the clock, and deletes the keys that are due then.
func (s *Server) adjust(change func(*clock)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock.mu.Lock()
	change(&s.clock)
	s.clock.mu.Unlock()
	if s.run != nil {
		s.run.eng.ExpireDue()
	}
}
