package archive

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"sync"
)

// upload writes an object and checks it. If an interrupted pass has left an object with the same
// content, upload uses that one. Unless b is nil, the object may arrive only by the time of b.wait.
func (a *Archiver) upload(
	ctx context.Context, b *batch, id int, plain string, src io.ReaderAt, size int64,
) (object, error) {
	// Only a young leftover is reused. Another server's sweep could delete an older one before the
	// manifest names it.
	left := a.orphans[plain]
	isYoung := a.src.Now()-left.from.ms < a.stale().Milliseconds()/2
	mayReuse := isYoung && left.size == size && left.from.history == id
	delete(a.orphans, plain)

	o := object{Name: fullName(plain, id, a.src.Now()), Size: size}
	err := a.keepingUp(ctx, func(ctx context.Context) error {
		n, crc, err := sum(io.NewSectionReader(src, 0, size))
		if err != nil {
			return err
		}
		if n != size {
			return fmt.Errorf("%s has %d bytes, not %d: %w", plain, n, size, io.ErrUnexpectedEOF)
		}
		o.CRC = crc

		if same := (object{left.name, size, crc}); mayReuse && same.readBack(ctx, a.o.Store) == nil {
			o = same
			return nil
		}
		if b != nil {
			return b.send(ctx, o, src)
		}
		return a.send(ctx, o, src)
	})
	a.noteWritten(o)
	return o, err
}

// send writes an object, and makes sure that the store has the bytes that o describes.
func (a *Archiver) send(ctx context.Context, o object, src io.ReaderAt) error {
	sent := &summingReader{src: src}
	if err := a.o.Store.Put(ctx, o.Name, sent, o.Size); err != nil {
		return err
	}
	a.noteUploaded(o.Size)

	// The store's check covers the way from this process on. o.CRC comes from an earlier read, so the
	// comparison also finds a disk that has returned other bytes this time.
	if sent.gave(o) && a.o.Store.Verifies(ctx, o.Size) {
		return nil
	}
	return o.readBack(ctx, a.o.Store)
}

// summingReader computes the checksum of the last sequential read of src. A client that repeats a
// request begins again at 0.
type summingReader struct {
	src io.ReaderAt

	mu   sync.Mutex // io.ReaderAt allows calls in parallel
	next int64      // -1 after a read out of sequence
	crc  uint32
}

// ReadAt implements io.ReaderAt.
func (r *summingReader) ReadAt(p []byte, off int64) (int, error) {
	n, err := r.src.ReadAt(p, off)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch off {
	case 0:
		r.next, r.crc = int64(n), crc32.Checksum(p[:n], castagnoli)
	case r.next:
		r.next, r.crc = off+int64(n), crc32.Update(r.crc, castagnoli, p[:n])
	default:
		r.next = -1
	}
	return n, err
}

// gave reports whether that read has returned exactly the bytes of an object.
func (r *summingReader) gave(o object) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.next == o.Size && r.crc == o.CRC
}

// readBack reads an object and compares it with what was written.
func (o *object) readBack(ctx context.Context, s Store) error {
	n, crc, err := sumObject(ctx, s, o.Name)
	if err == nil && (n != o.Size || crc != o.CRC) {
		err = fmt.Errorf("%w: %s/%s reads back as %d bytes with checksum %08x, written were %d with %08x", ErrCorrupt, s,
			o.Name, n, crc, o.Size, o.CRC)
	}
	return err
}
