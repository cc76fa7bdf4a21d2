package tracking

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// conn is a client with a receiver that keeps its messages as text, such as "a,b".
type conn struct {
	Client
	got []string
}

func (c *conn) Invalidate(keys []byte, redirected bool) {
	text := "ALL"
	if keys != nil {
		var names []string
		for lines, i := strings.Split(string(keys), "\r\n"), 2; i < len(lines); i += 2 {
			names = append(names, lines[i])
		}
		text = strings.Join(names, ",")
	}
	if redirected {
		text = "->" + text
	}
	c.got = append(c.got, text)
}

func (c *conn) RedirectBroken(target uint64) { c.got = append(c.got, fmt.Sprint("broken ", target)) }

func (c *conn) want(t *testing.T, messages ...string) {
	t.Helper()
	if !slices.Equal(c.got, messages) {
		t.Fatalf("client %d got %q, want %q", c.id, c.got, messages)
	}
	c.got = nil
}

// fixture is a table with its open connections.
type fixture struct {
	*Table
	conns map[uint64]*conn
}

func newFixture() *fixture {
	f := &fixture{conns: make(map[uint64]*conn)}
	f.Table = NewTable(func(id uint64) Receiver {
		if c := f.conns[id]; c != nil {
			return c
		}
		return nil
	})
	return f
}

func (f *fixture) connect(id uint64) *conn {
	c := new(conn)
	c.Client = NewClient(id, c)
	f.conns[id] = c
	return c
}

func (f *fixture) track(t *testing.T, id uint64, o Options, prefixes ...string) *conn {
	t.Helper()
	c := f.connect(id)
	if bad := f.Enable(&c.Client, o, prefixes); bad != "" {
		t.Fatal(bad)
	}
	return c
}

func (f *fixture) read(c *conn, key string) { f.Read(&c.Client, [][]byte{[]byte(key)}, []int{0}) }

func (f *fixture) write(writer uint64, keys ...string) {
	f.Committed(Commit{Writer: writer, Keys: keys, Stale: f.Take(nil, keys, writer)})
}

func TestReadKeysAreInvalidatedOnce(t *testing.T) {
	f := newFixture()
	a, b := f.track(t, 1, Options{}), f.track(t, 2, Options{NoLoop: true})
	f.read(a, "k")
	f.read(b, "k")
	f.write(2, "k", "other")
	f.write(1, "k")
	a.want(t, "k")
	b.want(t)

	// A read between the change and its commit sees the new value, and needs an invalidation of its
	// own later.
	f.read(a, "k")
	stale := f.Take(nil, []string{"k"}, 0)
	f.read(a, "k")
	a.want(t)
	f.Committed(Commit{Stale: stale})
	f.write(0, "k")
	a.want(t, "k", "k")

	f.read(a, "k")
	f.Committed(Commit{Flushed: true})
	f.write(0, "k")
	a.want(t, "ALL")
	b.want(t, "ALL")
}

func TestMaxKeys(t *testing.T) {
	f := newFixture()
	c := f.track(t, 1, Options{})
	for i := range 10 {
		f.read(c, fmt.Sprint(i))
	}
	f.SetMaxKeys(4)
	f.read(c, "one more")
	if keys, items, _ := f.Size(); keys != 4 || items != 4 || len(c.got) != 7 {
		t.Errorf("%d keys, %d items, invalidations %q", keys, items, c.got)
	}
	f.Disable(&c.Client)
	if keys, items, _ := f.Size(); keys != 0 || items != 0 || f.Clients() != 0 {
		t.Errorf("%d keys, %d items and %d clients are left", keys, items, f.Clients())
	}
}

func TestRedirect(t *testing.T) {
	f := newFixture()
	target, c := f.connect(7), f.track(t, 1, Options{Bcast: true, Redirect: 7})
	f.write(0, "b", "a", "b")
	target.want(t, "->a,b")
	c.want(t)

	delete(f.conns, 7)
	f.write(0, "a")
	c.want(t, "broken 7")
	if st := f.State(&c.Client); !st.Broken || st.Target() != 7 {
		t.Errorf("%+v", st)
	}
}

