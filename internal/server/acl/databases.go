package acl

import (
	"strconv"

	"github.com/kevydb/kevy/internal/command"
)

var selectName = []byte("select")

// MaySelect reports whether the user may run SELECT with this database.
func (u *User) MaySelect(db int) bool {
	why, _ := u.Check(command.Lookup(selectName), [][]byte{selectName, strconv.AppendInt(nil, int64(db), 10)})
	return why == Granted
}

// SelectsAll reports whether the user may run SELECT with any database.
func (u *User) SelectsAll() bool {
	why, _ := u.Check(command.Lookup(selectName), [][]byte{selectName})
	return why == Granted
}
