package fromredis

import (
	"fmt"
	"math"

	"github.com/kevydb/kevy/internal/client"
)

// clockSamples is how often ClockAhead asks. A slow reply makes one sample too high.
const clockSamples = 5

// ParseTime returns the unix ms in a reply to TIME.
func ParseTime(reply any) (int64, error) {
	var seconds, micros int64
	if _, err := fmt.Sscanf(fmt.Sprint(reply), "[%d %d]", &seconds, &micros); err != nil {
		return 0, fmt.Errorf("the reply of Redis to TIME is %.100v: %w", reply, err)
	}
	return seconds*1000 + micros/1000, nil
}

// ClockAhead returns by how many milliseconds a server's clock is ahead of the clock now. The
// result is never too low, so no key seems to expire before its TTL.
func ClockAhead(c *client.Conn, now func() int64) (int64, error) {
	ahead := int64(math.MaxInt64)
	for range clockSamples {
		asked := now()
		reply, err := c.Do(replyLimit, "TIME")
		if err != nil {
			return 0, fmt.Errorf("asking Redis for its TIME: %w", err)
		}
		ms, err := ParseTime(reply)
		if err != nil {
			return 0, err
		}
		ahead = min(ahead, ms-asked+1) // both times are rounded down
	}
	return ahead, nil
}
