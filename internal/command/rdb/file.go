package rdb

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/base/longcopy"
	"github.com/kevydb/kevy/internal/base/threshold"
)

// The format of an RDB file:
//
//	file    = "REDIS" | version (4 digits), or "VALKEY" | version (3 digits) | records | 255
//	        | CRC64 of all bytes before (8, little-endian; from version 5 on; 0: not computed)
//	record  = [252 | unix ms (8)] [253 | unix s (4)] [248 | idle s] [249 | counter (1)]
//	          [241] [243 | metadata] type (1) | key | value
//	        | 254 | database, for the records that follow
//	        | 251 | keys | keys with a deadline | 244 | slot | keys | keys with a deadline
//	        | 250 | name | value | 245 | code of a library of functions | 247 | data of a module
//
// Modules can attach metadata to a key: number (1) | for each its class (4) and what the module has
// written. In a file of Valkey, 243 means that slots were being migrated when the file was written.
// 241 protects a key from eviction. kevy has no such mark, and takes the key without it.
const (
	opFirst        = 224 // lower numbers are types of values
	opNoEvict      = 241
	opTemplate     = 242 // in a file of Valkey: a command that ran during the save
	opKeyMeta      = 243
	opSlotInfo     = 244
	opFunction     = 245
	opFunctionOld  = 246 // from a version before the release of 7.0
	opModuleAux    = 247
	opIdle         = 248
	opFreq         = 249
	opAux          = 250
	opResizeDB     = 251
	opExpireMS     = 252
	opExpireS      = 253
	opSelectDB     = 254
	opEOF          = 255
	typeModule     = 6
	typeModule2    = 7
	checksumSince  = 5
	eagerBytes     = 1 << 20 // memory allocated at once for an announced length; more only as data arrives
	slabBytes      = 64 << 10
	maxStringBytes = 1 << 32
)

// HeaderBytes is how many bytes of a file IsFile needs.
const HeaderBytes = 9

// FileError says why a file cannot be read: what is wrong with the record that begins at an offset.
type FileError struct {
	Record int64  // offset at which the record begins
	Offset int64  // offset up to which the file was read when the error was found
	Key    []byte // key of the record, if it was read
	Reason string
	Err    error // ErrFormat, ErrForeign, io.ErrUnexpectedEOF, or the error of the underlying reader
}

// Error implements error.
func (e *FileError) Error() string {
	s := fmt.Sprintf("rdb: byte %d", e.Offset)
	if e.Key != nil {
		s += fmt.Sprintf(": key %.60q, whose record begins at byte %d", e.Key, e.Record)
	}
	return s + ": " + e.Reason
}

// Unwrap returns the class of the error.
func (e *FileError) Unwrap() error { return e.Err }

// Record is a key, or a library of functions, of a file. Its slices are valid until the next record
// is read.
type Record struct {
	Offset   int64  // offset at which the record begins
	DB       uint64 // database
	Function []byte // code of a library; the record then has no key
	Key      []byte
	Kind     Kind
	Deadline int64 // unix milliseconds; 0: none
	Idle     int64 // idle time in seconds; -1: not given
	Freq     int   // access counter; -1: not given
	// Payload is the value in the form that RESTORE takes. It is nil if File.Pieces has got the value.
	Payload []byte
}

// File reads an RDB file, one key at a time. It never holds more than one value in memory. It is
// not safe for concurrent use.
type File struct {
	// LeaveOut, if set, is called for everything in the file that kevy cannot store. File then
	// skips this part and continues. If LeaveOut is nil, such a part is an error. It is always an
	// error if the end of the part cannot be determined.
	LeaveOut func(*FileError)
	// Pieces, if set, gets a large value in pieces while it is read, before Next returns its record.
	// If Pieces returns an error, so does Next.
	Pieces func(*Record, *Piece) error

	src     source
	r       reader
	version int
	db      uint64
	rec     Record
	err     error // the final error; io.EOF after the end of the file
	aux     map[string]string
	empty   uint64
	raw     []byte
}

