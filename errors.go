package kevy

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/snapshot"
)

// Error is an error reply of a command, with the text that Redis uses. The text begins with a code,
// such as "WRONGTYPE Operation against ...".
type Error string

// Error implements error.
func (e Error) Error() string { return string(e) }

// Code returns the first word of the text. Most errors have a code of their own, such as WRONGTYPE
// or NOGROUP. The others have the code ERR.
func (e Error) Code() string {
	code, _, _ := strings.Cut(string(e), " ")
	return code
}

// Is makes errors.Is(e, target) true if the text of e begins with target. So a code is enough to
// test for: errors.Is(err, kevy.Error("NOGROUP")).
func (e Error) Is(target error) bool {
	class, ok := errors.AsType[Error](target)
	if !ok || class == "" {
		return false
	}
	rest, ok := strings.CutPrefix(string(e), string(class))
	return ok && (rest == "" || rest[0] == ' ' || rest[0] == ':')
}

// Errors of commands, for errors.Is.
const (
	// ErrWrongType is returned by a command for another type than the key has, such as LPush for a
	// hash.
	ErrWrongType = Error("WRONGTYPE")
	// ErrOutOfMemory is returned for a write if the system has no memory left, or if
	// Config.MaxMemory is reached and no key can be evicted. Nothing has changed.
	ErrOutOfMemory = Error("OOM")
	// ErrDiskFull is returned for a write if there is no space for it on the disk. Nothing has
	// changed, and writes work again soon after there is space. Open and Snapshot return it too.
	ErrDiskFull = Error("MISCONF The log's disk is full")
	// ErrReadOnly is returned for a write to a replica, or to a store with Config.ReadOnly.
	ErrReadOnly = Error(engine.ReadOnly)
)

// Errors of the package, for errors.Is.
var (
	// ErrClosed is returned by every operation after Close.
	ErrClosed = errors.New("kevy: the store is closed")
	// ErrTxDone is returned by the methods of a Tx after its Update or View has ended.
	ErrTxDone = errors.New("kevy: the transaction is over")
	// ErrTxReadOnly is returned for a write in a View.
	ErrTxReadOnly = errors.New("kevy: a View only reads: use Update")
	// ErrInTx is returned by a method of a Store that is called inside the function of Update or
	// View. There only the methods of the Tx work.
	ErrInTx = errors.New("kevy: a method of the Store was called inside Update or View: use the Tx")
	// ErrInUse is returned by Open if a store or a server has the directory open, in this process
	// or in another one.
	ErrInUse = vfs.ErrLocked
	// ErrDamaged is returned by Open if the data can't be read. The text says where the damage is
	// and which command helps. Open has changed nothing.
	ErrDamaged = errors.New("kevy: the data is damaged")
	// ErrNoPoint is returned by RestorePoint for a state that the directory never had or no longer
	// keeps.
	ErrNoPoint = history.ErrNoPoint
)

// classified is an error with a class that errors.Is finds. The class is not part of the text.
type classified struct {
	error
	class error
}

// Is reports whether target is the class.
func (e *classified) Is(target error) bool { return target == e.class }

// Unwrap returns the error.
func (e *classified) Unwrap() error { return e.error }

// failed describes an error of the disk or of stored data. doing is what failed.
func failed(doing string, err error) error {
	text := fmt.Errorf("kevy: %s: %w", doing, err)
	switch {
	case errors.Is(err, ErrInUse):
		return &classified{fmt.Errorf("kevy: %s: a store or a server has it open already", doing), ErrInUse}
	case errors.Is(err, log.ErrDiskFull), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return &classified{text, ErrDiskFull}
	case errors.Is(err, log.ErrCorrupt), errors.Is(err, snapshot.ErrCorrupt), errors.Is(err, history.ErrDamaged):
		return &classified{text, ErrDamaged}
	}
	return text
}
