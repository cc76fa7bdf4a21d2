package log

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"syscall"
)

// Classes of errors, for errors.Is.
var (
	// ErrCorrupt: stored bytes are not what was written. Damage is never skipped.
	ErrCorrupt = errors.New("log: corrupt")
	// ErrVersion: the data has a format version that this program does not know.
	ErrVersion = errors.New("log: unknown format version")
	// ErrDiskFull: there is no space for more frames. The error is not sticky: the log takes frames
	// again when there is space. It wraps ENOSPC. Other temporary failures match ErrDiskFull too:
	// see WaitError.
	ErrDiskFull error = diskFullError{}
	// ErrAhead: the cursor is beyond the tail of its generation.
	ErrAhead = errors.New("log: cursor ahead of the stream")
	// ErrGone: the frames at the cursor are not in this log, or not any more.
	ErrGone = errors.New("log: frames are no longer in the log")
	// ErrClosed: the log was closed.
	ErrClosed = errors.New("log: closed")
	// ErrReadOnly: the log was opened with OpenReadOnly.
	ErrReadOnly = errors.New("log: opened read-only")
	// ErrFailed: an earlier write or fsync failed, and the log takes no more frames.
	ErrFailed = errors.New("log: failed")
	// ErrNoManifest: the directory has no manifest. Either the manifest was lost, or kevy did not
	// make the directory. ErrNoManifest wraps fs.ErrNotExist.
	ErrNoManifest error = noManifestError{}
)

type diskFullError struct{}

func (diskFullError) Error() string { return "log: no space left on the disk" }

// Unwrap makes errors.Is(ErrDiskFull, syscall.ENOSPC) true.
func (diskFullError) Unwrap() error { return syscall.ENOSPC }

type noManifestError struct{}

func (noManifestError) Error() string { return "log: no MANIFEST" }

// Unwrap makes errors.Is(ErrNoManifest, fs.ErrNotExist) true.
func (noManifestError) Unwrap() error { return fs.ErrNotExist }

// passing are the conditions that can end without a restart: no space, no quota, no file
// descriptor, no memory.
var passing = []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}

// passes reports whether the cause of err may end by itself, so that the same step can succeed
// later.
func passes(err error) bool {
	return slices.ContainsFunc(passing, func(e error) bool { return errors.Is(err, e) })
}

// WaitError says that the log refuses a step for now, and why. It matches ErrDiskFull whatever the
// cause is, so that callers can tell a temporary failure from a permanent one.
type WaitError struct{ Err error }

// Error describes the error.
func (e *WaitError) Error() string { return "log: refused for now: " + e.Err.Error() }

// Unwrap returns the cause.
func (e *WaitError) Unwrap() error { return e.Err }

// Is makes every WaitError match ErrDiskFull.
func (e *WaitError) Is(target error) bool { return target == ErrDiskFull }

// waiting returns the error for a step that err has stopped for now. For a full disk that is
// ErrDiskFull itself, for other causes a WaitError.
func waiting(err error) error {
	if errors.Is(err, ErrDiskFull) {
		return err
	}
	if errors.Is(err, syscall.ENOSPC) {
		return ErrDiskFull
	}
	return &WaitError{err}
}

// ResyncError says that the feed no longer serves a cursor: the cursor is not of the current
// generation, or its offset is below the base. The consumer must read the whole state again, and
// then continue from {Generation, Tail}.
type ResyncError struct {
	Generation uint64 // the current generation
	Tail       uint64 // its appended tail
}

// Error describes the error.
func (e *ResyncError) Error() string {
	return fmt.Sprintf("log: cursor out of the stream, resume from %d:%d", e.Generation, e.Tail)
}

// CorruptError says where stored data is damaged. If it wraps ErrVersion, the data is not damaged
// but of an unknown version.
type CorruptError struct {
	File     string // path
	Position int64  // byte in File; -1: the file as a whole
	Cursor   Cursor // the frame that should be there; zero: the place is not in a frame
	Err      error  // what is wrong; matches ErrCorrupt or ErrVersion
}

// Error says what is wrong and where.
func (e *CorruptError) Error() string {
	s := e.File
	if e.Position >= 0 {
		s = fmt.Sprintf("%s at byte %d", s, e.Position)
	}
	if e.Cursor != (Cursor{}) {
		s = fmt.Sprintf("%s (frame %v)", s, e.Cursor)
	}
	return fmt.Sprintf("%v: %s", e.Err, s)
}

// Unwrap returns the cause.
func (e *CorruptError) Unwrap() error { return e.Err }

// Advise adds to an error about a damaged directory what the user can do. An error about the
// manifest already says so and stays as it is, as does an error about an unknown version. dir is
// the name of the directory as the user types it.
func Advise(err error, dir string) error {
	damage, ok := errors.AsType[*CorruptError](err)
	if ok && (path.Base(damage.File) == manifestName || !errors.Is(damage, ErrCorrupt)) {
		return err
	}
	return fmt.Errorf("%w; kevy verify %s lists all damage, kevy restore --from %s --to NEWDIR --before-damage "+
		"makes a new directory with the newest undamaged state", err, dir, dir)
}

// corruption describes damage. It matches ErrCorrupt.
type corruption string

func (c corruption) Error() string { return "log: corrupt: " + string(c) }

// Is makes every corruption match ErrCorrupt.
func (c corruption) Is(target error) bool { return target == ErrCorrupt } //nolint:errorlint // identity is meant

func corruptf(format string, args ...any) error { return corruption(fmt.Sprintf(format, args...)) }

// failedError is the sticky error of a log. It matches ErrFailed and its cause.
type failedError struct {
	op  string
	err error
}

func (e *failedError) Error() string   { return "log: failed: " + e.op + ": " + e.err.Error() }
func (e *failedError) Unwrap() []error { return []error{ErrFailed, e.err} }

// syncError is a failed fsync whose bytes can't be written again. If the cause is one that may
// pass, Unwrap hides it: callers must not wait for this error to end.
type syncError struct {
	name string
	err  error
}

func (e *syncError) Error() string { return "fsync of " + e.name + ": " + e.err.Error() }

func (e *syncError) Unwrap() error {
	if passes(e.err) {
		return nil
	}
	return e.err
}
