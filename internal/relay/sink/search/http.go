package search

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
)

const (
	connectTimeout = 10 * time.Second
	// replyTimeout is longer than the minute for which the server waits for a shard.
	replyTimeout = 90 * time.Second
	// deleteTimeout is the time for a reset or a sweep, which can remove every document.
	deleteTimeout = time.Hour
	// maxReply bounds the memory for a reply. That of a bulk whose items all fail is the largest.
	maxReply = 32 << 20
)

func newClient(secure *tls.Config) *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
			TLSClientConfig:     secure.Clone(),
			TLSHandshakeTimeout: connectTimeout,
			IdleConnTimeout:     30 * time.Second,
			DisableCompression:  true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// request is a call of the server's API.
type request struct {
	method  string
	index   string // or an alias; empty for an API of the cluster
	path    string // after the index, with the query
	body    []byte
	timeout time.Duration // 0: replyTimeout
}

// do sends a request, and decodes the JSON of a successful reply into result, unless that is nil.
func (x *index) do(ctx context.Context, r request, result any) error {
	path := r.path
	if r.index != "" {
		// The server reads "+" in a path as a space.
		path = "/" + url.QueryEscape(r.index) + path
	}

	// A retry cures neither a refused certificate nor the wrong scheme.
	status, body, err := x.send(ctx, r, path)
	if err != nil {
		if sink.TLSRefused(err) || errors.Is(err, http.ErrSchemeMismatch) {
			return fmt.Errorf("%w: %w", sink.ErrPermanent, err)
		}
		return err
	}

	what, _, _ := strings.Cut(r.method+" "+path, "?")
	if status/100 != 2 {
		// A proxy's page is left out of the error. It could repeat the request's headers.
		var reply struct{ Error cause }
		_ = json.Unmarshal(body, &reply)
		return classify(what, &failure{status, reply.Error})
	}
	if result != nil {
		if err := json.Unmarshal(body, result); err != nil {
			return fmt.Errorf("%w: %s: the reply is not that of OpenSearch or Elasticsearch: %w", sink.ErrPermanent, what, err)
		}
	}
	return nil
}

// send makes one HTTP request, and returns the status and the body of its reply.
func (x *index) send(ctx context.Context, r request, path string) (status int, body []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.timeout, replyTimeout))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, r.method, x.base+path, bytes.NewReader(r.body))
	if err != nil {
		return 0, nil, err
	}

	// A bulk has one JSON value on each line, which is a media type of its own.
	req.Header.Set("Content-Type", "application/json")
	if strings.HasPrefix(r.path, "/_bulk") {
		req.Header.Set("Content-Type", "application/x-ndjson")
	}
	if x.authorization != "" {
		req.Header.Set("Authorization", x.authorization)
	}

	resp, err := x.client.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxReply))
	return resp.StatusCode, body, err
}

// cause is the server's description of an error.
type cause struct {
	Type, Reason string
	CausedBy     *cause `json:"caused_by"`
	Header       struct {
		Processor json.RawMessage `json:"processor_type"` // of a pipeline, if it has failed at the document
	}
}

// failure is the error of a request, or of an item of a bulk.
type failure struct {
	Status int
	Cause  cause `json:"error"`
}

func (f *failure) Error() string {
	text := fmt.Appendf(nil, "%d %s", f.Status, http.StatusText(f.Status))
	for c := &f.Cause; c != nil && c.Type != ""; c = c.CausedBy {
		text = fmt.Appendf(text, ": %s: %.300s", c.Type, c.Reason)
	}
	return string(text)
}

// passes reports whether the same request can succeed later, or after another Claim.
func (f *failure) passes() bool {
	switch f.Cause.Type {
	case "cluster_block_exception", "index_closed_exception", "index_create_block_exception":
		return true // a full disk, or maintenance
	}
	switch f.Status {
	case http.StatusNotFound, http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests:
		return true
	}
	return f.Status >= http.StatusInternalServerError
}

// classify gives the failure of a request its class.
func classify(what string, f *failure) error {
	if f.passes() {
		return fmt.Errorf("%s: %w", what, f)
	}
	return fmt.Errorf("%w: %s: %w", sink.ErrPermanent, what, f)
}

// hasStatus reports whether err is a failure with this status.
func hasStatus(err error, status int) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.Status == status
}

// hasType reports whether err is a failure of this type.
func hasType(err error, name string) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.Cause.Type == name
}
