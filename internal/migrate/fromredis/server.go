package fromredis

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/replica/toredis"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// fillServer imports files into the running server o.Addr. load reads the files into a target.
func fillServer(ctx context.Context, o *Options, r *Result, load func(target) error) error {
	r.Addr = o.Addr
	to, err := newServer(ctx, o, r.Databases)
	if err != nil {
		return err
	}
	defer to.close()

	// A server expires keys by its own clock. It would delete a key at a PEXPIREAT of last week,
	// although the file's next command extends the TTL. So the commands run here, and the server gets
	// the keys that result.
	if r.Commands > 0 {
		e, err := replayInMemory(o, load)
		if err != nil {
			return err
		}
		defer e.Close(false) //nolint:errcheck // nothing is stored
		load = func(to target) error { return copyKeys(ctx, o, e, to) }
	}

	if err := load(to); err != nil {
		return fmt.Errorf("%s has only a part now (FLUSHALL, or import again with --replace): %w", o.Addr, err)
	}
	return nil
}

// replayInMemory loads the files into a store without a directory. The caller must close the store.
func replayInMemory(o *Options, load func(target) error) (*engine.Engine, error) {
	e, _, err := engine.Open(engine.Options{
		Databases: o.count(), Log: log.Options{FS: vfs.NewMem(), Dir: "mem", Shards: 1, Ephemeral: true},
		NoActiveExpiry: true,
	})
	if err != nil {
		return nil, err
	}
	if err := load(newStore(e)); err != nil {
		return nil, errors.Join(err, e.Close(false))
	}
	return e, nil
}

// copyKeys gives the keys and functions of a store to a target, in the same way as those of an RDB
// file.
func copyKeys(ctx context.Context, o *Options, from *engine.Engine, to target) error {
	views, err := from.FreezeAll()
	if err != nil {
		return err
	}
	in, out := io.Pipe()
	written := make(chan error, 1)
	go func() {
		_ = out.CloseWithError(toredis.WriteRDB(out, views, toredis.Options{}))
		written <- views.Close()
	}()

	// The store has only the chosen databases, under their new numbers.
	quiet := *o
	quiet.Meter = nil
	p := &reading{ctx: ctx, o: &quiet, r: newResult(), dbs: &databases{count: o.count()}, to: to}
	_, err = p.rdb(bufio.NewReader(in))
	_ = in.Close() // ends the writer after an error
	return errors.Join(err, <-written)
}

const (
	// serverLimit is how long a running server may be silent.
	serverLimit = 5 * time.Minute
	// So many commands, or about so many bytes, are under way to a server at most.
	serverCommands = 16 << 10
	serverBytes    = 8 << 20
)

func sizeOf(args [][]byte) (n int) {
	for _, a := range args {
		n += len(a)
	}
	return n
}

// server is a target that sends commands to a running server. This may be any server that knows the
// commands.
type server struct {
	c     *client.Conn
	db    int        // the selected database, when all queued commands have run
	sent  [][][]byte // commands that have no reply yet
	bytes int        // size of these commands
}

// remote is a target with connections.
type remote interface {
	target
	close()
}

// newServer connects to the server, or to its cluster.
func newServer(ctx context.Context, o *Options, databases int) (remote, error) {
	c, err := o.ConnectTo(ctx, o.Addr)
	if err != nil {
		return nil, err
	}
	if inCluster(c) {
		c.Close()
		return newCluster(ctx, o, databases)
	}
	if err := checkServer(c, o.Addr, o, databases); err != nil {
		c.Close()
		return nil, err
	}
	return &server{c: c}, nil
}

func (s *server) close() { s.c.Close() }

// checkServer checks that a server has as many databases as the data needs. Unless Replace is set,
// the server must be empty.
func checkServer(c *client.Conn, addr string, o *Options, databases int) (err error) {
	if !o.Replace {
		err = checkNoKeys(c)
	}
	if err == nil {
		err = checkDatabases(c, databases)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", addr, err)
	}
	return nil
}

// checkNoKeys returns an error if a server has keys in any database.
func checkNoKeys(c *client.Conn) error {
	v, err := c.Do(serverLimit, "INFO", "keyspace")
	if err != nil {
		return err
	}
	if keys := client.ParseInfo(v).Keys(); keys > 0 {
		return fmt.Errorf("it has %d keys already: --replace imports all the same, and replaces keys of the same name", keys)
	}
	return nil
}

// checkDatabases returns an error if clients of a server can't select that many databases.
func checkDatabases(c *client.Conn, databases int) error {
	if databases < 2 {
		return nil
	}
	_, err := c.Do(serverLimit, "SELECT", strconv.Itoa(databases-1))
	if err == nil {
		_, err = c.Do(serverLimit, "SELECT", "0")
	}
	if err != nil {
		return fmt.Errorf("there is data in database %d, and the server's setting databases is lower than %d: %w",
			databases-1, databases, err)
	}
	return nil
}

// apply queues commands that restore keys. They need no transaction: each key stands for itself.
func (s *server) apply(_ log.FrameCause, cmds []request) error {
	for i := range cmds {
		if db := cmds[i].db; db != s.db {
			s.send([][]byte{[]byte("SELECT"), strconv.AppendInt(nil, int64(db), 10)})
			s.db = db
		}
		s.send(cmds[i].args)
	}
	if err := s.c.Flush(serverLimit); err != nil {
		return err
	}
	return s.readReplies(serverCommands)
}

func (s *server) send(args [][]byte) {
	s.c.Queue(args...)
	s.sent = append(s.sent, args)
	s.bytes += sizeOf(args)
}

// settle reads the replies of all commands.
func (s *server) settle() error { return s.readReplies(0) }

// readReplies reads replies until at most so many commands, and serverBytes, are under way.
func (s *server) readReplies(most int) error {
	for len(s.sent) > most || s.bytes > serverBytes {
		v, err := s.c.Skip()
		if err != nil {
			return err
		}
		if bad, ok := v.(client.Error); ok {
			return refused(s.sent[0], string(bad))
		}
		s.bytes -= sizeOf(s.sent[0])
		s.sent[0], s.sent = nil, s.sent[1:]
	}
	return nil
}
