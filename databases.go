package kevy

import (
	"fmt"

	"github.com/kevydb/kevy/internal/command"
)

// DB is one of the databases of a Store, numbered from 0. Each database has its own keys. A DB has
// the same reads and writes as a Store. The methods of the Store itself use database 0.
type DB struct {
	Commands // reads and writes, each on its own
	Blocking // operations that wait

	s *Store
	n int
}

// DB returns database n. If the store has no such database, each method of the result returns an
// error. See Config.Databases.
func (s *Store) DB(n int) DB { return s.with(scope{db: n}) }

// with returns the operations of a scope.
func (s *Store) with(in scope) DB {
	return DB{Commands: Commands{s, in}, Blocking: Blocking{s, in}, s: s, n: in.db}
}

// Update does what Store.Update does, in this database. Tx.DB leads to the others.
func (d DB) Update(fn func(tx *Tx) error) error {
	if d.s == nil { // the zero value
		return ErrClosed
	}
	return d.s.update(d.in, fn)
}

// View does what Store.View does, in this database. Tx.DB leads to the others.
func (d DB) View(fn func(tx *Tx) error) error {
	if d.s == nil {
		return ErrClosed
	}
	return d.s.view(d.in, fn)
}

// checkDB returns an error if the store has no such database.
func (s *Store) checkDB(db int) error {
	if n := s.e.Databases(); db < 0 || db >= n {
		return fmt.Errorf("kevy: database %d of a store that has %d: see Config.Databases", db, n)
	}
	return nil
}

// use makes c run its next command in a database.
func (s *Store) use(c *call, db int) error {
	if err := s.checkDB(db); err != nil {
		return err
	}
	c.ctx.Select(db)
	return nil
}

// selects runs SELECT, which only scripts can use: it lasts until the script ends.
func (s *Store) selects(c *command.Ctx) error {
	if !c.InScript {
		return fmt.Errorf("kevy: %q needs a connection: use Store.DB or Tx.DB", c.Cmd.Name)
	}
	db, bad := command.ParseDatabase(c.Args[1], s.e.Databases())
	if bad != "" {
		c.W.Error(bad)
		return nil
	}
	c.Select(db)
	c.W.OK()
	return nil
}

// FlushDB deletes all keys of this database. If no other database has keys, it does the same as
// FlushAll.
func (c Commands) FlushDB() error { return c.done("FLUSHDB") }

// Move moves a key to another database. It reports false and changes nothing if there is no such
// key, or if the other database has a key of this name.
func (c Commands) Move(key string, db int) (bool, error) { return c.yes("MOVE", key, db) }

// SwapDB exchanges the keys of two databases.
func (c Commands) SwapDB(a, b int) error { return c.done("SWAPDB", a, b) }
