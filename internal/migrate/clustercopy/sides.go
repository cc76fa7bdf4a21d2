package clustercopy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/slotclient"
)

// Side is any node of a cluster, or a single server.
type Side struct {
	Addr    string
	Connect slotclient.Connect // also gets the addresses of the other nodes
}

// Options name the two sides, and the part of the data that counts.
type Options struct {
	Source, Target Side
	// Chosen takes only the source's database with the number DB, as database 0 of the target.
	// Otherwise all databases keep their numbers.
	Chosen bool
	DB     int
	// LeaveOut skips values that kevy does not have, such as those of modules.
	LeaveOut bool
}

const (
	retryPause = 200 * time.Millisecond
	// patience is how long a temporary error is retried where the user waits for an end.
	patience = time.Minute
)

// sides has a client for each side. It is not safe for concurrent use.
type sides struct {
	o              *Options
	source, target *slotclient.Client
}

// connect reads the layouts of both sides.
func connect(ctx context.Context, o *Options) (*sides, error) {
	// Reading every key must not change which keys the source evicts. Older servers lack the command.
	untouching := func(ctx context.Context, addr string) (*client.Conn, error) {
		c, err := o.Source.Connect(ctx, addr)
		if err == nil {
			_, _ = c.Do(patience, "CLIENT", "NO-TOUCH", "ON")
		}
		return c, err
	}
	s := &sides{o, slotclient.New(o.Source.Addr, untouching), slotclient.New(o.Target.Addr, o.Target.Connect)}
	if err := s.survey(ctx); err != nil {
		s.close()
		return nil, err
	}
	for _, p := range s.source.Layout().Primaries {
		if s.target.Layout().Primary(p.RunID) != nil {
			s.close()
			return nil, fmt.Errorf("%s is a part of both the source and the target", p.Addr)
		}
	}
	return s, nil
}

func (s *sides) fork() *sides { return &sides{s.o, s.source.Fork(), s.target.Fork()} }

func (s *sides) close() {
	s.source.Close()
	s.target.Close()
}

// survey reads the layouts of both sides again.
func (s *sides) survey(ctx context.Context) error {
	if _, err := s.source.Survey(ctx); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if _, err := s.target.Survey(ctx); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	return nil
}

// targetDB returns the number that a database of the source has in the target. taken is false if
// the database is left out.
func (s *sides) targetDB(db int) (number int, taken bool) {
	if s.o.Chosen {
		return 0, db == s.o.DB
	}
	return db, true
}

// sourceDB is the inverse of targetDB.
func (s *sides) sourceDB(db int) (number int, taken bool) {
	if s.o.Chosen {
		return s.o.DB, db == 0
	}
	return db, true
}

// retry calls try until it succeeds. After a temporary error it reads the layouts again, so that a
// failover does not end a long sweep.
func (s *sides) retry(ctx context.Context, try func() error) error {
	for began := time.Now(); ; {
		err := try()
		if err == nil || !slotclient.Temporary(err) || time.Since(began) > patience {
			return err
		}
		if stopped := retry.Sleep(ctx, retryPause); stopped != nil {
			return stopped
		}
		_ = s.survey(ctx) // the next attempt shows what is wrong
	}
}

// temporary reports whether a later round may succeed after this error.
func temporary(err error) bool {
	return slotclient.Temporary(err) || errors.As(err, new(*libraryError))
}
