package archive

import (
	"net/http"
	"strings"
	"sync/atomic"
)

// versionWatch learns from the replies' headers that a bucket keeps old versions. Asking the bucket
// would need a permission that the archive's role lacks.
type versionWatch struct {
	http.RoundTripper
	seen *atomic.Bool
}

// RoundTrip implements http.RoundTripper.
func (w versionWatch) RoundTrip(r *http.Request) (*http.Response, error) {
	reply, err := w.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}

	// R2 gives each upload a version id, and keeps no versions.
	id := reply.Header.Get("X-Amz-Version-Id")
	hasID := id != "" && id != "null" && !strings.HasSuffix(r.URL.Hostname(), ".r2.cloudflarestorage.com")
	if hasID || reply.Header.Get("X-Amz-Delete-Marker") == "true" {
		w.seen.Store(true)
	}
	return reply, nil
}

// KeepsVersions implements Store.
func (s *s3Store) KeepsVersions() bool { return s.clients.versioned.Load() }
