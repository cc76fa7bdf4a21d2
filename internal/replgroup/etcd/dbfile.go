package etcd

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/fnv"
	"io"
	"os"
)

// etcd keeps its keys in a file of bbolt. bbolt maps that file and trusts it, so damage ends the
// process with a fault, or with a panic on a goroutine of bbolt's own. Its own check does the same.
// dbFile therefore reads the file without bbolt.
//
// Numbers are in the machine's byte order. The sizes of the fields are in bytes:
//
//	page            id 8, flags 2, count 2, further pages 4; then count elements
//	branch element  position 4, key size 4, child page 8
//	leaf element    flags 4, position 4, key size 4, value size 4
//	bucket          root page 8, sequence 8; then a leaf page, if the root page is 0
//	meta            magic 4, version 4, page size 4, flags 4, root bucket 16, free list 8, pages 8,
//	                transaction 8, checksum 8; it follows the header of page 0 and of page 1
//
// A position counts from its element.
const (
	pageHeaderSize = 16
	elementSize    = 16
	bucketSize     = 16
	metaSize       = 64

	branchPage = 1 // the flags of a page
	leafPage   = 2
	isBucket   = 1 // a flag of a leaf element
)

var byteOrder = binary.NativeEndian

// dbMeta describes one committed state of the file.
type dbMeta struct {
	pageSize, root, pages, transaction, checksum uint64
}

// readMeta returns the newer one of the two metas that is intact, as bbolt does.
func readMeta(f io.ReaderAt) (dbMeta, error) {
	read := func(offset uint64) dbMeta {
		var b [metaSize]byte
		_, err := f.ReadAt(b[:], int64(offset+pageHeaderSize))
		sum := fnv.New64a()
		sum.Write(b[:metaSize-8])
		if err != nil || sum.Sum64() != byteOrder.Uint64(b[56:]) {
			return dbMeta{}
		}
		return dbMeta{
			pageSize: uint64(byteOrder.Uint32(b[8:])), root: byteOrder.Uint64(b[16:]), pages: byteOrder.Uint64(b[40:]),
			transaction: byteOrder.Uint64(b[48:]), checksum: sum.Sum64(),
		}
	}
	meta, second := read(0), uint64(os.Getpagesize())
	if meta.pageSize != 0 {
		second = meta.pageSize
	}
	if other := read(second); other.pageSize != 0 && other.transaction >= meta.transaction {
		meta = other
	}
	if meta.pageSize == 0 {
		return meta, errors.New("no meta page is intact")
	}
	return meta, nil
}

// dbFile is one pass over all keys of a file.
type dbFile struct {
	file io.ReaderAt
	meta dbMeta
	seen map[uint64]bool // by page
	sum  hash.Hash64
}

// sumKeys checks the structure of a file, and returns a checksum of its keys and values.
func sumKeys(f io.ReaderAt, meta dbMeta) (uint64, error) {
	if _, err := f.ReadAt(make([]byte, 1), int64(meta.pages*meta.pageSize)-1); err != nil {
		return 0, fmt.Errorf("the last of %d pages: %w", meta.pages, err)
	}
	d := dbFile{file: f, meta: meta, seen: map[uint64]bool{}, sum: fnv.New64a()}
	err := d.tree(meta.root, keyRange{})
	return d.sum.Sum64(), err
}

// keyRange has the keys that a page may hold.
type keyRange struct {
	bucket      string
	from, below []byte // nil: no limit
}

// has reports whether a key may be in the page. etcd parses the keys of its bucket "key" as two
// positive numbers, and panics if it can't.
func (r keyRange) has(key []byte) bool {
	isRevision := len(key) >= 17 && key[0] < 0x80 && key[8] == '_' && key[9] < 0x80
	return len(key) > 0 && (r.bucket != "key" || isRevision) &&
		bytes.Compare(key, r.from) >= 0 && (r.below == nil || bytes.Compare(key, r.below) < 0)
}

// tree checks a page and all pages below it.
func (d *dbFile) tree(id uint64, keys keyRange) error {
	header := make([]byte, pageHeaderSize)
	if _, err := d.file.ReadAt(header, int64(id*d.meta.pageSize)); err != nil || byteOrder.Uint64(header) != id {
		return fmt.Errorf("page %d is missing", id)
	}
	n := 1 + uint64(byteOrder.Uint32(header[12:]))
	for i := range n {
		if id < 2 || id+i >= d.meta.pages || d.seen[id+i] {
			return fmt.Errorf("page %d is outside the file, or used twice", id+i)
		}
		d.seen[id+i] = true
	}

	page := make([]byte, n*d.meta.pageSize)
	if _, err := d.file.ReadAt(page, int64(id*d.meta.pageSize)); err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	return d.page(id, page, keys)
}

// page checks the elements of a page. A small bucket has its page inside a value of the page id.
func (d *dbFile) page(id uint64, page []byte, keys keyRange) error {
	elements, ok := parsePage(page)
	if !ok {
		return fmt.Errorf("page %d is malformed", id)
	}
	for i, e := range elements {
		own := keys
		if i+1 < len(elements) {
			own.below = elements[i+1].key
		}
		if !own.has(e.key) {
			return fmt.Errorf("page %d has a wrong key", id)
		}
		own.from = e.key
		d.sum.Write(e.key)

		var err error
		switch {
		case e.branch:
			err = d.tree(e.child, own)
		case !e.bucket:
			d.sum.Write(e.value)
		case e.child != 0:
			err = d.tree(e.child, keyRange{bucket: string(e.key)})
		default:
			err = d.page(id, e.value[bucketSize:], keyRange{bucket: string(e.key)})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type element struct {
	key, value     []byte
	branch, bucket bool
	child          uint64 // the page below a branch, or the root page of a bucket
}

// parsePage returns the elements of a page. ok is false if one of them is not inside the page.
func parsePage(page []byte) (elements []element, ok bool) {
	if len(page) < pageHeaderSize {
		return nil, false
	}
	flags, count := byteOrder.Uint16(page[8:]), int(byteOrder.Uint16(page[10:]))
	if flags != leafPage && (flags != branchPage || count == 0) || pageHeaderSize+count*elementSize > len(page) {
		return nil, false
	}

	for i := range count {
		b := page[pageHeaderSize+i*elementSize:]
		word := func(n int) uint64 { return uint64(byteOrder.Uint32(b[4*n:])) }
		e, at, keySize, valueSize := element{bucket: word(0)&isBucket != 0}, word(1), word(2), word(3)
		if flags == branchPage {
			e, at, keySize, valueSize = element{branch: true, child: byteOrder.Uint64(b[8:])}, word(0), word(1), 0
		}
		if at < elementSize || at+keySize+valueSize > uint64(len(b)) || e.bucket && valueSize < bucketSize {
			return nil, false
		}
		e.key, e.value = b[at:at+keySize], b[at+keySize:at+keySize+valueSize]
		if e.bucket {
			e.child = byteOrder.Uint64(e.value)
		}
		elements = append(elements, e)
	}
	return elements, true
}
