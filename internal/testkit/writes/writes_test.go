package writes_test

import (
	"math/rand/v2"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/twin"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// TestEveryWriteIsLogged finds a command whose forms always fail, and an effect that no form
// causes.
func TestEveryWriteIsLogged(t *testing.T) {
	cfg := kevy.DefaultConfig().WithFeed(1 << 30)
	cfg.Now = func() int64 { return 1_800_000_000_000 }
	s := twin.Open(t, cfg)
	start, err := s.ChangesTail()
	if err != nil {
		t.Fatal(err)
	}

	// In a transaction no command blocks. With a k of its own, the other keys keep their types.
	g := writes.New(writes.Options{Key: writes.Keys(2), Vars: forms.Vars{"k": forms.OneOf("string:0", "a", "b")}})
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 20_000 {
		args := g.Next(r)
		if i%500 == 0 {
			args = []string{"DEL", "stream:0", "stream:1"} // their IDs begin again
		}
		if err := s.Update(func(tx *kevy.Tx) error { return twin.Try(tx.Commands, args...) }); err != nil {
			t.Fatal(args, err)
		}
	}

	batch, err := s.ChangesSince(start, 60_000)
	if err != nil {
		t.Fatal(err)
	}
	commands, effects := map[string]bool{}, map[string]bool{}
	for _, c := range batch.Changes {
		commands[c.Command], effects[string(c.Argv[0])] = true, true
	}
	for _, c := range command.All() {
		if name := log.CommandNamed(c.Name).String(); name != "" && c.Plan != nil && c.KeySpecs != nil && !commands[name] {
			t.Errorf("no form of %s has changed a key", name)
		}
	}
	for _, op := range effect.Ops() {
		if op.Keys() != effect.NoKeys && op.Keys() != effect.Keyless && !effects[op.String()] {
			t.Errorf("no form has logged the effect %s", op)
		}
	}
}
