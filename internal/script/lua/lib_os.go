package lua

import "syscall"

// OpenOS puts the library os into env: only clock, as in Redis.
func (s *State) OpenOS(env *Table) {
	t := s.NewTable(0, 0)
	t.SetString("clock", s.NewFunction(osClock))
	env.SetString("os", t.Value())
}

// osClock returns the seconds of processor time that the process has used.
func osClock(c *Call) int {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return c.Return(Int(-1))
	}
	return c.Return(Number(float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9))
}
