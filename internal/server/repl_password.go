package server

import (
	"crypto/subtle"

	"github.com/kevydb/kevy/internal/config"
)

// kevy follow has no password by default, but it has that of Redis, and logs in with it to any
// primary. So a client of such a server may name another primary only if it knows that password.
// Sentinel shows that it does with its AUTH.

const msgRedisPassword = "NOPERM this follower would send Redis's password to that server. Send that password " +
	"with AUTH first, as redis-cli -a does, or start kevy follow with a password of its own"

// notePassword notes whether a password that the client has sent is that of the primary.
func (s *session) notePassword(password []byte) {
	if own := s.srv.config().MasterAuth; subtle.ConstantTimeCompare(password, []byte(own)) == 1 {
		s.knownPassword = own
	}
}

// mayChoosePrimary reports whether the client may make the server log in at an address, which is
// zero if it is not known yet. If not, it replies the error. Only the users of the start count,
// because any client of an open server can make more.
func (s *session) mayChoosePrimary(at config.HostPort) bool {
	cfg := s.srv.shownConfig()
	guarded := !cfg.Follow.IsZero() && cfg.MasterAuth != "" && s.srv.access.openAtStart
	if !guarded || s.knownPassword == cfg.MasterAuth || at == cfg.Follow || (at == cfg.ReplicaOf && !at.IsZero()) {
		return true
	}
	s.w.Error(msgRedisPassword)
	return false
}
