package rdb

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// fileOf returns a file of a version with these records and its checksum.
func fileOf(version int, records string) []byte {
	b := fmt.Appendf(nil, "REDIS%04d%s\xff", version, records)
	if version < checksumSince {
		return b
	}
	return binary.LittleEndian.AppendUint64(b, checksum(b))
}

// valkeyOf returns a file of a version that only Valkey has.
func valkeyOf(version int, records string) []byte {
	b := fmt.Appendf(nil, "VALKEY%03d%s\xff", version, records)
	return binary.LittleEndian.AppendUint64(b, checksum(b))
}

// These are values and data that kevy cannot store: a value and data of a module, and an array.
const (
	vectorset   = "\x81\xbd\xe7\x2d\xa2\xbb\x1e\xb4\x00"
	moduleValue = "\x07\x01k" + vectorset + "\x02\x05\x05\x01x\x00"
	moduleData  = "\xf7" + vectorset + "\x02\x02\x02\x01\x04\x00\x00\x00\x00\x00\x00\xf8\x3f\x00"
	arrayRecord = "\x1c\x02ar\x04\x00\x00\x03\x01x\x01\x01\x01\x00\x00\x00\x00\x00\x00\x00\x02\x02\x00\x00\x00\x00\x00" +
		"\x00\x04\x40\x43\xe8\x03\x04tail"
)

// TestLeaveOut checks that data which kevy cannot store is reported and skipped, if LeaveOut is
// set. Modules that have written no data are not reported.
func TestLeaveOut(t *testing.T) {
	unused := "\xf7" + vectorset + "\x02\x02\x02\x00\x05\x00\x00"
	b := fileOf(14, unused+moduleData+"\x00\x01a\x01x"+moduleValue+arrayRecord+"\xf3\x01meta\x02\x05\x00\x00\x01b\x01y")
	f, err := NewFile(bufio.NewReader(bytes.NewReader(b)))
	if err != nil {
		t.Fatal(err)
	}
	var left []string
	f.LeaveOut = func(e *FileError) { left = append(left, fmt.Sprintf("%s:%.7s", e.Key, e.Reason)) }
	keys := ""
	for rec, err := f.Next(); !errors.Is(err, io.EOF); rec, err = f.Next() {
		if err != nil {
			t.Fatal(err)
		}
		keys += string(rec.Key)
	}
	if got := strings.Join(left, " "); keys != "ab" || got != ":data of k:a value ar:an arra :metadat" {
		t.Errorf("keys %s, left out: %s", keys, got)
	}
}

func TestKeyThatMayNotBeEvicted(t *testing.T) {
	_, got, err := readAll(bytes.NewReader(fileOf(17, "\xfd\x0a\x00\x00\x00\xf1\x00\x01a\x01x")))
	if want := `0 "" "a" 10000 -1 -1 "x" []`; err != nil || len(got) != 1 || got[0] != want {
		t.Errorf("got %q, %v; want %s", got, err, want)
	}
}

const oddRecords = "\xfa\x09redis-ver\x057.0.0" + "\xfe\x00\xfb\x02\x01" + "\xf4\x01\x02\x00" +
	"\xfc\x10\x27\x00\x00\x00\x00\x00\x00\xf8\x05\x00\x01a\x01x" + // a: a deadline in ms, idle
	"\xfd\x0a\x00\x00\x00\xf9\x07\x02\x01b\x02\x01m\x01n" + // b: a deadline in s, a counter, a set
	"\x01\x05empty\x00" + // an empty list
	"\xf5\x04code" + "\xfe\x03\x00\x01c\xc0\x05" // functions; database 3

func readAll(in io.Reader) (f *File, got []string, err error) {
	if f, err = NewFile(bufio.NewReader(in)); err != nil {
		return nil, nil, err
	}
	for {
		r, err := f.Next()
		if errors.Is(err, io.EOF) {
			return f, got, nil
		}
		if err != nil {
			return f, got, err
		}
		line := fmt.Sprintf("%d %q %q %d %d %d", r.DB, r.Function, r.Key, r.Deadline, r.Idle, r.Freq)
		if r.Function == nil {
			v, err := Decode(r.Payload)
			if err != nil || v.Kind != r.Kind {
				return f, got, fmt.Errorf("the payload of %q: %w", r.Key, err)
			}
			line += fmt.Sprintf(" %q %q", v.Text, v.Items)
		}
		got = append(got, line)
	}
}

