package sinktest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/relay/sink"
)

// testRefused halves a refused commit, as a relay does.
func testRefused(f *fixture) {
	if f.Refuse == nil {
		f.Skip("the sink takes every event")
	}
	s := f.start()
	f.commit(s, f.batch()...)
	size := f.Refuse(f)
	events := []sink.Event{f.Set(0, "a", "before"), f.Set(0, RefusedKey, noise(size)), f.Set(0, "c", "after")}
	refuse := func(events []sink.Event) {
		err := s.Commit(f.ctx(), events, f.nextPosition())
		if !errors.Is(err, sink.ErrRejected) {
			f.Fatalf("Commit returned %.300v, want ErrRejected", err)
		}
		if size > 1000 && !errors.Is(err, sink.ErrTooLarge) { // a small event is refused for its key
			f.Fatalf("Commit returned %.300v, want ErrTooLarge", err)
		}
	}

	// A refused commit leaves the position alone. An atomic sink also keeps none of its events.
	refuse(events)
	f.wantPosition("Check")(f.open().Check(f.ctx()))
	if !f.system.AtLeastOnce {
		f.verify()
	}

	// The same sink then takes the halves, without a new claim.
	f.commit(s, events[0])
	refuse(events[1:2])
	f.commit(s, f.Rejected(0, RefusedKey), events[2])
	f.verify()
}

func (f *fixture) wantFenced(call string, err error) {
	f.Helper()
	if !errors.Is(err, sink.ErrFenced) {
		f.Fatalf("%s of the old relay returned %v, want ErrFenced", call, err)
	}
}

func testFence(f *fixture) {
	// The old relay sends what the new one has sent and overwritten since.
	old := f.start()
	f.commit(old, f.batch()...)
	s, events := f.start(), f.batch()
	f.commit(s, events...)
	f.commit(s, f.batch()...)
	f.wantFenced("Commit", old.Commit(f.ctx(), events, f.nextPosition()))
	_, err := old.Claim(f.ctx())
	f.wantFenced("Claim", err)
	f.commit(s, f.batch()...)
	f.verify()

	// A claim fences before its first commit, and an idle relay notices.
	old, s = s, f.start()
	f.wantFenced("an idle Commit", old.Commit(f.ctx(), nil, f.position))
	_ = old.Close()
	f.commit(s, f.batch()...)

	// A relay that was cut off does not take the name back, even if the newer one has ended.
	_ = f.start().Close()
	if f.Link != nil {
		f.Link.Cut()
	}
	_, err = f.claim(s)
	f.wantFenced("Claim", err)
	f.commit(f.start(), f.batch()...)
	f.verify()
}

// heldCommit is a call of Commit whose requests the link holds back.
type heldCommit struct {
	*fault
	events   []sink.Event
	position string
	cancel   context.CancelFunc
	result   chan error
}

// hold begins a commit, and holds it after some halves of requests. It returns nil if the commit
// was complete by then.
func (f *fixture) hold(s sink.Sink, skip int) *heldCommit {
	ctx, cancel := context.WithCancel(f.ctx())
	c := &heldCommit{f.Link.holdRequest(skip), f.batch(), f.nextPosition(), cancel, make(chan error, 1)}
	go func() { c.result <- s.Commit(ctx, c.events, c.position) }()

	// Either the link holds the commit, or the commit has fewer requests than skip.
	select {
	case <-c.struck:
		return c
	case err := <-c.result:
		if f.Link.disarm(c.fault) {
			close(c.release)
		}
		if err != nil {
			f.Fatalf("Commit: %v", err)
		}
		if skip == 0 {
			f.Fatal("the commit did not pass through the link")
		}
		f.committed(c.position, c.events)
		return nil
	}
}

// testHeldCommit stops a relay at each point of a commit, and lets a new relay take over. Then the
// old one continues. Nothing is there twice, and nothing older wins.
func testHeldCommit(f *fixture) {
	f.needLink()
	s := f.start()
	f.commit(s, f.batch()...)
	for skip := 0; ; skip++ {
		held := f.hold(s, skip)
		if held == nil {
			break
		}

		// The new relay continues from whatever the held commit has left.
		old := s
		s = f.open()
		tookEffect := f.resume(s, held.position, held.events)
		f.commit(s, f.batch()...)

		// The old relay may succeed only if its commit had taken effect before the takeover.
		close(held.release)
		if err := <-held.result; !tookEffect && !isTemporary(err) {
			f.wantFenced(fmt.Sprintf("Commit, held after %d half requests,", skip), err)
		}
		_, err := f.claim(old)
		f.wantFenced("Claim", err)
		_ = old.Close()
		f.verify()
		f.commit(s, f.batch()...)
	}
	f.verify()
}

