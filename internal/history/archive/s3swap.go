package archive

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

// probeName begins the names of objects that test the store. Each test writes an object of its own
// and deletes it at once.
const probeName = manifestName + ".probe"

// conditionSupport says how a server treats the conditions of writes.
type conditionSupport int

const (
	notProbed    conditionSupport = iota
	noConditions                  // it ignores conditions, or refuses even those that are met
	quotedETags                   // If-Match: "etag", as HTTP defines it
	bareETags                     // If-Match: etag; Ceph refuses the quoted form
)

// condition returns the options for a write that succeeds only if the object has the version was.
// An empty was means that the object must not exist.
func (c conditionSupport) condition(was string) (o minio.PutObjectOptions) {
	switch {
	case c == noConditions:
	case was == "":
		o.SetMatchETagExcept("*")
	default:
		o.SetMatchETag(was)
		if c == bareETags {
			// The library always adds quotes, and signs the header. Header shares its values with o,
			// which is the only way to change one before it is signed.
			o.Header()["If-Match"][0] = was
		}
	}
	return o
}

// putSmall writes an object in one request.
func (s *s3Store) putSmall(
	ctx context.Context, name string, b []byte, o minio.PutObjectOptions,
) (version string, err error) {
	o.ContentType, o.SendContentMd5, o.DisableMultipart = "application/octet-stream", true, true
	info, err := s.client(ctx).PutObject(ctx, s.bucket, s.key(name), bytes.NewReader(b), int64(len(b)), o)
	return info.ETag, err
}

// refused reports whether a write was refused because its condition is not met. S3 replies 409 if
// another request for the same object is running.
func refused(err error) bool {
	code := minio.ToErrorResponse(err).StatusCode
	return code == http.StatusPreconditionFailed || code == http.StatusConflict
}

// Swap writes the object with a condition that the server checks. If the server does not check
// conditions, Swap compares the versions itself. Then another writer may still write in between.
func (s *s3Store) Swap(ctx context.Context, name string, b []byte, was string) (string, error) {
	support, err := s.conditions(ctx)
	if err != nil {
		return "", err
	}
	if support == noConditions {
		now, err := s.Version(ctx, name)
		if err != nil {
			return "", err
		}
		if now != was {
			return "", ErrChanged
		}
	}

	version, err := s.putSmall(ctx, name, b, support.condition(was))
	if refused(err) {
		return "", ErrChanged
	}
	return version, s.failed("writing", name, err)
}

// Version returns the object's ETag.
func (s *s3Store) Version(ctx context.Context, name string) (string, error) {
	info, err := s.client(ctx).StatObject(ctx, s.bucket, s.key(name), minio.StatObjectOptions{})
	err = s.failed("reading", name, err)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return info.ETag, err
}

// Guarded reports whether the server checks the conditions of writes.
func (s *s3Store) Guarded(ctx context.Context) (bool, error) {
	support, err := s.conditions(ctx)
	return err == nil && support != noConditions, err
}

// conditions returns how the server treats conditions. It probes the server until one probe has
// given an answer.
func (s *s3Store) conditions(ctx context.Context) (_ conditionSupport, err error) {
	s.probing.Lock()
	defer s.probing.Unlock()
	if s.support == notProbed {
		s.support, err = s.probe(ctx)
	}
	return s.support, err
}

// probe tries conditional writes on an object of its own. Conditions are used only if the server
// accepts those that are met and refuses those that are not. A server that refuses all of them
// would otherwise look like a rival that always writes first, and the archive would get nothing.
func (s *s3Store) probe(ctx context.Context) (conditionSupport, error) {
	name := fullName(probeName, 0, time.Now().UnixMilli())
	defer func() { _ = discard(ctx, s, name) }() // if this fails, sweep deletes the object later

	// Any reply other than yes or no, such as a timeout, makes the whole probe void.
	var failure error
	accepts := func(c conditionSupport, was string) bool {
		if failure != nil {
			return false
		}
		_, err := s.putSmall(ctx, name, []byte("kevy tries out whether this store checks conditions\n"), c.condition(was))
		if err != nil && !refused(err) && !unknownCondition(err) {
			failure = s.failed("writing", name, err)
		}
		return err == nil
	}

	// Create the object. Whether that has worked shows in its ETag, not in the reply: the library
	// repeats a request whose reply is lost, and the repetition is refused.
	accepts(quotedETags, "")
	if failure != nil {
		return notProbed, failure
	}
	etag, err := s.Version(ctx, name)
	if err != nil {
		return notProbed, err
	}

	support := noConditions
	switch {
	case etag == "" || accepts(quotedETags, ""): // If-None-Match is refused, or ignored
	case accepts(quotedETags, etag):
		support = quotedETags
	case accepts(bareETags, etag):
		support = bareETags
	}
	if support != noConditions && accepts(support, "00000000000000000000000000000000") {
		support = noConditions // If-Match is ignored
	}
	if failure != nil {
		return notProbed, failure
	}
	return support, nil
}

// unknownCondition reports whether the server does not support conditions at all.
func unknownCondition(err error) bool {
	r := minio.ToErrorResponse(err)
	return r.StatusCode == http.StatusNotImplemented || r.Code == "NotImplemented" || r.Code == "InvalidArgument"
}

// Abandoned aborts unfinished uploads. Their parts stay in the bucket when the writer was killed,
// and List does not show them.
func (s *s3Store) Abandoned(ctx context.Context, before time.Time, wanted func(string) bool) (removed int, err error) {
	core := minio.Core{Client: s.client(ctx)}
	for u := range s.client(ctx).ListIncompleteUploads(ctx, s.bucket, s.root(), true) {
		if u.Err != nil {
			return removed, s.failed("listing the unfinished uploads of", "", u.Err)
		}
		name := u.Key[min(len(s.root()), len(u.Key)):]
		if !wanted(name) || !u.Initiated.Before(before) {
			continue
		}
		if err := core.AbortMultipartUpload(ctx, s.bucket, u.Key, u.UploadID); err != nil &&
			minio.ToErrorResponse(err).Code != "NoSuchUpload" {
			return removed, s.failed("aborting an upload of", name, err)
		}
		removed++
	}
	return removed, nil
}