func TestFile(t *testing.T) {
	want := []string{
		`0 "" "a" 10000 5 -1 "x" []`,
		`0 "" "b" 10000 -1 7 "" ["m" "n"]`,
		`0 "code" "" 0 -1 -1`,
		`3 "" "c" 0 -1 -1 "5" []`,
	}
	for _, version := range []int{1, 4, 5, 9, 10, 11, 12, 13, 99, 1000} {
		b := fileOf(version, oddRecords)
		f, got, err := readAll(iotest.OneByteReader(bytes.NewReader(b)))
		if err != nil || strings.Join(got, "\n") != strings.Join(want, "\n") {
			t.Fatalf("version %d: %v\n%s", version, err, strings.Join(got, "\n"))
		}
		if f.Version() != version || f.Aux()["redis-ver"] != "7.0.0" || f.Empty() != 1 || f.Offset() != int64(len(b)) {
			t.Errorf("version %d, %v, %d empty, %d bytes of %d", f.Version(), f.Aux(), f.Empty(), f.Offset(), len(b))
		}
	}
	// The type of this Valkey hash is the type of a different hash in Redis.
	f, got, err := readAll(bytes.NewReader(valkeyOf(80, "\x16\x01h\x01\x01f\x01v\x07\x00\x00\x00\x00\x00\x00\x00")))
	if err != nil || f.Version() != 80 || len(got) != 1 || !strings.HasSuffix(got[0], `["f" "v"]`) {
		t.Errorf("a file of Valkey: %q, %v", got, err)
	}
	zeroed := fileOf(9, oddRecords)
	copy(zeroed[len(zeroed)-8:], make([]byte, 8)) // rdbchecksum no
	if _, _, err := readAll(bytes.NewReader(zeroed)); err != nil {
		t.Error(err)
	}
}

