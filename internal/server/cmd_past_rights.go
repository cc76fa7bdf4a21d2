package server

import (
	"context"
	"errors"
	"fmt"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/server/acl"
)

// pastRights is what a PAST command was permitted for. Such a command may wait for minutes: for its
// turn, for the archive or for the end of a pause. As for BLPOP, the permissions count that the
// user has afterwards.
type pastRights struct {
	s    *session
	user *acl.User // as of the last check
	cmd  *command.Command
	args [][]byte
	db   int // that the command uses, or history.AllDatabases
}

// rightsFor returns the rights of the current command, which uses the selected database.
func (s *session) rightsFor(args [][]byte) *pastRights {
	return &pastRights{s: s, user: s.account.Load().User(), cmd: s.cmd, args: longcopy.CloneArgs(args), db: s.db}
}

// recheck reports whether the user has changed since the last check, and returns an error if it may
// no longer run the command.
func (r *pastRights) recheck(j *job) (changed bool, err error) {
	user := r.s.account.Load().User()
	if user == r.user {
		return false, nil
	}

	text := j.refused.decide(user, r.cmd, r.args)
	if text == "" && r.cmd.Name == "past.at" {
		text = j.refused.decide(user, rowOf(r.args[2:]), r.args[2:])
	}
	if n := r.s.deniedDB(user, r.db); text == "" && n >= 0 {
		text = msgDeniedDB(user.Name, n)
	}
	if text != "" {
		return true, errors.New(text)
	}
	r.user = user
	return true, nil
}

// guard makes a restore check the rights before each group that it writes.
func (r *pastRights) guard(p *past.Past, j *job) {
	admit := p.Admit
	p.Admit = func(ctx context.Context, adds bool, t *engine.Ticket) error {
		if err := admit(ctx, adds, t); err != nil {
			return err
		}
		_, err := r.recheck(j)
		return err
	}
}

// mayUseDB reports whether the session may use a database, or history.AllDatabases. If not, it
// replies the error, with advice for a user who may use only some databases.
func (s *session) mayUseDB(db int, advice string) bool {
	n := s.deniedDB(s.account.Load().User(), db)
	if n < 0 {
		return true
	}
	text := msgDeniedDB(s.user, n)
	if n != db {
		text += ": " + advice
	}
	s.refuse(s.cmd, text)
	return false
}

// deniedDB returns a database that db stands for and that the user may not use, or -1.
func (s *session) deniedDB(user *acl.User, db int) int {
	usable := usableDBsOf(user, s.db)
	for n := 0; usable != nil && n < s.srv.eng.Databases(); n++ {
		if (n == db || db == history.AllDatabases) && !usable(n) {
			return n
		}
	}
	return -1
}

func msgDeniedDB(user string, db int) string {
	return fmt.Sprintf("NOPERM User %s has no permissions to access database %d", user, db)
}
