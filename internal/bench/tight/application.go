package tight

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/kevydb/kevy/internal/bench"
)

// visitors is the number of the application's sessions. They take little of the room for the job.
const visitors = 16

// application writes to keys that no job may change. A visit saves a session and counts itself, so
// a lost write shows even if later ones follow. Beside a cache it also adds a page.
type application struct {
	shape
	client bench.Client
	cache  bool
	pages  int // the number of the next page

	visits   int
	writes   int64             // acknowledged
	expected map[string]string // by key
}

// visit sends the writes of one visit. A write that the server refuses is an error too.
func (a *application) visit() error {
	session, counter := key("session:", a.visits%visitors), key("visits:", a.visits%visitors)
	text := noise(a.visits, a.size)
	commands := [][]string{{"SET", session, text}, {"INCR", counter}}
	if a.cache {
		commands = append(commands, a.page(a.pages+a.visits))
	}
	if _, err := a.client.AskAll(commands); err != nil {
		return fmt.Errorf("a write of the application: %w", err)
	}
	a.expected[session], a.expected[counter] = text, strconv.Itoa(a.visits/visitors+1)
	a.visits++
	a.writes += int64(len(commands))
	return nil
}

// start writes at a rate until stop is called, and at least once.
func (a *application) start(rate float64) (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		began := time.Now()
		err := a.visit()
		for err == nil && ctx.Err() == nil {
			due := began.Add(time.Duration(float64(a.writes) / rate * float64(time.Second)))
			select {
			case <-ctx.Done():
			case <-time.After(time.Until(due)):
				err = a.visit()
			}
		}
		ended <- err
	}()
	return func() error {
		cancel()
		return <-ended
	}
}

var errLost = errors.New("an acknowledged write of the application is lost")

// check returns an error unless the server has all acknowledged sessions and counts.
func (a *application) check() error {
	for name, want := range a.expected {
		got, err := a.client.Ask("GET", name)
		if err != nil {
			return err
		}
		if got != want {
			return fmt.Errorf("%w: %s is %.40q, want %.40q", errLost, name, fmt.Sprint(got), want)
		}
	}
	return nil
}
