package relay

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// claim reads the sink's position, unless it is known. A commit that failed may have been stored.
func (r *Relay) claim(ctx context.Context) error {
	if r.claimed {
		return nil
	}

	// The first Claim fences any other relay of this name. A relay with the wrong options must not
	// take over from one that works. If the position can't be read, Claim says why.
	first := r.committed.Version == 0
	if first {
		if err := CheckLoop(ctx, &r.cfg, r.sink); errors.Is(err, sink.ErrPermanent) {
			return err
		}
		if position, err := r.peek(ctx); err == nil {
			if _, err := r.admit(ctx, position); err != nil {
				return err
			}
		}
	}
	position, err := r.sink.Claim(ctx)
	if err != nil {
		return &sinkError{err}
	}

	// A sink that was emptied looks new, and only this process knows better. It leaves a note, or its
	// successor would begin at "now" without a gap.
	if position == "" && r.Status().Commits > 0 {
		position = sink.Lost
		if err := r.sink.Commit(ctx, nil, position); err != nil {
			return &sinkError{err}
		}
	}

	s, err := r.admit(ctx, position)
	if err != nil {
		return err
	}
	if first {
		r.explain(position, &s)
	}
	if _, detached := r.sink.(sink.Detached); detached && position == "" {
		r.startUnsure(&s)
	}
	r.claimed, r.broken = true, r.cfg.brokenBy(position)
	r.reached(r.quiet.skip(s))
	return nil
}

// startUnsure handles a start without a stored position. The relay may be new, or may have lost its
// --state-dir, in which case the receiver has missed changes.
func (r *Relay) startUnsure(s *state) {
	switch {
	case r.cfg.Emit == sink.Outbox:
		r.cfg.Log.Warn("no position is stored: if this relay has run before, the messages since then are not sent")
	case r.cfg.Emit != sink.Documents && !r.cfg.Copy: // a copy replaces what the receiver has
		s.ResetDue = time.Now().UnixMilli()
	}
}

// peek returns the sink's position without claiming it.
func (r *Relay) peek(ctx context.Context) (string, error) {
	if p, ok := r.sink.(sink.Peeker); ok {
		return p.Peek()
	}
	return r.sink.Check(ctx)
}

// admit returns the state from which the relay goes on, or the reason why it can't.
func (r *Relay) admit(ctx context.Context, position string) (state, error) {
	s, err := r.cfg.stateFor(position)
	if err != nil {
		return s, err
	}
	if position == sink.Lost && r.cfg.stopsAtGap() {
		return s, fmt.Errorf("%w: %s; --on-gap says how to continue. If other writers have used the sink and this relay "+
			"is new, run it once with --start-over", ErrGap, lostPosition)
	}

	// A relay that has run with its prefixes continues, also if no key has them at the moment.
	if r.doubts == nil {
		doubts, err := DoubtPrefixes(ctx, r.cfg.Dial, r.cfg.Cluster, r.cfg.Prefixes)
		if err != nil {
			return s, err
		}
		r.doubts = &doubts
	}
	if r.doubts.Pattern != nil && !s.started() && r.committed.Version == 0 {
		return s, r.doubts.Pattern
	}
	if r.cfg.changesPrefixes(position, &s) && r.committed.Version == 0 {
		return s, r.cfg.checkNewPrefixes(ctx)
	}
	return s, nil
}

// explain logs the options that do not do what the user may expect. s is the result of admit.
func (r *Relay) explain(position string, s *state) {
	log := r.cfg.Log
	for _, text := range r.doubts.Lists {
		log.Warn(text)
	}
	if r.doubts.Pattern != nil {
		log.Warn(r.doubts.Pattern.Error())
	}

	const advice = "to copy the keys now, run the relay once with --copy --start-over"
	copying, _ := s.copied()
	switch {
	case r.cfg.changesPrefixes(position, s):
		log.Warn("the prefixes have changed: a new copy replaces the sink's documents")
	case !s.started() || !r.cfg.Copy || r.cfg.Emit != sink.Changes || copying:
		// --copy is not given, or takes effect.
	case s.hasCopied():
		log.Info("--copy: the sink has got the keys before, and the relay continues; " + advice)
	default:
		log.Warn("--copy is ignored, because the relay has run without it; " + advice)
	}
}

// changesPrefixes reports whether the relay drops a position only because its prefixes differ. s is
// the result of stateFor.
func (c *Config) changesPrefixes(position string, s *state) bool {
	stored, err := parseState(position)
	return !s.started() && c.brokenBy(position) == "" && position != "" && err == nil && stored.Options != s.Options
}

const lostPosition = "the sink has lost its position"

// brokenBy returns the value of Relay.broken for a sink's position.
func (c *Config) brokenBy(position string) string {
	switch {
	case c.StartOver && position != "":
		return "the relay starts over"
	case position == sink.Lost:
		return lostPosition
	}
	return ""
}

// stateFor returns the state that a sink's position means for a relay with this configuration.
func (c *Config) stateFor(position string) (state, error) {
	fresh := state{Version: stateVersion, Options: c.Options()}
	if position == "" || position == sink.Lost {
		return fresh, nil
	}

	// A new copy needs another epoch than the sink's documents have.
	s, err := parseState(position)
	fresh.Epoch = s.Epoch
	stored, _, _ := strings.Cut(s.Options, prefixFlag)
	given, _, _ := strings.Cut(fresh.Options, prefixFlag)
	switch {
	case c.StartOver:
		return fresh, nil
	case err != nil || s.Options == fresh.Options:
		return s, err
	case c.Emit == sink.Documents && stored == given: // only the prefixes differ, and a copy repairs that
		return fresh, nil
	}
	return s, fmt.Errorf("the sink has the position of a relay with %s, and this one has %s. Use those options, or "+
		"another --name and another place in the sink. To drop the position, run this command once with --start-over",
		quotePrefixes(s.Options), quotePrefixes(fresh.Options))
}

// quotePrefixes puts the prefixes in a result of Config.Options into quotes.
func quotePrefixes(options string) string {
	parts := strings.Split(options, prefixFlag)
	for i := 1; i < len(parts); i++ {
		parts[i] = `"` + parts[i] + `"`
	}
	return strings.Join(parts, prefixFlag)
}