func TestMayCache(t *testing.T) {
	for o, want := range map[Options][2]bool{ // without and with CLIENT CACHING
		{}: {true, true}, {OptIn: true}: {false, true}, {OptOut: true}: {true, false}, {Bcast: true}: {false, false},
	} {
		c := newFixture().track(t, 1, o)
		without := c.MayCache()
		c.SetCaching(true)
		if got := [2]bool{without, c.MayCache()}; got != want {
			t.Errorf("%+v: %v, want %v", o, got, want)
		}
	}
}

// scanOverlap is checkOverlap by comparing all pairs.
func scanOverlap(have map[string]bool, prefixes []string) string {
	for i, p := range prefixes {
		for _, old := range slices.Sorted(maps.Keys(have)) {
			if overlap(p, old) {
				return "ERR Prefix '" + p + "' overlaps with an existing prefix '" + old + "'. " + msgOverlap
			}
		}
		for _, other := range prefixes[i+1:] {
			if overlap(p, other) {
				return "ERR Prefix '" + p + "' overlaps with another provided prefix '" + other + "'. " + msgOverlap
			}
		}
	}
	return ""
}

// scanMessages returns the messages for a client's prefixes by testing every key with every prefix.
func scanMessages(have map[string]bool, keys []string) (messages []string) {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	for _, p := range slices.Sorted(maps.Keys(have)) {
		matching := slices.DeleteFunc(slices.Clone(keys), func(k string) bool { return !strings.HasPrefix(k, p) })
		if len(matching) > 0 {
			messages = append(messages, strings.Join(matching, ","))
		}
	}
	return messages
}

// TestPrefixesAgainstScan adds and removes nested prefixes of many clients at random, and compares
// all error replies and messages with those of a linear scan.
func TestPrefixesAgainstScan(t *testing.T) {
	for seed := range uint64(10) {
		rng := rand.New(rand.NewPCG(seed, 0))
		words := func(most int) []string {
			out := make([]string, rng.IntN(most+1))
			for i := range out {
				for range max(rng.IntN(7), rng.IntN(7)) {
					out[i] += string("ab\xff"[rng.IntN(3)])
				}
			}
			return out
		}

		f, model := newFixture(), make(map[*conn]map[string]bool)
		for id := range uint64(20) {
			model[f.connect(id)] = make(map[string]bool)
		}
		for range 500 {
			c := f.conns[rng.Uint64N(20)]
			if rng.IntN(10) == 0 {
				f.Disable(&c.Client)
				clear(model[c])
			} else {
				enableBoth(t, f, c, model[c], words(6))
			}

			keys, distinct := words(4), make(map[string]bool)
			f.write(0, keys...)
			for c, have := range model {
				c.want(t, scanMessages(have, keys)...)
				maps.Copy(distinct, have)
			}
			if _, _, n := f.Size(); n != len(distinct) {
				t.Fatalf("seed %d: %d prefixes, want %d", seed, n, len(distinct))
			}
		}
	}
}

// enableBoth adds prefixes to a client and to its model.
func enableBoth(t *testing.T, f *fixture, c *conn, have map[string]bool, prefixes []string) {
	t.Helper()
	want := scanOverlap(have, prefixes)
	if bad := f.Enable(&c.Client, Options{Bcast: true}, prefixes); bad != want {
		t.Fatalf("%q after %q: %q, want %q", prefixes, c.Prefixes(), bad, want)
	}
	if len(prefixes) == 0 {
		prefixes = []string{""}
	}
	if want == "" {
		for _, p := range prefixes {
			have[p] = true
		}
	}
	if got := c.Prefixes(); !slices.Equal(got, slices.Sorted(maps.Keys(have))) {
		t.Fatalf("prefixes %q, want %v", got, have)
	}
}

// BenchmarkEnable measures CLIENT TRACKING ON with many prefixes and CLIENT TRACKING OFF.
func BenchmarkEnable(b *testing.B) {
	for _, n := range []int{100, 10_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			f, prefixes := newFixture(), make([]string, n)
			for i := range prefixes {
				prefixes[i] = fmt.Sprintf("user:%d:", i)
			}
			c := f.connect(1)
			for b.Loop() {
				if bad := f.Enable(&c.Client, Options{Bcast: true}, prefixes); bad != "" {
					b.Fatal(bad)
				}
				f.Disable(&c.Client)
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*n), "ns/prefix")
		})
	}
}