// TestFileBad checks that missing or changed bytes give an error with an offset.
func TestFileBad(t *testing.T) {
	good := fileOf(10, oddRecords)
	for n := range good {
		_, _, err := readAll(bytes.NewReader(good[:n]))
		if bad := (*FileError)(nil); !errors.As(err, &bad) || !errors.Is(err, io.ErrUnexpectedEOF) || bad.Offset > int64(n) {
			t.Fatalf("cut at %d: %v", n, err)
		}
	}
	for i := range 8 * len(good) {
		bad := bytes.Clone(good)
		bad[i/8] ^= 1 << (i % 8)
		if _, got, err := readAll(bytes.NewReader(bad)); err == nil && i/8 > 8 {
			t.Fatalf("bit %d of byte %d flipped: %q", i%8, i/8, got)
		}
	}
	for name, c := range map[string]struct {
		file  []byte
		class error
		text  string
	}{
		"version": {fileOf(0, ""), ErrFormat, "no RDB file"},
		"no RDB":  {[]byte("*3\r\n$3\r\nSET"), ErrFormat, "no RDB file"},
		"module": {
			fileOf(10, moduleValue), ErrForeign,
			`byte 27: key "k", whose record begins at byte 9: a value of the module type "vectorset"`,
		},
		"aux":       {fileOf(10, moduleData), ErrForeign, `data of the module type "vectorset"`},
		"metadata":  {fileOf(13, "\xf3\x01meta\x02\x05\x00\x00\x01k\x01v"), ErrForeign, "metadata"},
		"slots":     {valkeyOf(80, "\xf3\x01x"), ErrForeign, "migration of slots"},
		"path hash": {valkeyOf(81, "\x17\x01k"), ErrForeign, "path hash"},
		"template":  {fileOf(15, "\xf2\x00\x01\x01f"), ErrForeign, "a template of hashes"},
		"no fork":   {valkeyOf(81, "\xf2"), ErrForeign, "a save without a fork"},
		"bitmap":    {fileOf(17, "\x21\x01k"), ErrForeign, "a roaring bitmap (type 33)"},
		"set TTLs":  {fileOf(17, "\x23\x01k"), ErrForeign, "a set whose members have TTLs"},
		"GCRA":      {fileOf(17, "\x24\x01k"), ErrForeign, "a rate limiter"},
		"array":     {fileOf(14, arrayRecord), ErrForeign, "an array"},
		"functions": {fileOf(10, "\xf6\x01a"), ErrFormat, "before 7.0's release"},
		"type":      {fileOf(10, "\x63\x01k"), ErrFormat, "a value of type 99, which is not known here"},
		"twice":     {fileOf(10, "\x02\x01k\x02\x01a\x01a"), ErrFormat, "bad data in its value of type 2"},
		"length":    {fileOf(10, "\x00\x01k\x81\x00\x00\x00\x00\xff\xff\xff\xff"), io.ErrUnexpectedEOF, "ends within"},
		"count":     {fileOf(10, "\x02\x01k\x80\x1f\xff\xff\xff"), ErrFormat, "bad data in its value"},
		"after an empty one": {
			fileOf(10, "\x01\x05empty\x00"+"\x14\x01k\x07\x07\x00\x00\x00\x09\x00\xff"),
			ErrFormat, `key "k", whose record begins at byte 17: bad data in its value of type 20`,
		},
		"checksum": {append(fileOf(10, "")[:10], "12345678"...), ErrFormat, "checksum"},
	} {
		if _, _, err := readAll(bytes.NewReader(c.file)); !errors.Is(err, c.class) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestFileWriter checks that a written file is read correctly, in pieces of any length.
func TestFileWriter(t *testing.T) {
	values := []Value{
		{Kind: String, Text: []byte(strings.Repeat("long ", 200_000))},
		{Kind: List, Items: [][]byte{[]byte("a"), []byte("12")}},
		{Kind: Hash, Items: [][]byte{[]byte("f"), []byte("v")}, Deadlines: []int64{1 << 41}},
		{Kind: ZSet, Items: [][]byte{[]byte("m")}, Scores: []float64{1.5}},
	}
	var out bytes.Buffer
	w := NewFileWriter(&out, Redis, false, "redis-ver", "7.2.0", "n", "12")
	err := w.Function([]byte("code"))
	for i := range values {
		err = errors.Join(err, w.Key(fmt.Append(nil, "key", i), int64(i)*1000, values[i].Write))
	}
	if err = errors.Join(err, w.End()); err != nil {
		t.Fatal(err)
	}
	f, got, err := readAll(iotest.HalfReader(&out))
	if err != nil || len(got) != 5 || f.Aux()["n"] != "12" || f.Version() != 10 {
		t.Fatal(err, len(got), f)
	}
	for i, want := range []string{
		`0 "code" "" 0 -1 -1`, `0 "" "key0" 0 -1 -1 "long `, `0 "" "key1" 1000 -1 -1 "" ["a" "12"]`,
		`0 "" "key2" 2000 -1 -1 "" ["f" "v"]`, `0 "" "key3" 3000 -1 -1 "" ["m"]`,
	} {
		if !strings.HasPrefix(got[i], want) {
			t.Errorf("%.80s\nwant %s", got[i], want)
		}
	}
}

// FuzzFile checks that a file is read or refused, whatever the lengths of the pieces in which it
// arrives, and that the payloads read can be decoded.
func FuzzFile(f *testing.F) {
	f.Add(fileOf(10, oddRecords))
	f.Add(fileOf(3, oddRecords))
	f.Add(fileOf(11, "\x0f\x01k"+text("x")))
	for _, body := range []string{everyZiplist, everyListpack} {
		f.Add(fileOf(11, "\x0a\x01z"+text(body)))
		f.Add(fileOf(11, "\x10\x01h"+text(body)))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if n := len(b); n > 18 { // most changes would only be a wrong checksum
			copy(b[n-8:], make([]byte, 8))
		}
		_, one, err := readAll(bytes.NewReader(b))
		_, two, err2 := readAll(iotest.HalfReader(bytes.NewReader(b)))
		if strings.Join(one, "\n") != strings.Join(two, "\n") || fmt.Sprint(err) != fmt.Sprint(err2) {
			t.Fatalf("%v %q\n%v %q", err, one, err2, two)
		}
		if bad := (*FileError)(nil); err != nil && !errors.As(err, &bad) {
			t.Fatal(err)
		}
	})
}

// An error names the byte at which the file ends, whichever memory takes the string.
func TestOffsetOfTheEnd(t *testing.T) {
	for _, size := range []int{100, 20_000, 3 << 20} {
		s := source{in: bufio.NewReader(bytes.NewReader(make([]byte, size-1)))}
		s.nextPiece()
		if s.take(uint64(size)) != nil || s.at != int64(size-1) {
			t.Errorf("a file of %d bytes ends at %d", size-1, s.at)
		}
	}
}
