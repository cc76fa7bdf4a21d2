package archive

import (
	"context"
	"net"
	"testing"
	"time"
)

// SendS3To makes the S3 stores that the test opens connect to addr, whatever their host name is.
// Their connections fail after idle without a byte.
func SendS3To(t *testing.T, addr string, idle time.Duration) {
	dial, limit := s3Dial, s3IdleLimit
	t.Cleanup(func() { s3Dial, s3IdleLimit = dial, limit })
	s3IdleLimit = idle
	s3Dial = func(ctx context.Context, network, _ string) (net.Conn, error) { return dial(ctx, network, addr) }
}
