package writes_test

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/twin"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// TestEveryWriteIsLogged finds a command whose example changes nothing, and an effect that no
// example causes.
func TestEveryWriteIsLogged(t *testing.T) {
	s, logged := twin.Open(t, kevy.DefaultConfig().WithFeed(1<<30)), map[string]bool{}
	for _, c := range command.All() {
		if c.Flags&command.Write == 0 || c.Plan == nil || !c.HasKeys() {
			continue
		}
		changes := lastChanges(t, s, writes.Rows()[c].Example)
		if len(changes) == 0 {
			t.Errorf("%s needs an example in forms.go that changes a key", c.Name)
		}
		for _, change := range changes {
			name := string(change.Argv[0])
			logged[name] = true
			if want := log.CommandNamed(c.Name).String(); change.Command != want {
				t.Errorf("%s has logged %s under the name %q", want, name, change.Command)
			}
		}
	}

	for _, op := range effect.Ops() {
		if op.Keys() != effect.NoKeys && op.Keys() != effect.Keyless && !logged[op.String()] {
			t.Errorf("no example has logged the effect %s", op)
		}
	}
}

// lastChanges empties the store, runs requests, and returns what the last one has logged.
func lastChanges(t *testing.T, s *kevy.Store, requests [][]string) (changes []kevy.Change) {
	t.Helper()
	if err := twin.Try(s.Commands, "FLUSHDB"); err != nil {
		t.Fatal(err)
	}
	for _, args := range requests {
		start, err := s.ChangesTail()
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Update(func(tx *kevy.Tx) error { return twin.Try(tx.Commands, args...) }); err != nil {
			t.Fatal(args, err)
		}
		batch, err := s.ChangesSince(start, 100)
		if err != nil {
			t.Fatal(err)
		}
		changes = batch.Changes
	}
	return changes
}

// TestEveryCommandHasAWorkingForm finds a command whose forms always fail. It tries them on the
// keys of the example until one changes something, so no seed has to be lucky.
func TestEveryCommandHasAWorkingForm(t *testing.T) {
	s := twin.Open(t, kevy.DefaultConfig().WithFeed(1<<30))
	keys := map[string]string{"string": "text", "geo": "places", "events": "stream"}
	g := writes.New(writes.Options{
		Key: func(r *rand.Rand, kind string) string {
			return forms.Pick(r, "new", cmp.Or(keys[kind], kind))
		},
		Vars: forms.Vars{"g": forms.OneOf("group"), "g2": forms.OneOf("group"), "I": forms.OneOf("1-0", "9-0")},
	})
	for c, row := range writes.Rows() {
		r, requests := rand.New(rand.NewPCG(1, 1)), slices.Clone(row.Example)
		for tries := 0; c.HasKeys(); tries++ {
			if tries == 2000 {
				t.Errorf("no form of %s has changed a key", c.Name)
				break
			}
			requests[len(requests)-1] = g.Spell(r, row.Forms...)
			if len(lastChanges(t, s, requests)) > 0 {
				break
			}
		}
	}
}
