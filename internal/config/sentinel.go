package config

// OnlyWatches reports whether Sentinel neither promotes this server nor names it to clients, as for
// kevy follow. Then no failover has a reason to wait for this server.
func (c *Config) OnlyWatches() bool { return c.ReplicaPriority == 0 && !c.Announced }
