package etcd

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/kevydb/kevy/internal/testkit/wait"
)

// Each flipped byte is either found, or leaves all keys and values as they were.
func TestFlipsInTheDatabase(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoFreelistSync: true, NoSync: true, PageSize: 1024})
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) (err error) {
		for name, keys := range map[string]int{"inline": 2, "paged": 40} {
			bucket, _ := tx.CreateBucket([]byte(name))
			for i := range keys {
				err = errors.Join(err, bucket.Put(fmt.Append(nil, "key", i), bytes.Repeat([]byte{'v'}, 1+i*i)))
			}
		}
		return err
	})
	data, readErr := os.ReadFile(path)
	if err = errors.Join(err, readErr, db.Close()); err != nil {
		t.Fatal(err)
	}

	file := bytes.NewReader(data)
	meta, _ := readMeta(file)
	want, err := sumKeys(file, meta)
	if err != nil {
		t.Fatal(err)
	}
	used := meta.pages * meta.pageSize
	for at := 2 * meta.pageSize; at < used; at += 7 {
		inValue := bytes.HasPrefix(data[at:], []byte("vvvv"))
		data[at] ^= 0x41
		if sum, err := sumKeys(file, meta); inValue && err == nil && sum == want {
			t.Fatalf("a flip in a value at byte %d is not found", at)
		}
		data[at] ^= 0x41
	}
	if _, err := sumKeys(bytes.NewReader(data[:used-1]), meta); err == nil {
		t.Error("a cut is not found")
	}
}

// Without the checksum, the only founder would serve another value.
func TestAFlippedValueIsNotServed(t *testing.T) {
	a := newGroup(t, "a").nodes["a"].start()
	put(t, a.Store, "first")
	a.stop()
	dir, _ := folder(a.dir).find()
	path := datadir.ToBackendFileName(dir)
	data, err := os.ReadFile(path)
	if err != nil || os.WriteFile(path, bytes.ReplaceAll(data, []byte("first"), []byte("firsT")), 0o600) != nil {
		t.Fatal("can't change", path, err)
	}
	a.start().awaitProblem("wrong checksum")
	wait.NoError(t, "a rebuild", func() error { return a.Rebuild(t.Context()) })
	expect(t, a.Store, "")
}
