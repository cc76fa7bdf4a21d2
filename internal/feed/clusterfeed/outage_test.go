package clusterfeed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
)

// listener is a Consumer that only records outages.
type listener struct {
	Consumer

	heard []string
}

func (l *listener) Waiting(o Outage) { l.heard = append(l.heard, fmt.Sprint(o.Cause(), " ", o.New)) }

func TestEachCauseOfAnOutageIsNewOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := new(listener)
		f := Follower{Consumer: l}
		refused, reset, full := errors.New("refused"), errors.New("reset"), errors.New("full")
		results := []error{refused, errMoving, refused, reset, nil, reset, Final(full)}
		try := func(context.Context) (err error) {
			err, results = results[0], results[1:]
			return err
		}
		for _, want := range []error{nil, full} {
			if err := f.Persist(t.Context(), try); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}

		// Each group has an outage of its own.
		f.report("a", reset)
		f.report("b", reset)
		f.Answered("a")
		f.report("a", reset)
		f.report("b", reset)
		want := []string{
			"refused true", "refused false", "reset true", "reset true",
			"group a: reset true", "group b: reset true", "group a: reset true", "group b: reset false",
		}
		if !slices.Equal(l.heard, want) {
			t.Errorf("got %q, want %q", l.heard, want)
		}
	})
}
