package sharedusers

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kevydb/kevy/internal/base/stablequote"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
)

// FileName is the file in the data directory that has the node's copy of the users. It has
// a line with the set, and a line with a checksum.
const FileName = sidefile.Users

const (
	// version is the format version of a set.
	version = 1
	// maxBytes keeps a set below etcd's limit for a request.
	maxBytes = 900 << 10
)

var errDamaged = errors.New("the shared users are damaged")

// set is the shared users at one time. It never changes in place.
type set struct {
	Version int `json:"version"`
	// ID is random, from the start of sharing. It is empty in a value that says: nothing is shared.
	ID string `json:"id,omitzero"`
	// Serial rises with each change. It is at least the time in milliseconds, so a change after a
	// restore of etcd is newer than the changes that etcd has lost.
	Serial int64 `json:"serial,omitzero"`
	// Users has the lines of acl.Users.Lines. Names and patterns need not be UTF-8.
	Users  [][]byte         `json:"users,omitzero"`
	Logins map[string]login `json:"logins,omitzero"` // by node id
}

// key returns the key of the set in etcd.
func key(cfg *config.Config) string {
	if cfg.ClusterEnabled {
		return replgroup.KeyPrefix + "cluster-users"
	}
	return replgroup.KeyPrefix + "users/" + cfg.ClusterGroup
}

// decode parses a set. It returns nil if the value says that nothing is shared.
func decode(value []byte) (*set, error) {
	var s set
	switch err := json.Unmarshal(value, &s); {
	case s.Version > version:
		return nil, fmt.Errorf("the shared users have version %d, and this kevy reads only version %d: upgrade this node",
			s.Version, version)
	case err != nil || s.Version != version || s.ID != "" && len(s.Users) == 0:
		return nil, errDamaged
	case s.ID == "":
		return nil, nil
	}
	return &s, nil
}

// encode returns s as JSON. For nil that is the value which says that nothing is shared.
func (s *set) encode() []byte {
	if s == nil {
		s = &set{Version: version}
	}
	value, _ := json.Marshal(s) // no field can fail
	return value
}

// follows reports whether s is a later state of other. Both may be nil.
func (s *set) follows(other *set) bool {
	return s != nil && other != nil && s.ID == other.ID && s.Serial > other.Serial
}

// covers reports whether s is other or a later state of it. s may be nil.
func (s *set) covers(other *set) bool {
	return s != nil && s.ID == other.ID && s.Serial >= other.Serial
}

// users returns the set as a table.
func (s *set) users() (*acl.Users, error) {
	lines := make([]string, len(s.Users))
	for i, line := range s.Users {
		lines[i] = string(line)
	}
	return acl.Parse("a shared user", lines)
}

// linesOf returns a table for set.Users.
func linesOf(users *acl.Users) (lines [][]byte) {
	for _, line := range users.Lines() {
		lines = append(lines, []byte(line))
	}
	return lines
}

// sumOf returns a text that is the same for tables with equal users. The order of a user's
// passwords does not count.
func sumOf(users *acl.Users) string {
	h := sha256.New()
	for _, u := range users.All() {
		_, _ = fmt.Fprintln(h, describe(u)) // a hash has no errors
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

// describe returns a text that is the same for equal users.
func describe(u *acl.User) string {
	var rules []string
	for rule := range strings.SplitSeq(u.String(), " ") {
		if !strings.HasPrefix(rule, "#") {
			rules = append(rules, stablequote.String(rule))
		}
	}
	return fmt.Sprintf("%s %s %s", stablequote.String(u.Name), u.PasswordDigest(), rules)
}

func pathOf(cfg *config.Config) string { return filepath.Join(cfg.Dir, FileName) }

// Restore gives a table the users that the node has stored, if it shares users and has stored any.
func Restore(users *acl.Users, cfg *config.Config) error {
	_, err := restore(users, cfg)
	return err
}

func restore(users *acl.Users, cfg *config.Config) (*set, error) {
	if !cfg.InGroup() || !cfg.ClusterShareUsers {
		return nil, nil
	}
	value, err := os.ReadFile(pathOf(cfg))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	var stored *set
	var table *acl.Users
	value, intact := vfs.CutChecksum(value)
	if err == nil && !intact {
		err = errDamaged
	}
	if err == nil {
		stored, err = decode(value)
	}
	if stored != nil {
		table, err = stored.users()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w. Without this file, the node takes the users from etcd", pathOf(cfg), err)
	}
	if table != nil {
		users.Become(table, false)
	}
	return stored, nil
}
