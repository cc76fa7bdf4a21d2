package history

import (
	"github.com/kevydb/kevy/internal/engine/keyspaces"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// AllDatabases stands for the number of a database where all databases are meant.
const AllDatabases = -1

// Viewer is a client that names a command in a point. Whether such a point exists says something
// about the keys, so the search covers only what the client may read.
type Viewer struct {
	// DB is the database that the command must have changed, or AllDatabases.
	DB int
	// MayUseDB reports whether the client may use a database. nil allows all.
	MayUseDB func(db int) bool
	// MayUse reports whether the client may know that a key was changed. nil allows all keys.
	MayUse func(key []byte) bool
	// MayRead reports whether the client may read the values that an effect writes to a key. The key
	// is nil for a library of functions. A nil func allows all values.
	MayRead func(op effect.Op, key []byte) bool
	// Wrote reports whether the cause and the author of a frame count. nil allows all.
	Wrote func(f *log.Frame) bool
}

// SeesAll reports whether the viewer may read all keys and values.
func (v Viewer) SeesAll() bool { return v.MayUseDB == nil && v.MayUse == nil && v.MayRead == nil }

// restrict removes the keys from e that the viewer may not use. With values, it also removes the
// keys whose values the viewer may not read. It reports whether anything is left of e.
func (v *Viewer) restrict(e *effect.Effect, values bool) bool {
	if v == nil {
		return true
	}
	if v.MayUseDB != nil && e.Op != effect.FlushAll && e.Op != effect.SwapDB && !v.MayUseDB(int(e.DB)) {
		return false
	}
	if v.MayUse != nil && !e.Restrict(v.MayUse) {
		return false
	}
	switch {
	case !values || v.MayRead == nil || e.Op == effect.Del:
		return true
	case e.Op == effect.Function:
		return v.MayRead(e.Op, nil)
	}
	return e.Restrict(func(key []byte) bool { return v.MayRead(e.Op, key) })
}

// concerns reports whether an effect changes the viewer's database.
func (v *Viewer) concerns(e *effect.Effect) bool {
	return v == nil || v.DB == AllDatabases || e.Op == effect.Function || keyspaces.Concerns(e, uint16(v.DB))
}
