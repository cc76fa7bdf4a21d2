package acl

import (
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/log/effect"
)

// Viewer returns what the user may find with a point in a database. The user may read a value if
// the command that reads its type, or PAST.LOG, is allowed for the key.
func (u *User) Viewer(db int) history.Viewer {
	if u.Unrestricted {
		return history.Viewer{DB: db}
	}
	allowed := func(cmd *command.Command, key []byte) bool {
		if cmd == nil {
			return false
		}
		why, _ := u.Check(cmd, [][]byte{[]byte(cmd.Name), key})
		return why == Granted
	}
	pastLog := command.Lookup([]byte("past.log"))
	return history.Viewer{DB: db, MayUse: u.MayRead, MayRead: func(op effect.Op, key []byte) bool {
		return op != effect.Function && allowed(pastLog, key) || allowed(past.ReaderOf(op), key)
	}}
}
