package fromredis

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/state"
)

// part is one of the files to read, in order.
type part struct {
	path string
	aof  bool // the file has commands, possibly after an RDB file
	last bool // the last file; it may end within a command
}

// These are the bounds of a group that restores values.
const (
	groupKeys  = 128
	groupBytes = 1 << 20
)

// typeOf returns the type that a value of an RDB file gets.
func typeOf(kind rdb.Kind) state.Type {
	//exhaustive:enforce
	switch kind {
	case rdb.String:
		return state.TypeString
	case rdb.List:
		return state.TypeList
	case rdb.Set:
		return state.TypeSet
	case rdb.ZSet:
		return state.TypeZSet
	case rdb.Hash:
		return state.TypeHash
	case rdb.Stream:
		return state.TypeStream
	}
	return state.TypeNone
}

// reading is one pass over the files.
type reading struct {
	leftOutKeys *LeftOutKeys // may be nil

	ctx   context.Context
	o     *Options
	r     *Result
	dbs   *databases
	to    target    // nil: only check
	group []request // RESTORE commands that are not yet applied
	held  int       // size of group in bytes
	read  int64     // size of the files before the present one

	pieces command.Pieces // of the large value that is being read
}

// all reads all files in order.
func (p *reading) all(files []part, phase string) error {
	var total int64
	for i := range files {
		if fi, err := os.Stat(files[i].path); err == nil { // reading the file reports an error
			total += fi.Size()
		}
	}
	p.o.Meter.Begin(phase, uint64(total))

	s := &stream{to: p.to, dbs: p.dbs, leaveOut: p.o.omit(p.r)}
	for i := range files {
		if err := p.file(&files[i], s); err != nil {
			return fmt.Errorf("%s: %w", files[i].path, err)
		}
	}
	p.r.Commands, p.r.Skipped, p.r.Databases = s.applied, s.skipped, p.dbs.used
	return nil
}

// file reads one file: an RDB file, commands, or both in this order.
func (p *reading) file(f *part, s *stream) error {
	file, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // only read
	fi, err := file.Stat()
	switch {
	case err != nil:
		return err
	case !fi.Mode().IsRegular():
		return errors.New("not a regular file")
	}
	defer func() { p.read += fi.Size() }()

	// An append-only file may begin with an RDB file, as Redis writes it.
	in := bufio.NewReaderSize(file, 256<<10)
	at := int64(0)
	head, _ := in.Peek(rdb.HeaderBytes) // reading will return the error again
	if !f.aof || rdb.IsFile(head) {
		if at, err = p.rdb(in); err != nil {
			return err
		}
	}

	// Bytes after the end of a plain RDB file may be commands, which must not be dropped silently.
	if f.aof {
		return p.commands(f, s, in, at, fi.Size())
	}
	if at < fi.Size() {
		return fmt.Errorf("byte %d: the RDB file ends here, and %d bytes follow (--aof: if they are commands)", at,
			fi.Size()-at)
	}
	return nil
}

// rdb reads an RDB file and returns its length.
func (p *reading) rdb(in *bufio.Reader) (int64, error) {
	f, err := rdb.NewFile(in)
	if err != nil {
		return 0, err
	}
	if p.o.LeaveOut {
		f.LeaveOut = func(e *rdb.FileError) {
			what := e.Reason
			if e.Key != nil {
				what = fmt.Sprintf("key %.60q: %s", e.Key, e.Reason)
				p.leftOutKeys.add(e.Key)
			}
			p.r.leaveOut(what)
		}
	}

	if _, ok := p.to.(pieceTarget); ok || p.to == nil {
		f.Pieces = func(rec *rdb.Record, piece *rdb.Piece) error {
			p.o.Meter.At(uint64(p.read + f.Offset()))
			return p.piece(rec, piece)
		}
	}

	for {
		rec, err := f.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = p.ctx.Err()
		}
		if err == nil {
			err = p.record(rec)
		}
		if errors.Is(err, rdb.ErrForeign) && !p.o.LeaveOut {
			err = fmt.Errorf("%w %s", err, leaveHint)
		}
		if err != nil {
			return f.Offset(), err
		}
		p.o.Meter.At(uint64(p.read + f.Offset()))
	}
	p.r.Version, p.r.Aux, p.r.Empty = f.Version(), f.Aux(), f.Empty()
	err = p.flush()
	if _, far := p.to.(remote); far && err == nil {
		err = p.to.settle()
	}
	return f.Offset(), err
}

