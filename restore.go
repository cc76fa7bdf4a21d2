package kevy

import (
	"errors"
	"path/filepath"
	"time"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// Point names a state of a store. The zero value is the newest state. Otherwise one of the fields
// is set.
type Point struct {
	// Cursors has the cursor of each shard: the first change that is not part of the state.
	Cursors []log.Cursor
	// Time selects the state with all changes up to and including this millisecond.
	Time time.Time
	// Text is a point as the kevy command takes it: "before:FLUSHALL", "since:10m,before:DEL user:*",
	// "empty", or a time such as "5 minutes ago". It is read again at each use, by the system's clock.
	Text string
}

// named returns the point as package history names it.
func (p Point) named() (history.Point, error) {
	switch {
	case p.Cursors != nil && !p.Time.IsZero():
		return history.Point{}, errors.New("kevy: Point: Cursors excludes Time")
	case p.Text != "" && (p.Cursors != nil || !p.Time.IsZero()):
		return history.Point{}, errors.New("kevy: Point: Text excludes Cursors and Time")
	case p.Text != "":
		point, err := history.ParsePoint(p.Text, time.Now())
		if err != nil {
			return point, failed("Point.Text", err)
		}
		return point, nil
	case p.Cursors != nil:
		return history.At(p.Cursors...), nil
	case !p.Time.IsZero():
		return history.AtTime(p.Time.UnixMilli()), nil
	}
	return history.Latest(), nil
}

// Point returns a Point that names the present state. Pass the Point later to At, PutBack or
// RestorePoint.
func (s *Store) Point() (Point, error) {
	if err := s.begin(); err != nil {
		return Point{}, err
	}
	defer s.mu.RUnlock()
	v, err := s.e.FreezeAll()
	if err != nil {
		return Point{}, Error(err.Error())
	}
	if err := v.Close(); err != nil {
		return Point{}, Error(err.Error())
	}
	return Point{Cursors: v.Cursors()}, nil
}

// RestorePoint creates a new data directory with an earlier state of a store. The argument "from"
// is the directory of the store, and "to" is the new directory. Config.History says how long
// earlier states are kept.
//
// RestorePoint does not change the store's directory, which may be open in a running process. The
// new directory must be empty or not exist. The restored store begins a new generation.
func RestorePoint(from, to string, at Point) error {
	if err := checkPlatform(to); err != nil {
		return err
	}
	point, err := at.named()
	if err != nil {
		return err
	}
	_, err = history.Restore(history.RestoreOptions{
		From: history.Source{Dir: filepath.ToSlash(from)}, To: filepath.ToSlash(to), Point: point,
	})
	if err != nil {
		return failed("restoring "+from, err)
	}
	return nil
}

// Restore does what RestorePoint does for a store with one shard. The cursor names the first change
// that is not part of the state.
func Restore(from, to string, at log.Cursor) error {
	return RestorePoint(from, to, Point{Cursors: []log.Cursor{at}})
}
