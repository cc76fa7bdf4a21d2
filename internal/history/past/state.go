package past

import (
	"context"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// State is the keys at a point, ready to be read. It is not safe for concurrent use.
type State struct {
	*history.Built
	Point  history.Point
	TimeMS int64 // see History.TimeOf
}

// Database returns a database as it was at a point. The caller releases the result.
func (p *Past) Database(ctx context.Context, point history.Point, db int) (State, error) {
	b, ms, err := p.state(ctx, point, Selection{DB: db})
	return State{Built: b, Point: point, TimeMS: ms}, err
}

// isTime reports whether the point is a time, and not a place in the log.
func (s *State) isTime() bool {
	_, ok := s.Point.Time()
	return ok || s.Point.IsLatest()
}

// Clock returns the time at which a database is read, in unix ms. At a place in the log a key
// exists until its deletion is logged, which is always after its deadline. So there the clock is
// set back until it hides no key or field.
func (s *State) Clock(db int) int64 {
	ms := s.TimeMS
	for _, shard := range s.Shards {
		if deadline, ok := shard.In(db).NextDeadline(); ok && !s.isTime() {
			ms = min(ms, deadline-1)
		}
	}
	return ms
}

// Read runs a command in a database, and appends the reply to w. REQUIRES: Readable(cmd, args) is
// "".
func (s *State) Read(db int, cmd *command.Command, args [][]byte, limits state.Limits, w *resp.Writer) error {
	c, err := s.open(db, cmd, args)
	if err != nil {
		return err
	}
	c.W, *c.Limits() = w, limits
	cmd.Plan(c)
	return nil
}

// open returns the context in which a command reads a database.
func (s *State) open(db int, cmd *command.Command, args [][]byte) (*command.Ctx, error) {
	if s.isTime() && len(command.KeyPositions(cmd, args, nil)) == 0 { // DBSIZE would count expired keys
		if err := s.Expire(s.TimeMS); err != nil {
			return nil, err
		}
	}
	c := &command.Ctx{Args: args, Cmd: cmd, Now: s.Clock(db), Seed: s.Seed(), NoTouch: true}
	for _, shard := range s.Shards {
		c.Shards = append(c.Shards, shard.In(db))
	}
	return c, nil
}

// Freeze returns the views of a database, by shard. They stay valid until closeViews is called,
// also after Release.
func (s *State) Freeze(db int) (views []*state.View, closeViews func()) {
	for _, shard := range s.Shards {
		views = append(views, shard.In(db).View())
	}
	return views, func() {
		for _, v := range views {
			v.Close()
		}
	}
}
