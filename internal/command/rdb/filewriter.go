package rdb

import (
	"encoding/binary"
	"fmt"
	"io"
)

// flushBytes is how many bytes are collected before they are written.
const flushBytes = 256 << 10

// FileWriter writes an RDB file. After an error of the underlying writer, all methods return this
// error. FileWriter is not safe for concurrent use.
type FileWriter struct {
	w   Writer
	out io.Writer
	crc uint64 // of the bytes written
	err error
}

// NewFileWriter begins a file for the readers of a form. dated says that fields of hashes may have
// deadlines. The file then gets a newer version, so that a server that does not know such hashes
// refuses the file at once. With an older version, the server would exit when it reads the first
// one. aux has alternating names and values, which the file says about itself.
func NewFileWriter(out io.Writer, form Form, dated bool, aux ...string) *FileWriter {
	f := &FileWriter{w: Writer{Form: form, inFile: true}, out: out}
	switch {
	case !dated || form == Undated:
		f.w.Buf = fmt.Appendf(f.w.Buf, "REDIS%04d", versionPlain)
	case form == Valkey:
		f.w.Buf = fmt.Appendf(f.w.Buf, "VALKEY%03d", versionValkey)
	default:
		f.w.Buf = fmt.Appendf(f.w.Buf, "REDIS%04d", versionFields)
	}
	for i := 0; i+1 < len(aux); i += 2 {
		f.w.Buf = append(f.w.Buf, opAux)
		f.w.Element([]byte(aux[i]))
		f.w.Element([]byte(aux[i+1]))
	}
	f.w.Buf = append(f.w.Buf, opSelectDB, 0)
	return f
}

// Select makes db the database of the keys that follow. At the beginning it is 0.
func (f *FileWriter) Select(db int) { f.w.Buf = appendLength(append(f.w.Buf, opSelectDB), uint64(db)) }

// Function adds a library of functions.
func (f *FileWriter) Function(code []byte) error {
	f.w.function(code)
	return f.flush(flushBytes)
}

// Key adds a key whose value write writes. deadline is in unix milliseconds; 0 means none.
func (f *FileWriter) Key(key []byte, deadline int64, write func(*Writer)) error {
	if deadline != 0 {
		f.w.Buf = binary.LittleEndian.AppendUint64(append(f.w.Buf, opExpireMS), uint64(deadline))
	}
	f.w.key = key
	write(&f.w)
	return f.flush(flushBytes)
}

// End ends the file with its checksum.
func (f *FileWriter) End() error {
	f.w.Buf = append(f.w.Buf, opEOF)
	if err := f.flush(0); err != nil {
		return err
	}
	_, f.err = f.out.Write(binary.LittleEndian.AppendUint64(nil, f.crc))
	return f.err
}

// flush writes the collected bytes, unless there are fewer than least.
func (f *FileWriter) flush(least int) error {
	if f.err != nil || len(f.w.Buf) < least {
		return f.err
	}
	f.crc = updateCRC(f.crc, f.w.Buf)
	_, f.err = f.out.Write(f.w.Buf)
	f.w.Buf = f.w.Buf[:0]
	return f.err
}
