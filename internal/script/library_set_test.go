package script

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/vfs"
)

// libraryCode is a library with one function, which returns reply.
func libraryCode(name, function, reply string) string {
	return fmt.Sprintf("#!lua name=%s\nredis.register_function('%s', function() return '%s' end)", name, function, reply)
}

// Loading a library does not index the others again, which would allocate for each of them.
func TestLoadBesideManyLibraries(t *testing.T) {
	s := open(t, vfs.NewMem())
	loaded := 0
	load := func() {
		loaded++
		name := fmt.Sprint("L", loaded)
		s.do("FUNCTION", "LOAD", libraryCode(name, name, "x"))
	}
	few := testing.AllocsPerRun(20, load)
	for loaded < 1000 {
		load()
	}
	if many := testing.AllocsPerRun(20, load); many > 2*few || s.rt.libraries.Load() != int64(loaded) {
		t.Errorf("a load has %v allocations beside %d libraries, and %v beside few", many, s.rt.libraries.Load(), few)
	}
}

// Functions come, go and move between libraries. The index must be that of a fresh start, also in a
// runtime that sees only some of the states, as a replica's does.
func TestFunctionsFollowTheState(t *testing.T) {
	s := open(t, vfs.NewMem())
	lagging := New(s.e)
	owners := func(rt *Runtime) map[string]string {
		codes := map[string]string{}
		for name, f := range rt.sync().byName {
			codes[name] = f.library.code
		}
		return codes
	}

	rnd := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[rnd.IntN(len(words))] }
	saved := dump(nil, false)
	for step := range 600 {
		switch name := pick("a", "b", "c", "d"); rnd.IntN(8) {
		case 0:
			s.do("FUNCTION", "DELETE", name)
		case 1:
			saved = dump(s.e.Libraries(), false)
		case 2:
			s.do("FUNCTION", "RESTORE", string(saved), pick("FLUSH", "REPLACE", "APPEND"))
		default:
			s.do("FUNCTION", "LOAD", "REPLACE", libraryCode(name, pick("f", "F", "g", "h", "i"), pick("x", "y")))
		}

		want := owners(New(s.e))
		if len(want) != len(s.e.Libraries().List()) {
			t.Fatalf("step %d: two libraries have a function of one name: %q", step, s.e.Libraries().List())
		}
		if !maps.Equal(owners(s.rt), want) || (step%5 == 0 && !maps.Equal(owners(lagging), want)) {
			t.Fatalf("step %d: the functions are %q and %q, want %q", step, owners(s.rt), owners(lagging), want)
		}
	}
}

func TestRollbackRestoresLibraries(t *testing.T) {
	s := open(t, vfs.NewMem())
	s.do("FUNCTION", "LOAD", libraryCode("a", "f", "old"))
	s.do("FUNCTION", "LOAD", libraryCode("b", "g", "old"))
	want := s.do("FUNCTION", "LIST", "WITHCODE")

	changes := [][]string{
		{"LOAD", "REPLACE", libraryCode("c", "h", "new")},
		{"LOAD", "REPLACE", libraryCode("a", "f", "new")},
		{"DELETE", "b"},
		{"FLUSH"},
		{"LOAD", "REPLACE", libraryCode("b", "f", "new")},
	}
	for n := range changes {
		var ticket engine.Ticket
		err := s.e.Script(s.ctx, &ticket, func() error {
			for _, change := range changes[:n+1] {
				s.rt.changed(s.ctx, change...)
			}
			return errUndone
		})
		if got := s.do("FUNCTION", "LIST", "WITHCODE"); !errors.Is(err, errUndone) || got != want {
			t.Errorf("after %d changes: %v, %s", n+1, err, got)
		}
	}
}
