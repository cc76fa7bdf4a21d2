package archive_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/vfs"
)

// provider starts a server that checks conditions, and returns its URL. quirk sees each request
// first, and returns true if it has answered it.
func provider(t *testing.T, quirk func(http.ResponseWriter, *http.Request) bool) string {
	t.Helper()
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "x", "AWS_SECRET_ACCESS_KEY": "y", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_REGION": "", "AWS_DEFAULT_REGION": "",
	} {
		t.Setenv(name, value)
	}
	archive.GiveUpS3After(t, 100*time.Millisecond)
	bucket := &plainStore{objects: make(map[string][]byte), checks: true}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !quirk(w, r) {
			bucket.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(srv.Close)
	return srv.URL
}

// TestS3Conditions archives to servers that refuse conditions which are met.
func TestS3Conditions(t *testing.T) {
	for name, tc := range map[string]struct {
		refuses func(match, noneMatch string) bool
		guarded bool
	}{
		"quoted ETags, as Ceph": {func(match, _ string) bool { return strings.HasPrefix(match, `"`) }, true},
		"every If-Match":        {func(match, _ string) bool { return match != "" }, false},
		"every condition":       {func(match, noneMatch string) bool { return match+noneMatch != "" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			endpoint := provider(t, func(w http.ResponseWriter, r *http.Request) bool {
				match := r.Header.Get("If-Match")
				if tc.refuses(match, r.Header.Get("If-None-Match")) {
					w.WriteHeader(http.StatusPreconditionFailed)
					return true
				}
				if match != "" {
					r.Header.Set("If-Match", `"`+match+`"`)
				}
				return false
			})
			s := openStore(t, "s3://bucket/swap?region=us-east-1&endpoint="+endpoint)
			if ok, err := s.Guarded(t.Context()); ok != tc.guarded || err != nil {
				t.Errorf("guarded %v, %v", ok, err)
			}
			swaps(t, s)
			l := newLife(t, 510, openStore(t, "s3://bucket/kevy?region=us-east-1&endpoint="+endpoint))
			for range 2 {
				l.write(3)
				l.pass()
			}
		})
	}
}

// TestS3Region checks where the region comes from. The server accepts only requests that are signed
// for its own region, and tells that region only if tells is set.
func TestS3Region(t *testing.T) {
	for _, tc := range []struct {
		variable, value, parameter string
		tells                      bool
	}{
		{"AWS_REGION", "here", "", false},
		{"AWS_DEFAULT_REGION", "here", "", false},
		{"AWS_REGION", "elsewhere", "&region=here", false},
		{"AWS_REGION", "elsewhere", "", true},
	} {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			endpoint := provider(t, func(w http.ResponseWriter, r *http.Request) bool {
				switch {
				case tc.tells && r.URL.Query().Has("location"):
					fmt.Fprint(w, "<LocationConstraint>here</LocationConstraint>")
				case !strings.Contains(r.Header.Get("Authorization"), "/here/s3/"):
					w.WriteHeader(http.StatusBadRequest)
				default:
					return false
				}
				return true
			})
			t.Setenv(tc.variable, tc.value)
			swaps(t, openStore(t, "s3://bucket/kevy?endpoint="+endpoint+tc.parameter))
		})
	}
}

// TestS3Addressing checks the host and the path of requests.
func TestS3Addressing(t *testing.T) {
	var asked atomic.Value
	endpoint := provider(t, func(_ http.ResponseWriter, r *http.Request) bool {
		asked.Store(r.Host + r.URL.Path)
		return false
	})
	archive.SendS3To(t, strings.TrimPrefix(endpoint, "http://"), time.Minute)
	t.Setenv("AWS_ENDPOINT_URL_S3", "")
	t.Setenv("AWS_ENDPOINT_URL", "http://env.test")
	for parameters, want := range map[string]string{
		"":                         "env.test/bucket/kevy/x",
		"&endpoint=http://s3.test": "s3.test/bucket/kevy/x",
		"&endpoint=http://s3.test&addressing=virtual": "bucket.s3.test/kevy/x",
	} {
		_, err := openStore(t, "s3://bucket/kevy?region=r"+parameters).Version(t.Context(), "x")
		if err != nil || asked.Load() != want {
			t.Errorf("%s: asked for %v, want %s: %v", parameters, asked.Load(), want, err)
		}
	}
	for parameters, want := range map[string]string{
		"addressing=dns": "want path or virtual", "addressing=virtual&endpoint=" + endpoint: "needs a host name",
	} {
		if _, err := archive.OpenStore("s3://bucket?" + parameters); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", parameters, err)
		}
	}
}

// TestS3Stalls checks that a transfer ends with an error when the server stops in its middle.
func TestS3Stalls(t *testing.T) {
	over := make(chan struct{})
	defer close(over)
	endpoint := provider(t, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet {
			w.Header().Set("Content-Length", "1000")
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			fmt.Fprint(w, "the beginning")
			_ = http.NewResponseController(w).Flush()
		}
		<-over
		return true
	})
	archive.SendS3To(t, strings.TrimPrefix(endpoint, "http://"), 50*time.Millisecond)
	s := openStore(t, "s3://bucket/kevy?region=r&endpoint="+endpoint)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()

	_, _, download := s.Load(ctx, "x", 1000)
	const size = 12 << 20 // more than the buffers of a socket take
	for _, err := range []error{download, s.Put(ctx, "x", bytes.NewReader(make([]byte, size)), size)} {
		if err == nil || ctx.Err() != nil {
			t.Errorf("the transfer ended with %v; the test's own limit: %v", err, ctx.Err())
		}
	}
}

// hangingStore is a store whose uploads wait until resume is closed, as on a lost NFS server.
type hangingStore struct {
	archive.Store
	hangs, resume chan struct{}
}

func (s hangingStore) Put(ctx context.Context, name string, src io.ReaderAt, size int64) error {
	select {
	case s.hangs <- struct{}{}:
		<-s.resume
	case <-s.resume:
	}
	return s.Store.Put(ctx, name, src, size)
}

// TestStallInStatus checks that Status reports a call that hangs, while the pass has not ended.
func TestStallInStatus(t *testing.T) {
	s := hangingStore{archive.NewFileStore(vfs.NewMem(), place), make(chan struct{}), make(chan struct{})}
	l := newLife(t, 511, s)
	l.write(3)
	done := make(chan error)
	go func() { done <- l.a.Pass(t.Context()) }()
	<-s.hangs
	early := l.a.Status().Err
	l.s.Clock.Advance((3 * time.Minute).Milliseconds())
	if err := l.a.Status().Err; err == nil || !strings.Contains(err.Error(), "no progress for 3m") {
		t.Errorf("status of a transfer that hangs: %v", err)
	}
	close(s.resume)
	must(t, errors.Join(early, <-done, l.a.Status().Err))
}

// TestS3CutDownload checks that a connection which breaks is not mistaken for an object that is too
// short. That would count as damage, and the archiver would begin a new history.
func TestS3CutDownload(t *testing.T) {
	for _, sent := range []int{0, 10, 600} {
		endpoint := provider(t, func(w http.ResponseWriter, _ *http.Request) bool {
			w.Header().Set("Content-Length", "1000")
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			_, _ = w.Write(make([]byte, sent))
			return true
		})
		r, err := openStore(t, "s3://bucket/kevy?region=r&endpoint="+endpoint).Get(t.Context(), "x", 0, 1000)
		must(t, err)
		for err == nil {
			_, err = io.ReadFull(r, make([]byte, 500))
		}
		if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
			t.Errorf("cut after %d bytes: %v", sent, err)
		}
		must(t, r.Close())
	}
}
