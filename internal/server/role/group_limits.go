package role

import (
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replgroup"
)

// NodeLimits returns what would limit a node's writes as the primary. used is its memory in use.
func NodeLimits(cfg *config.Config, used int64) replgroup.Limits {
	l := replgroup.Limits{MaxMemory: cfg.MaxMemory, Policy: cfg.MaxMemoryPolicy, Used: used, Databases: cfg.Databases}
	if cfg.MinReplicasMaxLag > 0 {
		l.MinReplicas = cfg.MinReplicasToWrite
	}
	return l
}
