package kevy

import (
	"context"
	"errors"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// At returns Commands that read keys as they were at a point:
//
//	price, ok, err := store.At(kevy.Point{Time: yesterday}).Get("price:7")
//
// Config.History says how far back the states go. Writes fail with ErrTxReadOnly. Keys, Scan,
// Range and DBSize build the whole state for each call.
func (s *Store) At(p Point) Commands { return s.DB(0).At(p) }

// At is Store.At for this database.
func (d DB) At(p Point) Commands {
	s := d.s
	if s == nil { // the zero value
		return Commands{}
	}
	return Commands{&earlier{s, p}, d.in}
}

// earlier is a runner that reads an open store as it was at a point.
type earlier struct {
	*Store
	point Point
}

// run implements runner.
func (e *earlier) run(c *call, in scope) error {
	if err := e.begin(); err != nil {
		return err
	}
	defer e.mu.RUnlock()
	cmd, err := lookupPast(c.args)
	if err != nil {
		return err
	}
	point, err := e.point.named()
	if err != nil {
		return err
	}
	if err := e.past().At(e.closing, point, in.db, cmd, c.args, &c.w); err != nil {
		return failed("reading an earlier state", err)
	}
	return nil
}

// freeze implements runner.
func (e *earlier) freeze(db int, _ state.Span) (frozen, error) {
	if err := e.begin(); err != nil {
		return frozen{}, err
	}
	defer e.mu.RUnlock()
	point, err := e.point.named()
	if err = errors.Join(err, e.checkDB(db)); err != nil {
		return frozen{}, err
	}
	then, err := e.past().Database(e.closing, point, db)
	if err != nil {
		return frozen{}, failed("reading an earlier state", err)
	}
	defer then.Release() // the views keep the memory
	views, closeViews := then.Freeze(db)
	return frozen{views: views, nowMS: then.Clock(db), close: closeViews}, nil
}

// lookupPast is Store.lookup for an earlier state.
func lookupPast(args [][]byte) (*command.Command, error) {
	cmd, err := rowOf(args)
	if err == nil && past.Readable(cmd, args) != "" {
		return nil, ErrTxReadOnly
	}
	return cmd, err
}

func (s *Store) past() *past.Past {
	return &past.Past{Engine: s.e, Admit: s.admitRestore, Fits: s.fits}
}

// admitRestore makes room for a group of a restore, as for any other write.
func (s *Store) admitRestore(_ context.Context, adds bool, t *engine.Ticket) error {
	if !s.evict(t) && adds {
		return errMaxMemory
	}
	return nil
}

// fits refuses a large restore that would evict keys.
func (s *Store) fits(grow int64) error {
	if limit := s.cfg.MaxMemory; limit > 0 && grow > past.SmallWrite && s.e.UsedNow()+grow > limit {
		return errMaxMemory
	}
	return nil
}

// Version is a change of a key.
type Version struct {
	Cursor log.Cursor // position of the change; as a Point it names the key's state before the change
	Time   time.Time
	Cause  string   // client, expired, evicted, script, restore or copy
	Argv   [][]byte // the change as a command of Redis
	// User and Client say who has made the change, as in Change.
	User, Client string
	Command      string // the name of the command that made the change, as in Change
	Address      string // the address of the client, as in Change
}

// Versions returns up to count changes of a key, newest first. It returns fewer if the changes are
// large. Pass the zero cursor as before to begin with the newest change. To get older changes, pass
// the Cursor of the last Version that an earlier call has returned.
func (s *Store) Versions(key string, before log.Cursor, count int) ([]Version, error) {
	return s.DB(0).Versions(key, before, count)
}

// Versions is Store.Versions for this database.
func (d DB) Versions(key string, before log.Cursor, count int) ([]Version, error) {
	s := d.s
	if s == nil {
		return nil, ErrClosed
	}
	if err := s.begin(); err != nil {
		return nil, err
	}
	defer s.mu.RUnlock()
	found, err := s.past().Log(s.closing, d.n, []byte(key), before, count)
	if err != nil {
		return nil, failed("reading the changes of a key", err)
	}
	list := make([]Version, 0, len(found))
	for _, v := range found {
		list = append(list, Version{
			v.Cursor, time.UnixMilli(v.TimeMS), v.Cause.String(), v.Argv, v.User, v.Client, v.Command.String(), v.Address,
		})
	}
	return list, nil
}

// PutBack restores keys to their state at a point, in one transaction. A key that did not exist at
// the point is deleted, and so is one whose deadline has passed since. PutBack returns how many
// keys it has changed.
func (s *Store) PutBack(p Point, keys ...string) (changed int, err error) {
	return s.DB(0).PutBack(p, keys...)
}

// PutBack is Store.PutBack for this database.
func (d DB) PutBack(p Point, keys ...string) (changed int, err error) {
	which := past.Selection{DB: d.n}
	for _, k := range keys {
		which.Keys = append(which.Keys, []byte(k))
	}
	if len(keys) == 0 {
		return 0, nil
	}
	return d.putBack(p, which)
}

// PutBackPrefix is PutBack for all keys that begin with prefix, now or at the point. The empty
// prefix stands for all keys.
func (s *Store) PutBackPrefix(p Point, prefix string) (changed int, err error) {
	return s.DB(0).PutBackPrefix(p, prefix)
}

// PutBackPrefix is Store.PutBackPrefix for this database.
func (d DB) PutBackPrefix(p Point, prefix string) (changed int, err error) {
	return d.putBack(p, past.Selection{DB: d.n, Prefix: []byte(prefix)})
}

func (d DB) putBack(p Point, which past.Selection) (int, error) {
	s := d.s
	if s == nil {
		return 0, ErrClosed
	}
	if err := s.begin(); err != nil {
		return 0, err
	}
	defer s.mu.RUnlock()
	if s.e.IsReplica() {
		return 0, ErrReadOnly
	}
	point, err := p.named()
	if err != nil {
		return 0, err
	}
	var t engine.Ticket
	done, err := s.past().Restore(s.closing, point, which, past.RestoreOptions{}, &t)
	if errors.Is(err, errMaxMemory) {
		return 0, err
	}
	if err != nil {
		return 0, failed("putting keys back", err)
	}
	return done.Keys, s.safe(&t)
}
