package archive_test

import (
	"bytes"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history/archive"
)

// lateSource is an object whose disk is slow once: in the middle of the first upload.
type lateSource struct {
	*bytes.Reader
	slow chan struct{} // closed when that read begins

	passes          atomic.Int32
	late, overtaken atomic.Bool
}

func (s *lateSource) ReadAt(p []byte, off int64) (int, error) {
	if s.late.Load() {
		s.overtaken.Store(true)
	}

	// The first pass computes the MD5.
	if middle := s.Size() / 2; off <= middle && middle < off+int64(len(p)) && s.passes.Add(1) == 2 {
		s.late.Store(true)
		close(s.slow)
		time.Sleep(300 * time.Millisecond)
		s.late.Store(false)
	}
	return s.Reader.ReadAt(p, off)
}

// TestRefusedAmidUpload has a bucket that answers before it has the whole body. The next attempt
// must not read the object while the first one still does.
func TestRefusedAmidUpload(t *testing.T) {
	archive.ShortenS3Second(t, 10*time.Millisecond)
	want := bytes.Repeat([]byte("0123456"), 100_000)
	src := &lateSource{Reader: bytes.NewReader(want), slow: make(chan struct{})}
	var refused atomic.Bool
	endpoint := provider(t, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut || refused.Swap(true) {
			return false
		}
		_, _ = io.CopyN(io.Discard, r.Body, src.Size()/3)
		<-src.slow
		refuse(w, http.StatusServiceUnavailable, "SlowDown")
		return true
	})
	store := openStore(t, "s3://bucket/kevy?region=r&endpoint="+endpoint)

	must(t, store.Put(t.Context(), "object", src, src.Size()))
	if src.overtaken.Load() {
		t.Error("two attempts have read the object at once")
	}
	if !bytes.Equal(content(t, store, "object"), want) {
		t.Error("the bucket has other bytes")
	}
}