// testAbandonedCommit makes a relay give up at each point of a commit, and claim again. The
// requests of that commit arrive afterwards, and have no effect.
func testAbandonedCommit(f *fixture) {
	f.needLink()
	s := f.start()
	f.commit(s, f.batch()...)
	for skip := 0; ; skip++ {
		held := f.hold(s, skip)
		if held == nil {
			break
		}

		held.cancel()
		if err := <-held.result; err != nil && !isTemporary(err) {
			f.Fatalf("a canceled Commit returned %v, want a temporary error", err)
		}

		// What Claim returns must stay true when the late requests arrive.
		position, err := f.claim(s)
		close(held.release)
		held.drain()
		if position == held.position {
			f.committed(held.position, held.events)
		}
		f.wantPosition("Claim")(position, err)
		checker := f.open()
		f.wantPosition(fmt.Sprintf("Check after the late half request %d", skip))(checker.Check(f.ctx()))
		_ = checker.Close()

		// As a relay does, send again what has not taken effect.
		if position != held.position {
			f.commit(s, held.events...)
		}
		f.commit(s, f.batch()...)
	}
	f.verify()
}

// drain gives the server time to work on the requests that were held. The server then ends the
// connections that the sink has closed. A wait that is too short can only hide a fault.
func (c *heldCommit) drain() {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	for _, p := range c.pipes {
		select {
		case <-p.ended:
		case <-ctx.Done():
		}
	}
}

// testLostReply cuts the connections in place of each reply of a commit. The next claim tells
// whether the commit took effect.
func testLostReply(f *fixture) {
	f.needLink()
	s := f.start()
	f.commit(s, f.batch()...)

	// The loop ends with the first commit that has too few replies to lose one.
	for skip, struck := 0, true; struck; skip++ {
		events, position := f.batch(), f.nextPosition()
		fault := f.Link.loseReply(skip)
		err := s.Commit(f.ctx(), events, position)
		struck = f.Link.disarm(fault)
		if err != nil && (!struck || !isTemporary(err)) {
			f.Fatalf("Commit with reply %d lost (%t) returned %v, want a temporary error", skip, struck, err)
		}
		if tookEffect := f.resume(s, position, events); err == nil && !tookEffect {
			f.Fatalf("Commit with reply %d lost succeeded, but the position has not moved", skip)
		}
		f.commit(s, f.batch()...)
		f.verify()
	}
}

// briefly returns a context for a call that can't succeed.
func (f *fixture) briefly() context.Context {
	ctx, cancel := context.WithTimeout(f.Context(), 200*time.Millisecond)
	f.Cleanup(cancel)
	return ctx
}

// testOutage checks that a server that is down gives temporary errors.
func testOutage(f *fixture) {
	f.needLink()
	s := f.start()
	f.commit(s, f.batch()...)

	f.Link.SetDown(true)
	events, position := f.batch(), f.nextPosition()
	if err := s.Commit(f.briefly(), events, position); !isTemporary(err) {
		f.Fatalf("Commit returned %v, want a temporary error", err)
	}
	if _, err := s.Claim(f.briefly()); err != nil && !isTemporary(err) {
		f.Fatalf("Claim returned %v, want a temporary error", err)
	}
	f.Link.SetDown(false)
	f.resume(s, position, events)
	f.verify()
}

// lockedText is the log of a sink.
type lockedText struct {
	sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(b []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.text.Write(b)
}

// testSecrets looks for the URL's password in errors and in the log.
func testSecrets(f *fixture) {
	const secret = "hunter2secret"
	var said lockedText

	// try opens a sink with a wrong login and a further option, and collects all that the sink says.
	try := func(query string) error {
		target, u := f.target, *f.target.URL
		u.User = url.UserPassword("nobody", secret)
		u.RawQuery = strings.Trim(u.RawQuery+"&"+query, "&")
		target.URL, target.Log = &u, slog.New(slog.NewTextHandler(&said, &slog.HandlerOptions{Level: slog.LevelDebug}))
		s, err := f.system.Kind.Open(target)
		if err != nil {
			fmt.Fprintln(&said, err)
			return err
		}
		defer func() { _ = s.Close() }()
		for _, call := range []func(context.Context) (string, error){s.Check, s.Claim} {
			_, err := call(f.briefly())
			fmt.Fprintln(&said, err)
			if errors.Is(err, sink.ErrRejected) {
				f.Errorf("a failed login is no reason to skip an event: %v", err)
			}
		}
		return nil
	}

	// Each way to fail has error texts of its own: the options, the login and the network.
	if try("no-such-option=1") == nil && !f.system.AnyQuery {
		f.Error("Open accepts an unknown option")
	}
	_ = try("%zz") // an error is not required
	_ = try("")
	if f.Link != nil {
		f.Link.SetDown(true)
		_ = try("")
		f.Link.SetDown(false)
	}

	said.Lock()
	defer said.Unlock()
	if strings.Contains(said.text.String(), secret) {
		f.Errorf("the password is in an error or in the log:\n%s", &said.text)
	}
}
