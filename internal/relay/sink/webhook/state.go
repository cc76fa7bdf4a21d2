package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/relay/sink"
)

const (
	lockPoll  = 5 * time.Millisecond
	lockLimit = 10 * time.Second
	draftEnd  = ".tmp"
)

// state is the content of the file NAME.position.
type state struct {
	Owner    string `json:"owner"` // random token of the relay that has claimed the name last
	Claim    int64  `json:"claim"` // grows with each claim
	Position string `json:"position"`
}

// stateFile holds the state of one relay name. The file is only replaced as a whole, under an flock
// on NAME.lock. So a reader needs no lock.
type stateFile struct{ dir, name string }

func (f stateFile) path() string { return filepath.Join(f.dir, f.name+".position") }

func (f stateFile) lockPath() string { return filepath.Join(f.dir, f.name+".lock") }

// read returns the stored state. If the file is missing, the state has no owner.
func (f stateFile) read() (s state, err error) {
	// A claim writes to the lock's file after the state, so that file is looked at first.
	lock, lockErr := os.Stat(f.lockPath())
	data, err := os.ReadFile(f.path())
	switch {
	case errors.Is(err, fs.ErrNotExist) && lockErr == nil && lock.Size() > 0:
		return state{Position: sink.Lost}, nil
	case errors.Is(err, fs.ErrNotExist):
		return s, nil
	case err != nil:
		return s, classify(err)
	case json.Unmarshal(data, &s) != nil || s.Owner == "":
		return s, fmt.Errorf("%w: %s is damaged, or is not a relay's position", sink.ErrPermanent, f.path())
	}
	return s, nil
}

// checkWritable tests the permissions for the directory, or for its nearest parent that exists.
func (f stateFile) checkWritable() error {
	for dir := f.dir; ; dir = filepath.Dir(dir) {
		err := unix.Access(dir, unix.W_OK|unix.X_OK)
		if err == nil {
			return nil
		}
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return classify(&fs.PathError{Op: "write to", Path: dir, Err: err})
		}
	}
}

// claim stores what next makes of the stored state, and removes the drafts of earlier relays.
func (f stateFile) claim(ctx context.Context, next func(stored state) (state, error)) (s state, err error) {
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return s, classify(err)
	}
	err = f.update(ctx, func(stored state) (draft string, err error) {
		if s, err = next(stored); err != nil {
			return "", err
		}

		// The lock is held, and the claim is granted. No relay can rename such a draft any more.
		entries, _ := os.ReadDir(f.dir) // a draft that stays does no harm
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), f.name+".position.") && strings.HasSuffix(e.Name(), draftEnd) {
				_ = os.Remove(filepath.Join(f.dir, e.Name()))
			}
		}
		return f.writeDraft(s)
	})
	if err != nil {
		return s, err
	}
	return s, classify(os.WriteFile(f.lockPath(), []byte("claimed\n"), 0o600))
}

// replace stores s if check accepts the stored state. It syncs before it takes the lock: a relay
// that is frozen inside the lock keeps a newer one waiting.
func (f stateFile) replace(ctx context.Context, s state, check func(stored state) error) error {
	draft, err := f.writeDraft(s)
	if err == nil {
		err = f.update(ctx, func(stored state) (string, error) { return draft, check(stored) })
	}
	if err != nil {
		_ = os.Remove(draft)
	}
	return err
}

// writeDraft writes and syncs the file that can take the place of the state's file.
func (f stateFile) writeDraft(s state) (path string, err error) {
	path = f.path() + "." + s.Owner + draftEnd
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err == nil {
		err = errors.Join(json.NewEncoder(file).Encode(s), file.Sync(), file.Close())
	}
	return path, classify(err)
}

// update calls choose under the lock, and renames the draft that choose returns.
func (f stateFile) update(ctx context.Context, choose func(stored state) (draft string, err error)) error {
	lock, err := f.lock(ctx)
	if err != nil {
		return err
	}

	// The lock makes the read and the rename one step for other relays.
	var draft string
	stored, err := f.read()
	if err == nil {
		draft, err = choose(stored)
	}
	if err == nil {
		err = classify(os.Rename(draft, f.path()))
	}
	_ = lock.Close() // nothing was written to it
	if err != nil {
		return err
	}

	// The rename is durable only after the directory is synced.
	dir, err := os.Open(f.dir)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// lock waits for the lock. Closing the returned file releases the lock.
func (f stateFile) lock(ctx context.Context) (*os.File, error) {
	file, err := os.OpenFile(f.lockPath(), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, classify(err)
	}
	for limit := time.Now().Add(lockLimit); ; time.Sleep(lockPoll) {
		if err = unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err == nil {
			return file, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || ctx.Err() != nil || time.Now().After(limit) {
			return nil, errors.Join(&fs.PathError{Op: "lock", Path: file.Name(), Err: err}, file.Close())
		}
	}
}

// classify marks the errors of files that only a person can cure. A full disk is not one of them.
func classify(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EROFS) || errors.Is(err, unix.ENOTDIR) {
		return fmt.Errorf("%w: --state-dir: %w", sink.ErrPermanent, err)
	}
	return err
}
