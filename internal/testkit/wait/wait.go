// Package wait polls for a condition in a test.
//
// A test that passes does not wait for the limit. So the limit is long enough for a busy machine,
// and the same for all tests.
package wait

import (
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"
)

// Limit is how long For, NoError, NoComplaint and Match wait.
const Limit = 2 * time.Minute

// The pause between two checks begins short, because most conditions hold soon. It grows, because
// a check may be a request to a server.
const (
	firstPause   = time.Millisecond
	longestPause = 20 * time.Millisecond
)

var errNotYet = errors.New("it has not happened")

// For waits until holds returns true. It fails the test after Limit.
func For(t testing.TB, what string, holds func() bool) {
	t.Helper()
	NoError(t, what, asCheck(holds))
}

// NoError waits until check returns nil. It fails the test after Limit, with the last error.
func NoError(t testing.TB, what string, check func() error) {
	t.Helper()
	if err := Poll(Limit, check); err != nil {
		t.Fatalf("waited %s for this: %s: %v", Limit, what, err)
	}
}

// NoComplaint waits until check returns "". It fails the test after Limit, with the last text.
// A complaint needs words of its own, because a text that check has read may be empty. Match waits
// for such a text.
func NoComplaint(t testing.TB, what string, check func() string) {
	t.Helper()
	NoError(t, what, func() error {
		if complaint := check(); complaint != "" {
			return errors.New(complaint)
		}
		return nil
	})
}

// Match waits until the result of read matches a regular expression. It fails the test after Limit,
// with the last result.
func Match(t testing.TB, what, pattern string, read func() string) {
	t.Helper()
	re := regexp.MustCompile(pattern)
	NoError(t, what, func() error {
		if text := read(); !re.MatchString(text) {
			return fmt.Errorf("no match for %q in: %s", pattern, text)
		}
		return nil
	})
}

// Within reports whether holds returns true before the limit has passed.
func Within(limit time.Duration, holds func() bool) bool { return Poll(limit, asCheck(holds)) == nil }

func asCheck(holds func() bool) func() error {
	return func() error {
		if !holds() {
			return errNotYet
		}
		return nil
	}
}

// Poll calls check until it returns nil or the limit has passed, and returns the last result. It is
// for code without a test, and for tests in which the limit is part of what they check.
func Poll(limit time.Duration, check func() error) error {
	end := time.Now().Add(limit)
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := check()
		if err == nil || time.Now().After(end) {
			return err
		}
		time.Sleep(pause)
	}
}
