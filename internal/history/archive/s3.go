package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// s3PartBytes is how much of an object is sent at a time and kept in memory meanwhile. Larger
// pieces are used for objects that would need more than s3Parts.
const (
	s3PartBytes = 8 << 20
	s3Parts     = 9000 // S3 allows 10,000
)

// s3RangeKeys is how many names ListRange gets with one request.
const s3RangeKeys = 250

// s3Store stores objects in an S3 bucket.
type s3Store struct {
	clients        s3Clients
	bucket, prefix string
	answered       atomic.Bool // a download has had a reply

	probing  sync.Mutex
	support  conditionSupport    // guarded by probing
	verifies map[uploadKind]bool // the answers of the probes so far; guarded by probing
}

// newS3Store parses s3://bucket/prefix?parameters. The parameters are in s3connect.go, the sources
// of credentials in s3creds.go.
func newS3Store(u *url.URL) (Store, error) {
	s := &s3Store{bucket: u.Host, prefix: strings.Trim(path.Clean("/"+u.Path), "/"), verifies: map[uploadKind]bool{}}
	if s.bucket == "" {
		return nil, errors.New("archive: the s3:// URL names no bucket: want s3://bucket/prefix")
	}

	q, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, fmt.Errorf("archive: parameters of the s3:// URL: %w", err)
	}
	if err := s.clients.configure(q); err != nil {
		return nil, fmt.Errorf("archive: %w", err)
	}
	return s, nil
}

func (s *s3Store) client(ctx context.Context) *minio.Client {
	return s.clients.get(ctx, s.bucket, s.key(manifestName))
}

func (s *s3Store) String() string { return "s3:/" + path.Join("/", s.bucket, s.prefix) }

func (s *s3Store) key(name string) string { return path.Join(s.prefix, name) }

// failed adds the operation and the name to an error. For a missing object the result is an
// fs.ErrNotExist.
func (s *s3Store) failed(op, name string, err error) error {
	if err == nil {
		return nil
	}
	switch minio.ToErrorResponse(err).Code {
	case "NoSuchKey", "NotFound":
		err = fs.ErrNotExist
	case "AccessDenied":
		err = s.denied(err)
	case "InvalidObjectState": // a lifecycle rule has moved the object to Glacier
		err = errCold
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errCut // callers take these errors for an object that is too short, which is damage
	}
	return fmt.Errorf("archive: %s %s/%s: %w", op, s, name, err)
}

// Put sends the object, each part with an MD5 that the server checks. (The library can also send
// CRC32C in trailers, but some servers refuse them.) S3 shows an object only when it is complete.
func (s *s3Store) Put(ctx context.Context, name string, src io.ReaderAt, size int64) error {
	part := uint64(max(s3PartBytes, (size/s3Parts+s3PartBytes)/s3PartBytes*s3PartBytes))
	client, body := s.client(ctx), io.Reader(io.NewSectionReader(src, 0, size))

	// The MD5 precedes the body, so the library keeps each part of a stream in memory. To Google it
	// sends even the largest object as one part.
	if once, ok := src.(*stream); ok {
		body = once.Reader
		if size > s3PartBytes && s3utils.IsGoogleEndpoint(*client.EndpointURL()) {
			return s.putFromFile(ctx, name, body, size)
		}
	}
	_, err := client.PutObject(ctx, s.bucket, s.key(name), body, size,
		minio.PutObjectOptions{
			ContentType: "application/octet-stream", PartSize: part, NumThreads: 1, SendContentMd5: true,
		})
	return s.failed("writing", name, err)
}

// putFromFile sends an object from a temporary file.
func (s *s3Store) putFromFile(ctx context.Context, name string, body io.Reader, size int64) error {
	f, err := tempFile()
	if err != nil {
		return err
	}
	if _, err = copyAll(f, body); err == nil {
		err = s.Put(ctx, name, f, size)
	}
	return errors.Join(err, f.Close())
}

// root returns the prefix of all keys.
func (s *s3Store) root() string {
	if s.prefix == "" {
		return ""
	}
	return s.prefix + "/"
}

// entry describes a listed object. Of Amazon's storage classes, only these two always need a
// RestoreObject before a read. GLACIER_IR does not.
func (s *s3Store) entry(o *minio.ObjectInfo) Entry {
	cold := o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE"
	return Entry{Name: strings.TrimPrefix(o.Key, s.root()), Size: o.Size, Cold: cold}
}

func (s *s3Store) List(ctx context.Context, prefix string, each func(Entry)) error {
	below := minio.ListObjectsOptions{Prefix: s.root() + prefix, Recursive: true}
	for o := range s.client(ctx).ListObjects(ctx, s.bucket, below) {
		if o.Err != nil {
			return s.failed("listing", prefix, o.Err)
		}
		each(s.entry(&o))
	}
	return ctx.Err() // a list that was cancelled may end without an error of its own
}

// ListRange asks for short replies, because S3 can't be told where a listing ends.
func (s *s3Store) ListRange(ctx context.Context, from, to string, each func(Entry)) error {
	root := s.root()
	after := minio.ListObjectsOptions{Prefix: root, StartAfter: root + from, MaxKeys: s3RangeKeys, Recursive: true}
	for o := range s.client(ctx).ListObjectsIter(ctx, s.bucket, after) {
		switch name := strings.TrimPrefix(o.Key, root); {
		case o.Err != nil:
			return s.failed("listing", from, o.Err)
		case name >= to:
			return nil
		case name > from: // a server may ignore StartAfter, and sweep relies on the range
			each(s.entry(&o))
		}
	}
	return ctx.Err()
}

func (s *s3Store) Folders(ctx context.Context, prefix string) (folders []string, err error) {
	for o := range s.client(ctx).ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.root() + prefix}) {
		if o.Err != nil {
			return nil, s.failed("listing", prefix, o.Err)
		}
		if folder, _, ok := strings.Cut(strings.TrimPrefix(o.Key, s.root()), "/"); ok {
			folders = append(folders, folder)
		}
	}
	return slices.Compact(folders), ctx.Err()
}

func (s *s3Store) Delete(ctx context.Context, name string) error {
	err := s.client(ctx).RemoveObject(ctx, s.bucket, s.key(name), minio.RemoveObjectOptions{})
	if err = s.failed("deleting", name, err); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
