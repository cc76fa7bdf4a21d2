package jsonl

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"math"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// ownerSuffix makes the name of the file that has the lock, the owner and a copy of the position.
const ownerSuffix = ".position"

// lockOwner opens PATH.position and waits for its lock. Closing the file releases the lock.
func lockOwner(ctx context.Context, path string, log *slog.Logger) (*os.File, error) {
	f, err := os.OpenFile(path+ownerSuffix, os.O_RDWR|os.O_CREATE, fileMode)
	if err != nil {
		return nil, err
	}
	if flock(f, unix.LOCK_EX|unix.LOCK_NB) == nil {
		return f, nil
	}

	// Polling would rarely hit the moment between two commits of a busy relay.
	locked := make(chan struct{})
	go func() { err = flock(f, unix.LOCK_EX); close(locked) }()
	warning := time.AfterFunc(5*time.Second, func() {
		log.Warn("waiting for another relay to finish its commit; end that process if it is stopped", "lock", f.Name())
	})
	defer warning.Stop()

	// flock can't be interrupted. If ctx ends first, a goroutine releases the lock when it comes.
	select {
	case <-locked:
		if err != nil {
			return nil, errors.Join(&os.PathError{Op: "flock", Path: f.Name(), Err: err}, f.Close())
		}
		return f, nil
	case <-ctx.Done():
		go func() { <-locked; _ = f.Close() }()
		return nil, ctx.Err()
	}
}

func flock(f *os.File, how int) error {
	for {
		if err := unix.Flock(int(f.Fd()), how); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// errDamagedOwner says that PATH.position does not begin with a position line.
var errDamagedOwner = errors.New("it has no position line")

// readOwner returns the line of PATH.position. An empty file gives the zero mark.
func readOwner(f *os.File) (mark, error) {
	line, err := bufio.NewReader(io.NewSectionReader(f, 0, math.MaxInt64)).ReadBytes('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return mark{}, err
	}
	m, ok := parseMark(line)
	if !ok && len(line) > 0 {
		return mark{}, errDamagedOwner
	}
	return m, nil
}

// writeOwner overwrites the line in place, because the lock belongs to the file, not to its name.
func writeOwner(f *os.File, m mark) error {
	line := m.line()
	if _, err := f.WriteAt(line, 0); err != nil {
		return err
	}
	return f.Truncate(int64(len(line)))
}
