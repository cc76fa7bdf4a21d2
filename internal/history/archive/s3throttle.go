package archive

import (
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

// s3ThrottlePause is the least pause after a request that was refused for its rate. Providers count
// by the second. It is a variable for tests.
var s3ThrottlePause = time.Second

// longestThrottle limits what a Retry-After can ask for, in seconds.
const longestThrottle = 10

// throttlePauses is for how many pauses a bucket counts as throttled after a refusal: ten minutes.
const throttlePauses = 600

// throttle remembers that a bucket has refused an upload of the log for its rate.
type throttle struct{ until atomic.Pointer[time.Time] }

func (t *throttle) isOn() bool {
	until := t.until.Load()
	return until != nil && time.Now().Before(*until)
}

// throttledTransport delays the replies 429 and 503, with which a store asks its clients to slow
// down. The library then repeats the request. By itself it would use up its retries within a
// second, and Google Cloud Storage and R2 allow only one write a second to each object.
type throttledTransport struct {
	http.RoundTripper
	pause time.Duration
	seen  *throttle
}

// RoundTrip implements http.RoundTripper.
func (t throttledTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	reply, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if reply.StatusCode == http.StatusTooManyRequests || reply.StatusCode == http.StatusServiceUnavailable {
		// A part of the log is written once, so its refusal can't come from a limit for each object.
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/shard-") {
			t.seen.until.Store(new(time.Now().Add(throttlePauses * t.pause)))
		}

		seconds, _ := strconv.Atoi(reply.Header.Get("Retry-After")) // 0 if it is missing, or a date
		pause := t.pause * time.Duration(min(max(seconds, 1), longestThrottle))
		_ = retry.Sleep(r.Context(), pause+rand.N(t.pause/4)) // the library notices the end of the context
	}
	return reply, nil
}
