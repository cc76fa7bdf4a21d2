package kevy

import (
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
)

// WithReadOnly opens the directory without a lock, and changes no file in it. So a server may be
// using the directory, and the directory may be on a read-only disk.
//
// The store has the keys and the history of the moment of Open. It does not see later writes: open
// it again for those, or use WithReplicaOf. Writes fail with ErrReadOnly. The server's retention
// continues meanwhile, so a read of old history can fail.
func (c Config) WithReadOnly() Config { c.ReadOnly = true; return c }

// openEngine opens the engine that the configuration describes.
func (c Config) openEngine() (*engine.Engine, *engine.Report, error) {
	o := c.options()
	if c.Dir != "" {
		if err := history.CheckFinished(o.Log.FS, o.Log.Dir); err != nil {
			return nil, nil, err
		}
	}
	if c.ReadOnly {
		return engine.OpenReadOnly(o)
	}
	return engine.Open(o)
}
