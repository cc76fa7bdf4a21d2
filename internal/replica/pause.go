package replica

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
)

const (
	firstPause = 100 * time.Millisecond
	longPause  = 5 * time.Second
	linkPause  = time.Second / 2 // longest pause while the primary is itself disconnected from its own primary

	// refusedPause is the first pause after ErrRefused. lostCopyPause is the first pause after a
	// copy that did not arrive.
	refusedPause  = time.Minute
	lostCopyPause = 5 * time.Second
	// costlyPause is the longest pause after useless copies. The primary makes a whole copy for
	// each attempt.
	costlyPause = time.Hour
)

// pauses decides how long a Replica waits before it connects again.
type pauses struct {
	lost   retry.Backoff // after lost connections
	costly retry.Backoff // after useless copies
}

// attempt is the result of one connection.
type attempt struct {
	err      error
	progress bool          // changes were received, or a part of a copy is kept for the next attempt
	copying  bool          // a copy was being received, and nothing of it is kept
	up       time.Duration // how long the connection worked
}

// after returns the pause after an attempt. Each failure makes the next pause longer. costly
// reports whether the attempt was a useless copy: it has cost the primary a fork and the transfer
// of all its data. The pauses after such attempts begin higher and grow further.
func (p *pauses) after(a *attempt) (pause time.Duration, costly bool) {
	// A connection that has worked starts the pauses from the beginning. For useless copies it must
	// have worked for long: a refused command comes right after a good copy.
	if a.progress || !p.lost.Failing() {
		p.lost = retry.Backoff{Shortest: firstPause, Longest: longPause, Exact: true}
	}
	if a.up > costlyPause || !p.costly.Failing() {
		p.costly = retry.Backoff{Longest: costlyPause, Exact: true}
	}

	// Refused data will be refused again until an operator acts. A lost copy may well arrive next
	// time.
	refused := errors.Is(a.err, ErrRefused)
	if refused || a.copying {
		p.costly.Shortest = lostCopyPause
		if refused {
			p.costly.Shortest = refusedPause
		}
		return p.costly.Next(), true
	}

	pause = p.lost.Next()
	if replied(a.err, "NOMASTERLINK ") { // the primary answers, but is looking for its own primary
		pause = min(pause, linkPause)
	}
	return pause/2 + rand.N(pause), false // random, so that not all replicas return at the same moment
}
