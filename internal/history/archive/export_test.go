package archive

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
)

// SendS3To makes the S3 stores that the test opens connect to addr, whatever their host name is.
// Their connections fail after idle without a byte.
func SendS3To(t *testing.T, addr string, idle time.Duration) {
	dial, limit := s3Dial, s3IdleLimit
	t.Cleanup(func() { s3Dial, s3IdleLimit = dial, limit })
	s3IdleLimit = idle
	s3Dial = func(ctx context.Context, network, _ string) (net.Conn, error) { return dial(ctx, network, addr) }
}

// GiveUpS3After sets how long the test's downloads try again without getting a byte.
func GiveUpS3After(t *testing.T, patience time.Duration) {
	before := s3Patience
	t.Cleanup(func() { s3Patience = before })
	s3Patience = patience
}

// SendRolesTo makes the stores that the test opens ask the server at url for any kind of role.
func SendRolesTo(t *testing.T, url string) {
	t.Cleanup(func() { roleEndpoint = "" })
	roleEndpoint = url
}

// SmallPages lets a few objects fill a page.
func SmallPages(t *testing.T) {
	before := leafObjects
	t.Cleanup(func() { leafObjects = before })
	leafObjects = 1
}

// SkipPatrol leaves out the checks of pages that are due by now.
func (a *Archiver) SkipPatrol() { a.patrol.atMS = a.src.Now() }

// IsBacklogged reports whether Run would upload early, on a link of so many bytes a second.
func (a *Archiver) IsBacklogged(rate int64) bool {
	a.rate.Store(rate)
	return a.isBacklogged()
}

// ShortenS3Second makes the stores that the test opens expect a provider whose second is so long.
func ShortenS3Second(t *testing.T, second time.Duration) {
	pause, unit := s3ThrottlePause, minio.DefaultRetryUnit
	t.Cleanup(func() { s3ThrottlePause, minio.DefaultRetryUnit = pause, unit })
	s3ThrottlePause, minio.DefaultRetryUnit = second, unit/(time.Second/second)
}

// RememberedSegments returns the number of segments that the archiver has a note on.
func (a *Archiver) RememberedSegments() int { return len(a.raw) }