// NewFile begins to read a file. After the end of the file it reads nothing more, except what in
// has already buffered.
func NewFile(in *bufio.Reader) (*File, error) {
	f := &File{src: source{in: in}, aux: map[string]string{}}
	f.r.file = &f.src
	head := f.src.take(HeaderBytes)
	if head == nil {
		f.fail("the file ends within its header")
		return nil, f.err
	}
	if f.version, f.r.valkey = header(head); f.version == 0 {
		f.refuse(ErrFormat, fmt.Sprintf("no RDB file: it begins with %q", head))
		return nil, f.err
	}
	return f, nil
}

// IsFile reports whether head, the first bytes of a file, begin an RDB file.
func IsFile(head []byte) bool {
	if len(head) < HeaderBytes {
		return false
	}
	v, _ := header(head[:HeaderBytes])
	return v != 0
}

// header parses the first bytes of a file. version is 0 if they do not begin an RDB file. valkey
// says that the format is Valkey's own.
func header(b []byte) (version int, valkey bool) {
	digits, redis := bytes.CutPrefix(b, []byte("REDIS"))
	if !redis {
		if digits, valkey = bytes.CutPrefix(b, []byte("VALKEY")); !valkey {
			return 0, false
		}
	}
	n, err := strconv.ParseUint(string(digits), 10, 16)
	if err != nil {
		return 0, false
	}
	return int(n), valkey
}

// Version returns the version of the format.
func (f *File) Version() int { return f.version }

// Aux returns what the file has said about itself so far (redis-ver, ctime, used-mem and so on).
func (f *File) Aux() map[string]string { return f.aux }

// Offset returns how many bytes were read.
func (f *File) Offset() int64 { return f.src.at }

// Empty returns how many empty collections were skipped. Some server versions wrote them by
// mistake, and servers skip them too.
func (f *File) Empty() uint64 { return f.empty }

// Next returns the next key or library of functions. After the last one it returns io.EOF if the
// checksum is right. Any other error is a *FileError, or comes from Pieces.
func (f *File) Next() (*Record, error) {
	for f.err == nil {
		f.src.next()
		f.rec = Record{Offset: f.src.at, DB: f.db, Idle: -1, Freq: -1}
		f.src.key = nil
		if there := f.record(); there && f.err == nil {
			return &f.rec, nil
		}
	}
	return nil, f.err
}

// record reads a record. It returns true if the record is a key or a library, which the caller
// gets.
func (f *File) record() bool {
	for f.err == nil {
		op := f.r.byte()
		if f.r.bad {
			f.fail("the file ends without the mark of its end")
			return false
		}
		switch op {
		case opExpireMS:
			f.rec.Deadline = max(1, int64(f.r.uint64()))
		case opExpireS:
			if b := f.r.take(4); b != nil {
				f.rec.Deadline = max(1, int64(int32(binary.LittleEndian.Uint32(b)))*1000)
			}
		case opIdle:
			f.rec.Idle = f.r.signed()
		case opFreq:
			f.rec.Freq = int(f.r.byte())
		case opNoEvict: // it has no content
		case opKeyMeta:
			f.keyMeta()
		case opEOF:
			f.end()
			return false
		case opFunction:
			f.rec.Function = f.r.text()
			f.check("a library of functions")
			return true
		default:
			if op < opFirst {
				return f.key(op)
			}
			f.about(op)
			return false
		}
		f.check("what precedes a key")
	}
	return false
}

