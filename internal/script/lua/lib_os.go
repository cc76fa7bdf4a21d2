package lua

import "github.com/kevydb/kevy/internal/base/process"

// OpenOS puts the library os into env: only clock, as in Redis.
func (s *State) OpenOS(env *Table) {
	t := s.NewTable(0, 0)
	t.SetString("clock", s.NewFunction(osClock))
	env.SetString("os", t.Value())
}

// osClock returns the seconds of processor time that the process has used.
func osClock(c *Call) int {
	used := process.CPU()
	return c.Return(Number((used.User + used.System).Seconds()))
}
