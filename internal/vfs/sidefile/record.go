package sidefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"

	"github.com/kevydb/kevy/internal/vfs"
)

// ErrNewer is matched by the error for a record that a newer kevy has written.
var ErrNewer = errors.New("start the kevy that wrote it")

// Read reads the record with a name from a directory. Its error matches fs.ErrNotExist,
// vfs.ErrBadRecord or ErrNewer, unless the disk fails. With an error it returns the zero T.
func Read[T any](fsys vfs.FS, dir, name string) (zero T, err error) {
	file := path.Join(dir, name)
	text, err := vfs.ReadRecord[json.RawMessage](fsys, file)
	if err != nil {
		return zero, err
	}

	// A later version may have fields of other types, so its number is read first.
	var head struct{ Version int }
	if json.Unmarshal(text, &head) == nil && head.Version > Table[name].Version {
		return zero, fmt.Errorf("%s has version %d: %w", file, head.Version, ErrNewer)
	}
	var v T
	if json.Unmarshal(text, &v) != nil {
		return zero, fmt.Errorf("%s: %w", file, vfs.ErrBadRecord)
	}
	return v, nil
}

// Write durably replaces a record by the struct v, with the table's version. A crash leaves the old
// or the new record.
func Write[T any](fsys vfs.FS, dir, name string, v T) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return err
	}
	fields["version"] = strconv.AppendInt(nil, int64(Table[name].Version), 10)
	return vfs.ReplaceRecord(fsys, path.Join(dir, name), fields)
}

// FollowedRedis is the record FOLLOWED. It says which Redis a data directory has followed last.
type FollowedRedis struct {
	Addr string `json:"address"`
	// Wrote says that the directory has keys of its own, although its log does not show that: it has
	// become a replica again, or was restored.
	Wrote bool `json:"wrote,omitempty"`
}

// Cutover returns the record FOLLOWED for a restore or an archive of a directory. It returns nil
// unless the directory has taken the place of a Redis. follower says that it is a replica's now.
func Cutover(fsys vfs.FS, dir string, follower bool) *FollowedRedis {
	f, err := Read[FollowedRedis](fsys, dir, Followed)
	if err != nil || (follower && !f.Wrote) {
		return nil
	}
	return &FollowedRedis{Addr: f.Addr, Wrote: true}
}
