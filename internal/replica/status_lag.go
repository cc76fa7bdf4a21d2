package replica

import (
	"cmp"
	"fmt"
	"net"
	"strings"
	"time"
)

// overdueAfter is the silence after which the link to a kevy primary counts as stalled. Such a
// primary answers at least every pullWait.
const overdueAfter = 3 * pullWait

// Lag returns for how long the replica may have lacked writes of its primary. It is 0 if the
// replica has everything. A replica that hears nothing cannot know what it lacks. So its lag is the
// time since the last contact, or since its start if there was no contact.
func (s *Status) Lag(now time.Time) time.Duration {
	since := s.BehindSince
	switch {
	case !since.IsZero():
	case s.syncedAt.IsZero():
		since = s.started
	case !s.Up, s.Syncing:
		since = s.syncedAt
	case !s.FromRedis && now.Sub(s.syncedAt) > overdueAfter: // an idle Redis is silent for longer
		since = s.syncedAt
	default:
		return 0
	}
	return max(0, now.Sub(since))
}

// staleAfter is the silence after which a replica is stale although its link has not timed out. An
// idle Redis sends a PING every 10 seconds by default.
const staleAfter = 30 * time.Second

// Stale says why the replica lacks changes of its primary, beyond those that are on their way. It
// returns "" if there is no such reason. The text has no key.
func (s *Status) Stale(now time.Time) string {
	primary := "the primary " + net.JoinHostPort(s.Host, s.Port)
	switch {
	case s.Syncing:
		return "a full resync from " + primary + " is under way"
	case !s.Up && strings.HasPrefix(s.Err, ErrRefused.Error()): // this error can name a key
		return primary + " has data that this server can't take: see repl_error in INFO replication"
	case !s.Up:
		return "the link to " + primary + " is down: " + cmp.Or(s.Err, "connecting")
	case s.goal != nil, s.FromRedis && s.PrimaryOffset < s.PrimaryGoal:
		return "the server is catching up with " + primary
	case now.Sub(s.LastIO) > staleAfter:
		return fmt.Sprintf("%s has sent nothing for more than %v", primary, staleAfter)
	}
	return ""
}
