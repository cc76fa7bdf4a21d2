package jsonl

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kevydb/kevy/internal/relay/sink"
)

const fileMode = 0o640

// file is the sink for a file. It holds nothing open between calls.
type file struct {
	given string // the path in the URL
	name  string
	log   *slog.Logger
	buf   []byte

	// Set by Claim.
	path     string // without symbolic links, so that all relays of the file use one lock
	owner    string
	number   int64 // of the claim
	position string
}

func (s *file) Close() error { return nil }

// classify makes permanent the errors that only a person can mend. A full disk is not among them.
func classify(err error) error {
	for _, permanent := range []error{fs.ErrPermission, unix.EROFS, unix.ENOTDIR, unix.EISDIR, unix.ENAMETOOLONG} {
		if errors.Is(err, permanent) {
			return fmt.Errorf("%w: %w", sink.ErrPermanent, err)
		}
	}
	return err
}

// resolve returns the file's real path, after it has checked that the relay can write there. Like
// Linux, it follows at most 40 links.
func (s *file) resolve() (string, error) {
	if info, err := os.Stat(s.given); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%w: %s is not a regular file; for a pipe, use --to -", sink.ErrPermanent, s.given)
	}

	// A link keeps its meaning while its target is rotated away.
	path := s.given
	for range 40 {
		dir, err := filepath.EvalSymlinks(filepath.Dir(path))
		if err != nil {
			return "", fmt.Errorf("%w: the directory of %s: %w", sink.ErrPermanent, path, err)
		}
		path = filepath.Join(dir, filepath.Base(path))
		target, err := os.Readlink(path)
		if err != nil { // not a link, or nothing is there yet
			return path, errors.Join(checkWritable(path), checkWritable(path+ownerSuffix))
		}
		path = target
		if !filepath.IsAbs(target) {
			path = filepath.Join(dir, target)
		}
	}
	return "", fmt.Errorf("%w: %s: %w", sink.ErrPermanent, s.given, unix.ELOOP)
}

// checkWritable returns an error unless the process can open the file, or create it.
func checkWritable(path string) error {
	err := unix.Access(path, unix.R_OK|unix.W_OK)
	if errors.Is(err, fs.ErrNotExist) {
		err = unix.Access(filepath.Dir(path), unix.W_OK)
	}
	if err != nil {
		return &fs.PathError{Op: "write", Path: path, Err: err}
	}
	return nil
}

// Check takes no lock, so it never delays a relay.
func (s *file) Check(context.Context) (string, error) {
	path, err := s.resolve()
	if err != nil {
		return "", classify(err)
	}
	position, _, err := s.inspect(path)
	return position, classify(err)
}

// inspect returns the position, and how many bytes of the file are committed.
func (s *file) inspect(path string) (position string, end int64, err error) {
	var last mark
	err = withFile(path, func(f *os.File, size int64) (err error) {
		last, end, err = lastCommit(f, size)
		return err
	})

	// A file without a commit is new or rotated. Then the copy in PATH.position counts.
	if err == nil && end == 0 {
		err = withFile(path+ownerSuffix, func(f *os.File, _ int64) (err error) {
			if last, err = readOwner(f); errors.Is(err, errDamagedOwner) {
				return fmt.Errorf("%w: %w; remove the file to start a new relay", sink.ErrPermanent, err)
			}
			return err
		})
	}

	// The position of a relay with another name must not be taken over.
	if err == nil && last.Name != "" && last.Name != s.name {
		err = fmt.Errorf("%w: %s belongs to the relay %q, not to %q", sink.ErrPermanent, path, last.Name, s.name)
	}
	return last.Position, end, err
}

// withFile calls read with the open file, if the file exists.
func withFile(path string, read func(f *os.File, size int64) error) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := read(f, info.Size()); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func (s *file) Claim(ctx context.Context) (string, error) {
	if err := s.claim(ctx); err != nil {
		return "", classify(err)
	}
	return s.position, nil
}

// claim makes this relay the owner of the file, and reads the position.
func (s *file) claim(ctx context.Context) (err error) {
	if s.path, err = s.resolve(); err != nil {
		return err
	}

	// A file that is refused gets no PATH.position.
	if _, err := os.Stat(s.path + ownerSuffix); err != nil {
		if _, _, err := s.inspect(s.path); err != nil {
			return err
		}
	}

	// Only a relay's first claim takes the file over. A later one is fenced if another relay has come
	// since. A damaged PATH.position names no owner, and is written again below.
	lock, err := lockOwner(ctx, s.path, s.log)
	if err != nil {
		return err
	}
	defer lock.Close()
	held, err := readOwner(lock)
	if err != nil && !errors.Is(err, errDamagedOwner) {
		return err
	}
	if s.owner != "" && s.fencedBy(held) {
		return sink.ErrFenced
	}

	// Under the lock no commit is under way, so whatever follows the last position line can go.
	position, end, err := s.inspect(s.path)
	if err != nil {
		return err
	}
	s.position = position
	if err := s.repair(end); err != nil {
		return err
	}

	// The stored token fences the relay before this one.
	if s.owner == "" {
		s.owner = rand.Text()
	}
	s.number = max(s.number+1, held.Claim+1, time.Now().UnixMilli()) // grows also if the file was removed
	return errors.Join(writeOwner(lock, mark{s.name, s.owner, s.number, position}), lock.Sync())
}

