// Package twin has a copy of a store that a mirror maintains, for tests of mirrors.
package twin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/mirror"
	"github.com/kevydb/kevy/state"
)

// Open opens a store that is closed when the test ends.
func Open(t testing.TB, cfg kevy.Config) *kevy.Store {
	t.Helper()
	s, err := kevy.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Twin is a copy that a Mirror maintains: a keyspace with the effects of one shard.
type Twin struct {
	t    testing.TB
	mu   sync.Mutex
	Keys *state.Keyspace // of shard 0
	last mirror.Batch
	// Seen, if not nil, is called after each batch.
	Seen func(b *mirror.Batch) error
}

// New returns an empty copy. Its Apply is for mirror.Mirror.
func New(t testing.TB) *Twin {
	tw := &Twin{t: t, Keys: state.New(1)}
	t.Cleanup(tw.Keys.Release)
	return tw
}

// Fold applies a command to a keyspace.
func Fold(t testing.TB, ks *state.Keyspace, argv [][]byte) {
	t.Helper()
	e, err := effect.FromArgv(argv)
	if err == nil {
		_, err = ks.Fold(&e)
	}
	if err != nil {
		t.Errorf("%q: %v", argv, err)
	}
}

// reset removes the keys in a range.
func reset(t testing.TB, ks *state.Keyspace, r *mirror.KeyRange) {
	t.Helper()
	var gone [][]byte
	ks.AscendFrom(r.From, func(e state.Entry) bool {
		in := r.Contains(e.Key())
		if in {
			gone = append(gone, bytes.Clone(e.Key()))
		}
		return in
	})
	for _, k := range gone {
		Fold(t, ks, [][]byte{[]byte("DEL"), k})
	}
}

// Apply is the function Mirror.Apply. It also checks the guarantees for batches.
func (w *Twin) Apply(_ context.Context, b *mirror.Batch) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if b.Reset != nil {
		reset(w.t, w.Keys, b.Reset)
	}
	for i, c := range b.Changes {
		if b.Reset == nil && (c.Offset >= b.Cursor.Offset || i > 0 && c.Offset <= b.Changes[i-1].Offset ||
			c.Group > c.Offset) {
			w.t.Errorf("change %d of %d: offset %d, group %d, at %s", i, len(b.Changes), c.Offset, c.Group, b.Cursor)
		}
		if b.Reset != nil && c.Cause == "rebuild" && !b.Reset.Contains(c.Argv[1]) && string(c.Argv[0]) != "FUNCTION" &&
			string(c.Argv[0]) != "XGROUP" {
			w.t.Errorf("%q is not in the range from %q to %q", c.Argv, b.Reset.From, b.Reset.To)
		}
		Fold(w.t, w.Keys, c.Argv)
	}
	if w.Seen != nil {
		if err := w.Seen(b); err != nil {
			return err
		}
	}
	w.last = *b
	return nil
}

func (w *Twin) digest() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	n, sum := w.Keys.Digest(nil, time.Now().UnixMilli())
	return fmt.Sprintf("%d %016x", n, sum)
}

// Await waits until the twin has reached the store's tail and has the same keys. Keys may expire
// meanwhile.
func (w *Twin) Await(s *kevy.Store) {
	w.t.Helper()
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		tail, err := s.ChangesTail()
		if err != nil {
			w.t.Fatal(err)
		}
		w.mu.Lock()
		at, rebuilding := w.last.Cursor, w.last.Rebuilding
		w.mu.Unlock()
		n, sum, err := s.Digest(nil)
		if err != nil {
			w.t.Fatal(err)
		}
		got, want := w.digest(), fmt.Sprintf("%d %s", n, sum)
		if at == tail && !rebuilding && got == want {
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("the mirror stands at %s (rebuilding: %v) with %s, the store at %s with %s", at, rebuilding,
				got, tail, want)
		}
	}
}

// Begin runs m until the test ends. The returned function ends m earlier.
func Begin(t testing.TB, m *mirror.Mirror) (end func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	var once sync.Once
	var err error
	end = func() error {
		once.Do(func() { cancel(); err = <-done })
		return err
	}
	t.Cleanup(func() {
		if err := end(); err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("Run: %v", err)
		}
	})
	return end
}

// Writes returns a generator for one database with so many keys of each kind. It favors effects
// that must not be applied twice.
func Writes(keys int) *writes.Generator {
	return writes.New(writes.Options{
		Key: writes.Keys(keys), Without: []string{"db"},
		Vars: forms.Vars{"count": forms.Number("count:", 1, keys), "brief": forms.Number("", 0, 30)},
		Favored: []string{
			"INCR count", "APPEND s xy", "RPUSH l m v", "ZINCRBY z 1.5 m", "XADD auto * f v", "HINCRBY h f 1",
			"DEL count s l z auto", "MSET count n count n count n", "RENAME count count", "PEXPIRE s brief",
		},
	})
}

var stormWrites = Writes(40)

// Storm runs random writes, some in transactions, until the context ends or n are done.
func Storm(ctx context.Context, t testing.TB, s *kevy.Store, seed uint64, n int) {
	r := rand.New(rand.NewPCG(seed, 1))
	pushes := func(tx *kevy.Tx) (err error) {
		for range 5 {
			err = errors.Join(err, Try(tx.Commands, stormWrites.Spell(r, "LPUSH l v")...))
		}
		return err
	}
	for i := 0; i < n && ctx.Err() == nil; i++ {
		err := Try(s.Commands, stormWrites.Next(r)...)
		if err == nil && r.IntN(12) == 0 {
			err = s.Update(pushes)
		}
		if err != nil {
			t.Errorf("write: %v", err)
			return
		}
	}
}

// storeErrors are the codes of the errors that blame the store, and not the command.
var storeErrors = []string{"OOM", "MISCONF", "READONLY", "LOADING", "BUSY"}

// Try runs a command on an embedded store. It ignores the error replies that random commands often
// get, such as WRONGTYPE, but not those of a store that refuses writes.
func Try(on kevy.Commands, words ...string) error {
	_, err := on.Do(arguments(words)...)
	if reply, ok := errors.AsType[kevy.Error](err); ok && !slices.Contains(storeErrors, reply.Code()) {
		return nil
	}
	return err
}

// Must runs a command on an embedded store. Any error ends the test.
func Must(t testing.TB, on kevy.Commands, words ...string) any {
	t.Helper()
	reply, err := on.Do(arguments(words)...)
	if err != nil {
		t.Fatalf("%.200q: %v", words, err)
	}
	return reply
}

func arguments(words []string) []any {
	args := make([]any, len(words))
	for i, word := range words {
		args[i] = word
	}
	return args
}