// about reads a record about the file, such as a database number or its version.
func (f *File) about(op byte) {
	switch op {
	case opSelectDB:
		f.db = f.r.length()
	case opResizeDB:
		f.r.length()
		f.r.length()
	case opSlotInfo:
		f.r.length()
		f.r.length()
		f.r.length()
	case opAux:
		if name, value := string(f.r.text()), string(f.r.text()); !f.r.bad && len(f.aux) < 64 {
			f.aux[name] = value
		}
	case opModuleAux:
		name := moduleName(f.r.length())
		f.r.length() // opcode: a number follows
		f.r.length() // whether the data comes before or after the keys
		if f.r.module() {
			f.foreign(fmt.Sprintf("data of the module type %q: kevy has no modules", name))
		}
	case opTemplate:
		f.refuse(ErrForeign, describeRecord242(f.r.valkey))
	case opFunctionOld:
		f.refuse(ErrFormat, "functions in the form of a version before 7.0's release: they can't be read")
	default:
		f.refuse(ErrForeign, fmt.Sprintf("a record of type %d, which is not known here", op))
	}
	f.check("a record about the file")
}

// keyMeta skips the metadata that modules have attached to the next key.
func (f *File) keyMeta() {
	if f.r.valkey {
		f.refuse(ErrForeign, "a migration of slots was going on: save the file again when it has ended")
		return
	}
	holds := false
	for n := f.r.byte(); n > 0 && !f.r.bad; n-- {
		f.r.take(4)
		holds = f.r.module() || holds
	}
	if holds {
		f.foreign("metadata that a module has given a key: kevy has no modules")
	}
}

// foreign handles a part that was just read and that kevy cannot store. It reports the part to
// LeaveOut, or makes it an error.
func (f *File) foreign(what string) {
	if f.r.bad {
		return
	}
	if f.refuse(ErrForeign, what); f.LeaveOut != nil {
		f.LeaveOut(f.err.(*FileError)) //nolint:errorlint,forcetypeassert // refuse has just set it
		f.err = nil
	}
}

// key reads the key and the value of a record of type t. It returns false if the record has no
// value for the caller.
func (f *File) key(t byte) bool {
	f.rec.Key = f.r.text()
	if f.check("a key"); f.err != nil {
		return false
	}
	f.src.key = f.rec.Key

	if !f.r.reads(t) {
		if what, known := f.r.pass(t); known {
			f.foreign(what)
		} else {
			f.refuse(ErrForeign, what)
		}
		f.check("its value of type " + strconv.Itoa(int(t)))
		return false
	}

	// Read the value, and keep a copy of its bytes for RESTORE.
	f.raw = append(f.raw[:0], t)
	f.src.tee, f.r.empty = &f.raw, false
	v := f.value(t)
	f.src.tee = nil

	if f.r.bad && f.src.err == nil && v.Kind != String && v.Stream == nil && len(v.Items) == 0 && f.r.empty {
		f.r.bad = false
		f.empty++
		return false
	}
	if f.check("its value of type " + strconv.Itoa(int(t))); f.err != nil {
		return false
	}

	f.rec.Kind = v.Kind
	if !f.r.inPieces {
		f.raw = appendFooter(f.raw, 0, versionOf(t, f.r.valkey))
		f.rec.Payload = f.raw
	}
	return true
}

// value reads a value of type t. If Pieces gets the value, the result is only its last piece.
func (f *File) value(t byte) Value {
	r := &f.r
	r.inPieces, r.decoded = false, 0
	r.place = Place{}
	if f.Pieces != nil {
		r.pieces = func(p *Piece) bool {
			f.err = f.Pieces(&f.rec, p)
			return f.err == nil
		}
	}
	v := r.valueOf(t)
	if r.inPieces && !r.bad {
		r.passOn(v, true)
	}
	r.pieces = nil
	return v
}

// end checks the checksum at the end of the file.
func (f *File) end() {
	if f.version < checksumSince {
		f.err = io.EOF
		return
	}
	want := f.src.crc
	sum := f.r.uint64()
	if f.check("the checksum"); f.err != nil {
		return
	}
	if sum != 0 && sum != want {
		f.refuse(ErrFormat,
			fmt.Sprintf("the checksum of the bytes before is %016x, the file says %016x: it is damaged", want, sum))
		return
	}
	f.err = io.EOF
}

