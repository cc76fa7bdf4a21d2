package archive

import (
	"io"
	"net/http"
	"sync"
)

// bodyFence ends the reading of a request's body when its reply is closed. If a server refuses an
// upload before it has all of it, net/http may read on in the background. The library does not wait
// for that: it rewinds the body for its next attempt, which would then miss some bytes.
type bodyFence struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t bodyFence) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil || r.Body == http.NoBody {
		return t.RoundTripper.RoundTrip(r)
	}
	fenced, body := *r, &fencedBody{ReadCloser: r.Body}
	fenced.Body = body
	reply, err := t.RoundTripper.RoundTrip(&fenced)
	if err != nil {
		body.end()
		return nil, err
	}

	// To end it now would close the connection, and lose the reason for a refusal.
	reply.Body = fencingReply{reply.Body, body}
	return reply, nil
}

// fencedBody is the body of one attempt.
type fencedBody struct {
	io.ReadCloser

	mu    sync.Mutex
	ended bool
}

// Read implements io.Reader.
func (b *fencedBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended {
		return 0, io.ErrClosedPipe
	}
	return b.ReadCloser.Read(p)
}

// end waits for a Read that is running, and makes later ones fail.
func (b *fencedBody) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ended = true
}

// fencingReply is the body of a reply.
type fencingReply struct {
	io.ReadCloser
	request *fencedBody
}

// Close implements io.Closer.
func (r fencingReply) Close() error {
	defer r.request.end()
	return r.ReadCloser.Close()
}
