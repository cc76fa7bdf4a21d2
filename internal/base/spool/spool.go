// Package spool sorts more records than the memory holds. Records arrive in sorted runs, and leave
// in one order. The first megabyte stays in memory, so a small result needs no writable directory.
// The rest goes to a file in TMPDIR, which has no name and so never outlives the process.
package spool

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// bufferBytes is how much is kept in memory before it is written to the file.
const bufferBytes = 1 << 20

// Spool has the records. The zero value is empty. It belongs to one goroutine, which closes it.
type Spool struct {
	file    *os.File // nil while all records fit the buffer
	written int64    // bytes in the file
	buffer  []byte   // the bytes after those
	ends    []int64  // of the runs
}

// Add appends a record to the present run. REQUIRES: key is not less than the run's other keys.
func (s *Spool) Add(key, value []byte) error {
	for _, part := range [][]byte{key, value} {
		s.buffer = append(binary.AppendUvarint(s.buffer, uint64(len(part))), part...)
	}
	if len(s.buffer) < bufferBytes {
		return nil
	}
	return s.flush()
}

// flush moves the buffer to the file.
func (s *Spool) flush() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "kevy-spool-"); err == nil {
			err = os.Remove(s.file.Name())
		}
	}
	if err == nil {
		_, err = s.file.Write(s.buffer)
	}
	if err != nil {
		return fmt.Errorf("sorting the result needs a directory with room in TMPDIR: %w", err)
	}
	s.written, s.buffer = s.written+int64(len(s.buffer)), s.buffer[:0]
	return nil
}

// EndRun ends the present run.
func (s *Spool) EndRun() { s.ends = append(s.ends, s.written+int64(len(s.buffer))) }

// run reads the records of one run. Only the key of its next record is in memory.
type run struct {
	r   *bufio.Reader
	key []byte
}

// read reads a key or a value into the memory of to.
func (r *run) read(to []byte) ([]byte, error) {
	n, err := binary.ReadUvarint(r.r)
	if err != nil {
		return nil, err
	}
	to = slices.Grow(to[:0], int(n))[:n]
	_, err = io.ReadFull(r.r, to)
	return to, err
}

// Each calls f with the records of all ended runs, in the order of their keys. Records of one run
// with the same key keep their order. The arguments are valid until f returns.
func (s *Spool) Each(f func(key, value []byte) error) error {
	var all io.ReaderAt = bytes.NewReader(s.buffer)
	if s.file != nil {
		if err := s.flush(); err != nil {
			return err
		}
		all = s.file
	}

	// The queue has the runs that are not at their end, by their next key.
	var queue []*run
	enqueue := func(r *run) (err error) {
		if r.key, err = r.read(r.key); errors.Is(err, io.EOF) {
			return nil
		}
		at, _ := slices.BinarySearchFunc(queue, r.key, func(x *run, key []byte) int { return bytes.Compare(x.key, key) })
		queue = slices.Insert(queue, at, r)
		return err
	}
	var start int64
	for _, end := range s.ends {
		if err := enqueue(&run{r: bufio.NewReader(io.NewSectionReader(all, start, end-start))}); err != nil {
			return err
		}
		start = end
	}

	var value []byte
	var err error
	for err == nil && len(queue) > 0 {
		r := queue[0]
		queue = slices.Delete(queue, 0, 1)
		if value, err = r.read(value); err == nil {
			err = f(r.key, value)
		}
		if err == nil {
			err = enqueue(r)
		}
	}
	return err
}

// Close frees the file.
func (s *Spool) Close() {
	if s.file != nil {
		s.file.Close()
	}
}
