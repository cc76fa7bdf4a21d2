package snapshot

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log/effect"
)

// indexItem is a string in a shard's file.
type indexItem struct {
	db  uint16
	key string
	val []byte
}

// writeItems writes shard-01.snap with its index.
func writeItems(t *testing.T, items []indexItem) vfs.FS {
	t.Helper()
	fs, h := vfs.NewMem(), testHeader
	h.Databases = true
	_, err := WriteShard(fs, "shard-01.snap", h, func(emit func(*effect.Effect) error, done func() error) error {
		for _, x := range items {
			e := effect.Effect{Op: effect.Set, DB: x.db, Args: [][]byte{[]byte(x.key), x.val}}
			if err := errors.Join(emit(&e), done()); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return fs
}

// TestFind finds every key of a file by its index, and no other key. Values are so long that many
// blocks have no key, and some keys are longer than what the index keeps of them.
func TestFind(t *testing.T) {
	var items []indexItem
	for db := range uint16(2) {
		for i := range 600 {
			key := fmt.Sprintf("k%04d", i*2)
			if i%10 == 0 {
				key += strings.Repeat("x", 80)
			}
			items = append(items, indexItem{db, key, []byte(strings.Repeat(fmt.Sprint(i, db), 1+i%7*40))})
			if i%100 == 0 {
				items = append(items, indexItem{db, key + "y", make([]byte, 200<<10)})
			}
		}
	}

	fs := writeItems(t, items)
	find := func(db uint16, key string) (values []string) {
		t.Helper()
		if _, err := Find(fs, "shard-01.snap", db, []byte(key), func(e *effect.Effect) error {
			values = append(values, string(e.Args[1]))
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		return values
	}
	for _, x := range items {
		if got := find(x.db, x.key); !slices.Equal(got, []string{string(x.val)}) {
			t.Fatalf("database %d, %s: %d values", x.db, x.key, len(got))
		}
	}
	for _, key := range []string{"", "a", "k0001", "k0000", "k0000" + strings.Repeat("x", 79), "z"} {
		if got := find(1, key); len(got) != 0 {
			t.Errorf("%s: %d values", key, len(got))
		}
	}

	// Many keys at once, near each other and far apart, among repeated and missing ones.
	for _, step := range []int{1, 3, 170} {
		var keys [][]byte
		var got, want []string
		for i := len(items) / 2; i < len(items); i += step {
			keys = slices.Insert(keys, 0, []byte(items[i].key), []byte(items[i].key+"!"), []byte(items[i].key))
			want = append(want, string(items[i].val))
		}
		_, err := FindAll(fs, "shard-01.snap", 1, append(keys, nil, []byte("z")), func(e *effect.Effect) error {
			got = append(got, string(e.Args[1]))
			return nil
		})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("step %d: %d of %d values, %v", step, len(got), len(want), err)
		}
	}

	if err := fs.Remove("shard-01.index"); err != nil {
		t.Fatal(err)
	}
	if _, err := Find(fs, "shard-01.snap", 0, nil, nil); !errors.Is(err, ErrNoIndex) {
		t.Errorf("without an index: %v", err)
	}
}