// record counts a record and adds the command that restores it.
func (p *reading) record(rec *rdb.Record) error {
	if rec.Function != nil {
		p.r.Libraries++
		return p.add(0, [][]byte{[]byte("FUNCTION"), []byte("LOAD"), []byte("REPLACE"), bytes.Clone(rec.Function)})
	}
	db, taken, err := p.dbs.target(rec.DB)
	if err != nil {
		return err
	}
	if !taken {
		p.r.Others[strconv.FormatUint(rec.DB, 10)]++
		return nil
	}

	// Expired keys are imported too. Later commands may extend their TTL, or a primary sends their
	// DEL.
	p.r.Values[typeOf(rec.Kind).String()]++
	if rec.Deadline != 0 {
		p.r.Deadlines++
		if rec.Deadline <= p.o.Now() {
			p.r.Overdue++
		}
	}
	if p.to == nil || rec.Payload == nil {
		return nil
	}
	return p.add(db, p.restoreArgs(rec))
}

// restoreArgs returns the RESTORE command for a record.
func (p *reading) restoreArgs(rec *rdb.Record) [][]byte {
	// The record's memory is reused for the next one. ABSTTL keeps the expiry time, however long the
	// import takes.
	args := [][]byte{
		[]byte("RESTORE"), bytes.Clone(rec.Key), strconv.AppendInt(nil, rec.Deadline, 10), bytes.Clone(rec.Payload),
		[]byte("ABSTTL"),
	}
	if p.o.Replace {
		args = append(args, []byte("REPLACE"))
	}
	switch {
	case rec.Idle >= 0:
		args = append(args, []byte("IDLETIME"), strconv.AppendInt(nil, rec.Idle, 10))
	case rec.Freq >= 0:
		args = append(args, []byte("FREQ"), strconv.AppendInt(nil, int64(rec.Freq), 10))
	}
	return args
}

// add adds a command in the database db to the present group. A full group is applied.
func (p *reading) add(db int, args [][]byte) error {
	if p.to == nil {
		return nil
	}
	p.group = append(p.group, request{db, args})
	for _, a := range args {
		p.held += len(a)
	}
	if len(p.group) < groupKeys && p.held < groupBytes {
		return nil
	}
	return p.flush()
}

// flush applies the present group and waits until it is safe. For a server that would take a round
// trip, so there the end of the file waits for all groups.
func (p *reading) flush() error {
	if len(p.group) == 0 {
		return nil
	}
	err := p.to.apply(log.ByRestore, p.group)
	clear(p.group)
	p.group, p.held = p.group[:0], 0
	if _, far := p.to.(remote); far {
		return err
	}
	return errors.Join(err, p.to.settle())
}

// settleEvery is the number of commands after which the target is asked to make everything safe.
const settleEvery = 1024

// commands reads the commands of an append-only file, beginning at offset at.
func (p *reading) commands(f *part, s *stream, in *bufio.Reader, at, size int64) error {
	q := newRequests(in)
	whole := at // offset after the last complete group
	for n := 1; ; n++ {
		begin := at + q.at()
		args, err := q.next()
		if err != nil && hasConvertedLineEnds(f.path, begin) {
			return fmt.Errorf("byte %d: %w", begin, errLineEnds)
		}

		// The file may end only between groups. A crash of Redis can leave half a command or
		// transaction.
		if errors.Is(err, io.EOF) && s.atRest() {
			break
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return p.tail(f, s, Tail{File: f.path, Offset: whole, Bytes: size - whole})
		}
		if err == nil {
			err = p.ctx.Err()
		}
		if err == nil {
			err = s.take(args)
		}
		if err != nil {
			return fmt.Errorf("byte %d: the command that follows: %w", whole, err)
		}

		if s.atRest() {
			whole = at + q.at()
		}

		// Settling now and then bounds what waits for the disk, and reports errors early.
		if n%settleEvery == 0 && p.to != nil {
			if err := p.to.settle(); err != nil {
				return err
			}
		}
		p.o.Meter.At(uint64(p.read + at + q.at()))
	}
	if p.to == nil {
		return nil
	}
	return p.to.settle()
}

// tail decides what to do if a file ends within a command or transaction.
func (p *reading) tail(f *part, s *stream, t Tail) error {
	if !f.last || !p.o.Truncated {
		why := "--truncated imports what is before"
		if !f.last {
			why = "only the last file of an append-only log may"
		}
		return fmt.Errorf("byte %d: the file ends within a command or transaction that begins here (%d bytes): %s", t.Offset,
			t.Bytes, why)
	}
	s.rewind()
	p.r.Tail = &t
	return nil
}
