package acl

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/resp"
)

// Change is what has happened to an account. The server applies it to the account's connections.
type Change struct {
	Account *Account
	Before  *User // nil for a new user
	// Ends says that the connections must be closed.
	Ends bool
}

// MsgNoFile is the reply of ACL LOAD and ACL SAVE without an ACL file.
const MsgNoFile = "ERR This Redis instance is not configured to use an ACL file. Start kevy with --aclfile FILE " +
	"to keep the users in one."

// Command runs ACL SETUSER, DELUSER or LOAD, and writes the reply. file is the setting aclfile.
// After an error reply nothing has changed.
func (us *Users) Command(w *resp.Writer, args [][]byte, file string) (changes []Change) {
	rest := make([]string, len(args)-2)
	for i, a := range args[2:] {
		rest[i] = string(a)
	}
	switch ascii.Lower(args[1]) {
	case "setuser":
		return us.setUser(w, rest[0], rest[1:])
	case "deluser":
		return us.delUser(w, rest)
	}
	return us.loadFile(w, file)
}

func (us *Users) setUser(w *resp.Writer, name string, rules []string) []Change {
	account, before, err := us.Set(name, rules)
	if err != nil {
		w.Error("ERR " + err.Error())
		return nil
	}
	w.OK()
	return []Change{{Account: account, Before: before}}
}

func (us *Users) delUser(w *resp.Writer, names []string) (changes []Change) {
	if slices.Contains(names, Default) {
		w.Error("ERR The 'default' user cannot be removed")
		return nil
	}
	for _, name := range names {
		if account := us.Delete(name); account != nil {
			changes = append(changes, Change{Account: account, Ends: true})
		}
	}
	w.Int(int64(len(changes)))
	return changes
}

func (us *Users) loadFile(w *resp.Writer, path string) (changes []Change) {
	if path == "" {
		w.Error(MsgNoFile)
		return nil
	}
	changes, err := us.Load(path)
	if _, wrong := errors.AsType[DeclarationErrors](err); wrong {
		err = fmt.Errorf("%w. The users stay as they were", err)
	}
	if err != nil {
		w.Error("ERR " + err.Error())
		return nil
	}
	w.OK()
	return changes
}

// Copy returns a table with the same users and other accounts.
func (us *Users) Copy() *Users {
	other := NewUsers()
	other.AllChannels.Store(us.AllChannels.Load())
	other.Become(us, false)
	return other
}

// Parse returns the table that Lines has described. where begins the text of an error.
func Parse(where string, lines []string) (*Users, error) {
	declared := make([]Declaration, len(lines))
	for i, line := range lines {
		declared[i] = Declaration{Where: where, Words: strings.Split(line, " ")}
	}
	us := NewUsers()
	return us, us.Define(declared)
}

// Become gives the table the users of another one. A user that both have keeps the account.
//
// As in Redis, a connection stays when its user is disabled or loses a password. With late it ends,
// because it may have logged in after the change was made elsewhere.
func (us *Users) Become(other *Users, late bool) (changes []Change) {
	wanted := map[string]*User{}
	for _, u := range other.All() {
		wanted[u.Name] = u
	}
	return us.become(wanted, late)
}

func (us *Users) become(wanted map[string]*User, late bool) (changes []Change) {
	us.mu.Lock()
	defer us.mu.Unlock()
	maps.DeleteFunc(us.byName, func(name string, a *Account) bool {
		if wanted[name] == nil {
			a.user.Store(newUser(name, false))
			changes = append(changes, Change{Account: a, Ends: true})
		}
		return wanted[name] == nil
	})
	for name, u := range wanted {
		if us.byName[name] == nil {
			us.byName[name] = &Account{}
		}
		a := us.byName[name]
		before := a.user.Swap(u)
		changes = append(changes, Change{a, before, late && before != nil && !u.acceptsAllOf(before)})
	}
	us.decide()
	return changes
}

// acceptsAllOf reports whether u accepts each login that other accepts.
func (u *User) acceptsAllOf(other *User) bool {
	if !other.Enabled || u.Open() {
		return true
	}
	refuses := func(hash string) bool { return !u.AcceptsHash(hash) }
	return !other.NoPassword && !slices.ContainsFunc(other.Passwords, refuses)
}

// AcceptsHash reports whether the user is enabled, and accepts the password that has this Hash.
func (u *User) AcceptsHash(hash string) bool {
	return u.Enabled && (u.NoPassword || slices.Contains(u.Passwords, hash))
}

// OnEnd sets the function that End calls. It is for a port that has its own list of connections.
func (us *Users) OnEnd(f func(*Account)) { us.onEnd.Store(&f) }

// End reports that the connections of an account must be closed.
func (us *Users) End(a *Account) {
	if f := us.onEnd.Load(); f != nil {
		(*f)(a)
	}
}