// check turns a failure of the reader into an error of the file. what is the part that was being
// read.
func (f *File) check(what string) {
	if !f.r.bad || f.err != nil {
		return
	}
	if f.src.err != nil {
		f.fail("the file ends within " + what)
		return
	}
	f.refuse(ErrFormat, "bad data in "+what)
}

// fail sets the error of the file from the error of the underlying reader.
func (f *File) fail(reason string) {
	err := f.src.err
	switch {
	case err == nil:
		err = ErrFormat
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		err = io.ErrUnexpectedEOF
	default:
		reason = err.Error()
	}
	f.refuse(err, reason)
}

// refuse sets the error of the file.
func (f *File) refuse(class error, reason string) {
	f.err = &FileError{Record: f.rec.Offset, Offset: f.src.at, Key: slices.Clone(f.src.key), Reason: reason, Err: class}
}

// source provides the bytes of a file to a reader.
type source struct {
	in   *bufio.Reader
	at   int64  // bytes read
	crc  uint64 // CRC64 of these bytes
	err  error
	key  []byte  // key of the record being read
	tee  *[]byte // receives a copy of everything read; nil: no copy
	slab []byte  // memory for short strings; reused for the next record

	// Two buffers take the strings of a large collection's pieces in turns, so that the collection
	// leaves no garbage of its own size. One would not do, because of the entry that cutStream keeps.
	piece, lastPiece []byte
}

// next makes the memory of the last record available again.
func (s *source) next() {
	s.slab = s.slab[:0]
	s.piece = s.piece[:cap(s.piece)] // so it takes no key, which has to outlast the pieces of its value
}

// nextPiece makes the memory of the piece before the last one available again. A compressed string
// needs room for both its forms.
func (s *source) nextPiece() {
	s.piece, s.lastPiece = slices.Grow(s.lastPiece[:0], 2*threshold.PieceBytes), s.piece
}

// take returns the next n bytes, or nil if the file has fewer. The slice is valid until next, and
// within a value in pieces until the second nextPiece.
func (s *source) take(n uint64) []byte {
	if s.err != nil || n > maxStringBytes {
		return nil
	}

	// New memory grows as the bytes arrive, because a damaged file can announce any length.
	out := s.reserve(n)[:0]
	if out == nil {
		out = make([]byte, 0, min(n, eagerBytes))
	}
	for uint64(len(out)) < n {
		part := int(min(n-uint64(len(out)), eagerBytes))
		out = longcopy.Grow(out, part)
		var got int
		got, s.err = io.ReadFull(s.in, out[len(out):len(out)+part])
		if out = out[:len(out)+got]; s.err != nil {
			s.at += int64(len(out))
			return nil
		}
	}

	s.count(out)
	return out[:n:n]
}

// reserve returns n bytes of the memory that is reused, or nil if n is too large for that.
func (s *source) reserve(n uint64) []byte {
	from := &s.slab
	switch {
	case n < uint64(cap(s.piece)-len(s.piece)):
		from = &s.piece
	case n > slabBytes/16:
		return nil
	case n > uint64(cap(s.slab)-len(s.slab)) || s.slab == nil:
		s.slab = make([]byte, 0, slabBytes)
	}
	start := len(*from)
	*from = (*from)[:start+int(n)]
	return slices.Clip((*from)[start:])
}

// fill reads the next bytes into buf, and reports whether the file has so many.
func (s *source) fill(buf []byte) bool {
	if s.err == nil {
		var got int
		got, s.err = io.ReadFull(s.in, buf)
		s.count(buf[:got])
	}
	return s.err == nil
}

// count adds bytes that were read to the offset, the checksum and the copy.
func (s *source) count(read []byte) {
	s.at += int64(len(read))
	s.crc = updateCRC(s.crc, read)
	if s.tee != nil {
		*s.tee = longcopy.Append(*s.tee, read)
	}
}
