package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// These are variables for tests.
var (
	// s3IdleLimit is how long a connection may move no byte before its request fails. A limit for the
	// whole request would not do: an object can have gigabytes.
	s3IdleLimit = time.Minute
	s3Dial      = (&net.Dialer{Timeout: 30 * time.Second}).DialContext
)

// s3Addressing has the values of the URL parameter addressing.
var s3Addressing = map[string]minio.BucketLookupType{
	"":        minio.BucketLookupAuto, // virtual for AWS, Google and Alibaba; path for all others
	"path":    minio.BucketLookupPath, // https://endpoint/bucket/key
	"virtual": minio.BucketLookupDNS,  // https://bucket.endpoint/key
}

// s3Clients has the client for a bucket.
//
// A region from the environment is only a guess. EKS, for example, sets AWS_REGION to the region of
// the cluster, and a bucket for backups is often in another one. If the server rejects the guess,
// a second client that asks for the bucket's region takes over.
type s3Clients struct {
	credentials *credentials.Credentials
	role        role
	versioned   atomic.Bool // see versionWatch
	throttle    throttle

	mu     sync.Mutex
	client *minio.Client
	asking *minio.Client // the second client; nil if the region is settled
}

// configure makes the clients from the parameters of an s3:// URL and from the environment. It does
// not connect.
func (c *s3Clients) configure(q url.Values) error {
	// A misspelled parameter must not be ignored: the archive would go to another place.
	for name, values := range q {
		if (name != "endpoint" && name != "region" && name != "addressing") || len(values) != 1 {
			return fmt.Errorf("parameter %q of the s3:// URL: there are endpoint, region and addressing, once each", name)
		}
	}
	lookup, ok := s3Addressing[q.Get("addressing")]
	if !ok {
		return fmt.Errorf("addressing=%s in the s3:// URL: want path or virtual", q.Get("addressing"))
	}
	host, secure, err := parseEndpoint(cmp.Or(
		q.Get("endpoint"), os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), "s3.amazonaws.com"))
	if err != nil {
		return err
	}
	if lookup == minio.BucketLookupDNS && net.ParseIP((&url.URL{Host: host}).Hostname()) != nil {
		return fmt.Errorf("endpoint %q: addressing=virtual needs a host name, not an IP address", host)
	}
	transport, err := idleLimitedTransport(secure)
	if err != nil {
		return err
	}

	// Few retries are enough, because a failed pass is repeated and shows its error in INFO.
	c.credentials = credentials.NewChainCredentials(providers(&c.role))
	o := minio.Options{
		Secure: secure, BucketLookup: lookup, MaxRetries: 3, Creds: c.credentials,
		Transport: throttledTransport{versionWatch{bodyFence{transport}, &c.versioned}, s3ThrottlePause, &c.throttle},
		Region:    cmp.Or(q.Get("region"), os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
	}
	if c.client, err = minio.New(host, &o); err == nil && o.Region != q.Get("region") {
		o.Region = ""
		c.asking, err = minio.New(host, &o)
	}
	if err != nil {
		return fmt.Errorf("endpoint %q: %w", host, err)
	}
	return nil
}

// parseEndpoint parses host[:port], which means HTTPS, or an http:// or https:// URL.
func parseEndpoint(text string) (host string, secure bool, err error) {
	scheme, rest, ok := strings.Cut(text, "://")
	switch {
	case !ok:
		return text, true, nil
	case scheme != "http" && scheme != "https":
		return "", false, fmt.Errorf("endpoint %q: want http:// or https://", text)
	}
	return strings.TrimSuffix(rest, "/"), scheme == "https", nil
}

// get returns the client for a bucket. While the region is a guess, it tests the clients with a
// request for the object key, which need not exist.
func (c *s3Clients) get(ctx context.Context, bucket, key string) *minio.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, client := range []*minio.Client{c.client, c.asking} {
		if c.asking == nil {
			break
		}
		_, err := client.StatObject(ctx, bucket, key, minio.StatObjectOptions{})
		reply, answered := errors.AsType[minio.ErrorResponse](err)
		switch {
		case err == nil || reply.StatusCode == http.StatusNotFound:
			c.client, c.asking = client, nil
		case !answered:
			return c.client // a server that can't be reached says nothing about the region
		}
	}
	return c.client
}

// idleLimitedTransport returns the library's HTTP transport, with s3IdleLimit on its connections.
// The library itself limits only the wait for the header of a reply.
func idleLimitedTransport(secure bool) (*http.Transport, error) {
	t, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	limit, dial := s3IdleLimit, s3Dial
	t.IdleConnTimeout = limit / 2 // close an unused connection before its pending read times out
	t.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		nc, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return idleLimitedConn{nc, limit}, nil
	}
	return t, nil
}

// idleLimitedConn is a connection that fails when no byte moves for limit. Each call extends the
// deadline of both directions: net/http already waits for the reply while it sends a request.
type idleLimitedConn struct {
	net.Conn
	limit time.Duration
}

// Read implements io.Reader.
func (c idleLimitedConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.limit)) // on a closed connection the Read fails too
	return c.Conn.Read(p)
}

// Write implements io.Writer.
func (c idleLimitedConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.limit))
	return c.Conn.Write(p)
}