// fencedBy reports whether PATH.position names a newer relay. A lower claim is that of a backup.
func (s *file) fencedBy(held mark) bool {
	return held.Owner != "" && held.Owner != s.owner && (held.Claim == 0 || held.Claim >= s.number)
}

// repair cuts off what is not committed. It syncs the rest, which a killed relay may not have done.
func (s *file) repair(end int64) error {
	f, size, err := s.openForAppend()
	if err != nil {
		return err
	}
	defer f.Close()
	if size > end {
		s.log.Info("removing an incomplete commit", "file", s.path, "bytes", size-end)
		if err := f.Truncate(end); err != nil {
			return err
		}
	}

	// A file always begins with a position line.
	if min(size, end) == 0 {
		return s.begin(f)
	}
	return f.Sync()
}

func (s *file) openForAppend() (f *os.File, size int64, err error) {
	if f, err = os.OpenFile(s.path, os.O_RDWR|os.O_APPEND|os.O_CREATE, fileMode); err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}

// begin writes the first line of an empty file, and makes the file's name durable.
func (s *file) begin(f *os.File) error {
	if err := appendAll(f, mark{Name: s.name, Position: s.position}.line()); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(s.path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// appendAll appends and syncs. After a failure it removes what it has written: that frees a full
// disk, and a later claim does not trust bytes whose fsync has failed.
func appendAll(f *os.File, b []byte) error {
	n, err := f.Write(b)
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		if info, statErr := f.Stat(); statErr == nil {
			return errors.Join(err, f.Truncate(max(info.Size()-int64(n), 0)))
		}
	}
	return err
}

func (s *file) Commit(ctx context.Context, events []sink.Event, position string) error {
	return classify(s.commit(ctx, events, position))
}

// commit appends the events and their position line, if this relay still owns the file.
func (s *file) commit(ctx context.Context, events []sink.Event, position string) error {
	if s.owner == "" {
		return errors.New("the file is not claimed")
	}

	// The lines are ready before the lock is taken, so that it is held briefly.
	last := mark{Name: s.name, Position: position}.line()
	s.buf = append(lines(s.buf, events, len(last)), last...)

	// The token is compared under the lock, so no claim can come between the test and the write.
	lock, err := lockOwner(ctx, s.path, s.log)
	if err != nil {
		return err
	}
	defer lock.Close()
	switch held, err := readOwner(lock); {
	case err != nil:
		return fmt.Errorf("%s: %w", lock.Name(), err)
	case held.Owner == "":
		return fmt.Errorf("%s was removed or emptied", lock.Name())
	case s.fencedBy(held):
		return sink.ErrFenced
	case held.Owner != s.owner:
		return fmt.Errorf("%s: %w", lock.Name(), sink.ErrMoved)
	}

	// The file is opened for each commit, and must end where this relay has left it. An idle relay
	// tests that too.
	f, size, err := s.openForAppend()
	if err != nil {
		return err
	}
	defer f.Close()
	if size == 0 {
		err = s.begin(f) // the file was rotated
	} else {
		err = s.checkEnd(f, size)
	}
	if err != nil || len(events) == 0 && position == s.position {
		return err
	}

	// The fsync of the file commits. The copy of the position is needed only after a rotation.
	if err := appendAll(f, s.buf); err != nil {
		return err
	}
	s.position = position
	return writeOwner(lock, mark{s.name, s.owner, s.number, position})
}

// checkEnd returns an error unless the file ends with the relay's position. The next claim then
// finds out what has happened, such as a restore from a backup.
func (s *file) checkEnd(f *os.File, size int64) error {
	want := mark{Name: s.name, Position: s.position}.line()
	got := make([]byte, min(size, int64(len(want))))
	if _, err := f.ReadAt(got, size-int64(len(got))); err != nil {
		return fmt.Errorf("%s: %w", s.path, err)
	}
	if !bytes.Equal(got, want) {
		return fmt.Errorf("another program has changed %s", s.path)
	}
	return nil
}
