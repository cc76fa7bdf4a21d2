package script

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/resp"
	"github.com/kevydb/kevy/state"
)

// The libraries of one server, for another one that takes over some of its keys.

// LibraryCodes returns the code of each library. REQUIRES: no shard lock is held.
func (rt *Runtime) LibraryCodes() (codes []string) {
	_ = rt.withAllShards(func(*command.Ctx) error { // reading has no error
		for _, l := range rt.eng.Libraries().List() {
			codes = append(codes, l.Code)
		}
		return nil
	})
	return codes
}

// AddLibraries loads those libraries that the server does not have yet. It loads none and returns
// an error if the server has other code under a library's name, or has a function's name in another
// library. REQUIRES: no shard lock is held.
func (rt *Runtime) AddLibraries(codes []string) error {
	return rt.withAllShards(func(c *command.Ctx) error {
		var missing [][]byte
		own := rt.eng.Libraries().List()
		for _, code := range codes {
			name, _ := state.LibraryName([]byte(code)) // tryAll refuses code without a name
			switch i := slices.IndexFunc(own, func(l state.Library) bool { return l.Name == name }); {
			case i < 0:
				missing = append(missing, []byte(code))
			case own[i].Code != code:
				return fmt.Errorf("both have a library '%s', with different code", name)
			}
		}

		libs, bad := rt.tryAll(missing, "append")
		if bad != "" {
			return errors.New(bad)
		}
		rt.adopt(c, rt.fns, libs, (*resp.Writer).OK)
		return nil
	})
}

// withAllShards runs fn as one group, like a script. An error reply becomes an error.
func (rt *Runtime) withAllShards(fn func(*command.Ctx) error) error {
	var reply resp.Writer
	var t engine.Ticket
	c := rt.eng.NewCtx()
	c.W = &reply
	if err := rt.eng.Script(c, &t, func() error { return fn(c) }); err != nil {
		return err
	}
	if text, failed := strings.CutPrefix(string(reply.Buf), "-"); failed {
		return errors.New(strings.TrimSpace(text))
	}
	_, err := rt.eng.Settle(&t)
	return err
}
