//lint:file-ignore ST1005 errors are worded as Redis words them

package acl

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/lockorder"
	"github.com/kevydb/kevy/internal/base/safefile"
)

// Default is the name of the user that new connections have.
const Default = "default"

// Account is a user's place in the table. It stays the same when the user's permissions change.
type Account struct{ user atomic.Pointer[User] }

// User returns the user with the current permissions.
func (a *Account) User() *User { return a.user.Load() }

// Users is the table of users. Safe for concurrent use.
type Users struct {
	mu     lockorder.Mutex[lockorder.Users]
	byName map[string]*Account // guarded by mu
	def    *Account            // account of the default user; it never changes
	// restricted reports that some user may not do everything, so commands must be checked.
	restricted atomic.Bool
	// AllChannels is the setting acl-pubsub-default: whether new users may use all channels.
	AllChannels atomic.Bool

	onEnd atomic.Pointer[func(*Account)]
}

// NewUsers returns a table with the default user, who may do everything without a password.
func NewUsers() *Users {
	us := &Users{byName: make(map[string]*Account), def: &Account{}}
	us.def.user.Store(newDefault())
	us.byName[Default] = us.def
	return us
}

func newDefault() *User {
	u, err := newUser(Default, false).with([]string{"+@all", "~*", "&*", "on", "nopass"}, false)
	if err != nil {
		panic(err) // invariant: these rules apply
	}
	return u
}

// Restricted reports whether some user may not do everything.
func (us *Users) Restricted() bool { return us.restricted.Load() }

// Default returns the default user's account.
func (us *Users) Default() *Account { return us.def }

// Find returns the account with this name, or nil.
func (us *Users) Find(name string) *Account {
	us.mu.Lock()
	defer us.mu.Unlock()
	return us.byName[name]
}

// Authenticate returns the account if the password is right, and nil otherwise.
func (us *Users) Authenticate(name string, password []byte) *Account {
	a := us.Find(name)
	if a == nil || !a.User().accepts(password) {
		return nil
	}
	return a
}

// All returns the users in the order of their names.
func (us *Users) All() []*User {
	us.mu.Lock()
	defer us.mu.Unlock()
	var out []*User
	for _, name := range slices.Sorted(maps.Keys(us.byName)) {
		out = append(out, us.byName[name].User())
	}
	return out
}

// Set changes a user, or makes a new one. before is the user before the change, nil for a new one.
func (us *Users) Set(name string, rules []string) (a *Account, before *User, err error) {
	if hasSpaces(name) {
		return nil, nil, errors.New("Usernames can't contain spaces or null characters")
	}
	us.mu.Lock()
	defer us.mu.Unlock()
	from := newUser(name, us.AllChannels.Load())
	if a = us.byName[name]; a != nil {
		before = a.User()
		from = before
	}
	next, err := from.with(rules, us.AllChannels.Load())
	if err != nil {
		return nil, nil, err
	}
	if a == nil {
		a = &Account{}
		us.byName[name] = a
	}
	a.user.Store(next)
	us.decide()
	return a, before, nil
}

// SetPassword makes password the only password of the default user. With an empty one, the default
// user needs no password.
func (us *Users) SetPassword(password string) {
	rules := []string{"resetpass", "nopass"}
	if password != "" {
		rules[1] = ">" + password
	}
	_, _, _ = us.Set(Default, rules) // these rules apply
}

// Delete removes a user and returns the account, or nil if there is none. REQUIRES: name is not
// that of the default user.
func (us *Users) Delete(name string) *Account {
	us.mu.Lock()
	defer us.mu.Unlock()
	a := us.byName[name]
	delete(us.byName, name)
	if a != nil {
		a.user.Store(newUser(name, false)) // connections that still have this user may do nothing from now on
	}
	us.decide()
	return a
}

// decide updates restricted. REQUIRES: us.mu held.
func (us *Users) decide() {
	restricted := false
	for _, a := range us.byName {
		restricted = restricted || !a.User().Unrestricted
	}
	us.restricted.Store(restricted)
}

// Load replaces all users by those of a file. If a line is wrong, it changes nothing and returns
// DeclarationErrors. Users that stay keep their accounts, and so their connections.
func (us *Users) Load(path string) ([]Change, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("Error loading ACLs, opening file '%s': %s", path, osReason(err))
	}
	declared, faults := readFile(path, string(data))
	fresh, more := build(declared, us.AllChannels.Load())
	if faults = append(faults, more...); len(faults) > 0 {
		return nil, faults
	}
	if fresh[Default] == nil {
		fresh[Default] = newDefault()
	}
	return us.become(fresh, false), nil
}

// Define adds or replaces users. If a declaration is wrong, it changes nothing and returns
// DeclarationErrors.
func (us *Users) Define(declared []Declaration) error {
	fresh, faults := build(declared, us.AllChannels.Load())
	if len(faults) > 0 {
		return faults
	}

	us.mu.Lock()
	defer us.mu.Unlock()
	for name, u := range fresh {
		if us.byName[name] == nil {
			us.byName[name] = &Account{}
		}
		us.byName[name].user.Store(u)
	}
	us.decide()
	return nil
}

// Lines returns the users as "name rule ...", in the order of their names.
func (us *Users) Lines() []string {
	var out []string
	for _, u := range us.All() {
		out = append(out, u.Name+" "+u.String())
	}
	return out
}

// Rules returns the rules of each user, by name.
func (us *Users) Rules() map[string]string {
	rules := map[string]string{}
	for _, u := range us.All() {
		rules[u.Name] = u.String()
	}
	return rules
}

// osReason returns the operating system's text for an error.
func osReason(err error) string {
	if no, ok := errors.AsType[syscall.Errno](err); ok {
		text := no.Error()
		return ascii.Upper(text[:1]) + text[1:]
	}
	return err.Error()
}

// Save writes all users to a file. The file is replaced as a whole.
func (us *Users) Save(path string) error {
	var b strings.Builder
	for _, line := range us.Lines() {
		b.WriteString("user " + line + "\n")
	}
	return safefile.Replace(path, []byte(b.String()))
}
