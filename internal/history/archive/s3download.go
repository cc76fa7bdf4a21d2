package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/kevydb/kevy/internal/base/retry"
)

// s3Patience is how long a download tries again without getting a byte. It is a variable for tests.
var s3Patience = 20 * time.Second

var (
	errCut = errors.New("the connection was closed in the middle of the object")
	// errReplaced says that an object has changed between two requests of one download.
	errReplaced = errors.New("the object was replaced during its download")
)

// download reads an object. When the connection breaks or stalls, it asks for the remaining range.
// Its errors name the object.
type download struct {
	ctx      context.Context
	s        *s3Store
	name     string
	pos, end int64         // of the bytes that are left; end is -1 for the object's end
	body     io.ReadCloser // nil between requests
	etag     string        // of the first reply
}

func (s *s3Store) Get(ctx context.Context, name string, off, size int64) (io.ReadCloser, error) {
	d := &download{ctx: ctx, s: s, name: name, pos: off, end: -1}
	if size >= 0 {
		d.end = off + size
	}
	return d, nil
}

// Load reads an object and its ETag.
func (s *s3Store) Load(ctx context.Context, name string, limit int64) ([]byte, string, error) {
	for {
		d := &download{ctx: ctx, s: s, name: name, end: -1}
		b, err := readLimited(d, s, name, limit)
		d.hangUp()
		if errors.Is(err, fs.ErrNotExist) {
			return nil, "", nil
		}
		if !errors.Is(err, errReplaced) {
			return b, d.etag, err
		}
	}
}

// Read implements io.Reader.
func (d *download) Read(p []byte) (int, error) {
	backoff := retry.Backoff{Shortest: s3Patience / 200, Longest: s3Patience / 5}
	var giveUp time.Time
	for {
		n, err := d.readOnce(p)
		if err == nil || err == io.EOF { //nolint:errorlint // a wrapped EOF is a broken connection
			return n, err
		}
		d.hangUp()
		if n > 0 {
			return n, nil
		}

		// A store that has never answered probably has a wrong address, which the user must see at once.
		if !isTemporary(err) || !d.s.answered.Load() {
			return 0, d.s.failed("reading", d.name, err)
		}
		if giveUp.IsZero() {
			giveUp = time.Now().Add(s3Patience)
		} else if time.Now().After(giveUp) || backoff.Wait(d.ctx) != nil {
			return 0, d.s.failed("reading", d.name, err)
		}
	}
}

// readOnce reads from the open reply, or from a new one.
func (d *download) readOnce(p []byte) (int, error) {
	if d.pos == d.end {
		return 0, io.EOF
	}
	if d.body == nil {
		if err := d.request(); err != nil {
			return 0, err
		}
	}
	n, err := d.body.Read(p)
	d.pos += int64(n)
	return n, err
}

// request asks for the bytes that are left. It returns io.EOF if the object ends before them.
func (d *download) request() error {
	var o minio.GetObjectOptions
	if d.end >= 0 {
		o.Set("Range", fmt.Sprintf("bytes=%d-%d", d.pos, d.end-1))
	} else if d.pos > 0 {
		o.Set("Range", fmt.Sprintf("bytes=%d-", d.pos))
	}
	body, info, header, err := minio.Core{Client: d.s.client(d.ctx)}.GetObject(d.ctx, d.s.bucket, d.s.key(d.name), o)
	if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return io.EOF
	}
	if err != nil {
		return err
	}

	d.s.answered.Store(true)
	d.body = body
	if d.etag != "" && info.ETag != d.etag {
		return errReplaced
	}
	d.etag = info.ETag

	// HTTP allows a server, or a proxy, to ignore the range and to send the whole object.
	if header.Get("Content-Range") == "" {
		_, err = io.CopyN(io.Discard, body, d.pos)
	}
	return err
}

// isTemporary reports whether a request that has failed with err may succeed when it is repeated.
func isTemporary(err error) bool {
	if reply, answered := errors.AsType[minio.ErrorResponse](err); answered {
		return reply.StatusCode >= http.StatusInternalServerError || reply.StatusCode == http.StatusTooManyRequests
	}
	return !errors.Is(err, errReplaced)
}

func (d *download) hangUp() {
	if d.body != nil {
		_ = d.body.Close() // only read
		d.body = nil
	}
}

// Close implements io.Closer.
func (d *download) Close() error {
	d.hangUp()
	return nil
}
