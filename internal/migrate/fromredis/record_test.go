package fromredis

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// TestRecord checks that a record can be taken once, and that a record which was changed or
// truncated anywhere is ignored.
func TestRecord(t *testing.T) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	want := position{Replid: "abc", Offset: 7, DB: 2, Tails: []log.Cursor{{Generation: 5, Offset: 9}}}
	take := func() position {
		t.Helper()
		p, err := takeRecord(fs, "d")
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	if p := take(); p.Replid != "" {
		t.Errorf("without a record: %+v", p)
	}
	for range 2 { // the second one replaces the first
		if err := want.write(fs, "d"); err != nil {
			t.Fatal(err)
		}
	}
	good, err := vfs.ReadFile(fs, "d/SOURCE", maxRecord)
	if err != nil {
		t.Fatal(err)
	}
	if p := take(); p.Offset != 7 || p.DB != 2 || !p.at(want.Tails) || p.at(nil) ||
		p.at([]log.Cursor{{Generation: 5, Offset: 8}}) {
		t.Errorf("%+v", p)
	}
	if hasRecord(fs, "d") {
		t.Error("it is still there")
	}
	for i := range good {
		flipped := slices.Clone(good)
		flipped[i] ^= 1
		for _, bad := range [][]byte{flipped, good[:i]} {
			if err := vfs.WriteFile(fs, "d/SOURCE", bad); err != nil {
				t.Fatal(err)
			}
			if p := take(); p.Replid != "" {
				t.Fatalf("%q is taken: %+v", bytes.TrimSpace(bad), p)
			}
		}
	}
}

// TestRecordOfDatabases checks that an import continues only if it takes the same databases as
// before. Records of old versions lack which databases they took, so their number decides.
func TestRecordOfDatabases(t *testing.T) {
	all, zero, three := &Options{}, &Options{Chosen: true}, &Options{Chosen: true, DB: 3}
	for _, c := range []struct {
		at   position
		may  []*Options
		not  []*Options
		what string
	}{
		{position{Which: allDatabases}, []*Options{all}, []*Options{zero, three}, "all"},
		{position{Which: oneDatabase}, []*Options{zero}, []*Options{all, three}, "database 0"},
		{position{Which: oneDatabase, Taken: 3}, []*Options{three}, []*Options{all, zero}, "database 3"},
		{position{}, []*Options{all, zero}, []*Options{three}, "0, by an old version"},
		{position{Taken: 3}, []*Options{three}, []*Options{all, zero}, "3, by an old version"},
	} {
		for _, o := range c.may {
			if !c.at.took(o) {
				t.Errorf("%s: an import of %s %d does not continue", c.what, o.which(), o.DB)
			}
		}
		for _, o := range c.not {
			if c.at.took(o) {
				t.Errorf("%s: an import of %s %d continues", c.what, o.which(), o.DB)
			}
		}
	}
}

// TestContinueWithExpiredKey continues an import whose key has expired meanwhile. To delete that
// key would move the end of the log, and the directory would be refused as written to. The expirer
// runs on its own goroutine, so the test gives it many chances.
func TestContinueWithExpiredKey(t *testing.T) {
	fs := vfs.NewMem()
	s := gate.Open(t, fs, 1, &gate.Clock{MS: 1_000_000_000_000})
	s.Do("SET k v EX 1")
	left := position{Replid: "abc", Tails: s.Cursors()}
	s.Close()

	for try := range 20 {
		if err := left.write(fs, gate.Dir); err != nil {
			t.Fatal(err)
		}
		d, err := oldDir(&Options{FS: fs, To: gate.Dir})
		if err != nil {
			t.Fatalf("try %d: %v", try, err)
		}
		if err := d.e.Close(true); err != nil {
			t.Fatal(err)
		}
	}
}
