package former

import (
	"context"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
)

// Place is the data directory or the archive of another group.
type Place struct {
	Source history.Source
	Marker *slot.Marker // the newest one; nil if it has to be read from Source
	Close  func()
}

// Groups reaches the other groups of a cluster. It is safe for concurrent use.
type Groups struct {
	// Directory opens the data directory of a node of a group. ctx limits only the opening.
	Directory func(ctx context.Context, group string) (Place, error)
	// Archive opens the archive of a group. It returns the zero Place if no archive is configured.
	Archive func(ctx context.Context, group string) (Place, error)

	mu   sync.Mutex
	kept map[string]*group // directories, by name
}

// keepFor is how long a directory stays open for further requests. Opening it reads the newest
// segments over the network, and the past before a move does not change.
const keepFor = time.Minute

// group is the open history of another group.
type group struct {
	history *history.History
	marker  *slot.Marker // the newest one; may be nil
	close   func()
	users   int // guarded by Groups.mu
}

// open opens the history of a place, and takes the place over.
func open(p Place) (*group, error) {
	h, err := history.Open(p.Source)
	if err != nil {
		p.Close()
		return nil, err
	}
	g := &group{history: h, marker: p.Marker, close: func() { h.Close(); p.Close() }, users: 1}
	if g.marker == nil {
		if g.marker, err = h.NewestMarker(nil); err != nil {
			g.close()
			return nil, err
		}
	}
	return g, nil
}

// keptDirectory returns the directory of a group if it is still open, or else nil. The caller
// releases it.
func (gs *Groups) keptDirectory(name string) *group {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	g := gs.kept[name]
	if g != nil {
		g.users++
	}
	return g
}

// openDirectory opens the directory of a group, and keeps it open. The caller releases it.
func (gs *Groups) openDirectory(ctx context.Context, name string) (*group, error) {
	p, err := gs.Directory(ctx, name)
	if err != nil {
		return nil, err
	}
	g, err := open(p)
	if err != nil {
		return nil, err
	}

	gs.mu.Lock()
	defer gs.mu.Unlock()
	if gs.kept == nil {
		gs.kept = map[string]*group{}
	}
	if gs.kept[name] == nil {
		gs.kept[name] = g
		g.users++
		time.AfterFunc(keepFor, func() { gs.drop(name, g) })
	}
	return g, nil
}

// drop keeps a directory from further requests.
func (gs *Groups) drop(name string, g *group) {
	gs.mu.Lock()
	kept := gs.kept[name] == g
	if kept {
		delete(gs.kept, name)
	}
	gs.mu.Unlock()
	if kept {
		gs.release(g)
	}
}

// release ends one use of a history. The last one closes it.
func (gs *Groups) release(g *group) {
	gs.mu.Lock()
	g.users--
	last := g.users == 0
	gs.mu.Unlock()
	if last {
		g.close()
	}
}
