package predecessor

import (
	"context"
	"errors"
	"fmt"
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
	// Primary says that the place is the directory of the group's primary.
	Primary bool
}

// Groups reaches the other groups of a cluster. It is safe for concurrent use.
type Groups struct {
	// Directory opens the data directory of a node of a group. ctx limits only the opening.
	Directory func(ctx context.Context, group string) (Place, error)
	// Archive opens all histories that the archive may have of the groups with a name.
	Archive func(ctx context.Context, group string) ([]Place, error)
	// Names returns the names of the groups in the topology, and of those with an archive. After an
	// error it still returns the previous.
	Names func(ctx context.Context) (members, archived []string, err error)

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
	users   int      // guarded by Groups.mu
	gave    sync.Map // has the time of each arrival whose source this history is known to be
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

// MarkerOf returns the newest marker of a group's primary. It is nil if the log has none.
func (gs *Groups) MarkerOf(ctx context.Context, group string) (*slot.Marker, error) {
	p, err := gs.Directory(ctx, group)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	if !p.Primary {
		return nil, errors.New("its primary does not answer")
	}
	return p.Marker, nil
}

// CheckArchived returns nil if the archive has the history of the group with a name and an id, up
// to where the group has no slots left.
func (gs *Groups) CheckArchived(ctx context.Context, name, id string) error {
	w := NewWalk(ctx, gs, nil, nil)
	defer w.Close()
	places, err := w.archived(name)
	if err != nil {
		return fmt.Errorf("its archive can't be read: %w", err)
	}
	err = errors.New("this node knows no archive of it")
	for n := range places {
		switch g := w.openArchived(name, n).group; {
		case g == nil || g.marker == nil || slot.GroupID(g.history.Seed()) != id: // not this group's
		case g.marker.Owned.Empty():
			return nil
		default:
			err = errors.New("its archive ends before its slots have moved away")
		}
	}
	return err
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
