package livecopy

import (
	"path"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/mirror"
)

// TestResumeWithExpiredKey continues a copy whose key has expired meanwhile. To delete that key
// would move the end of the log, and the copy would be refused as written to. The expirer runs on
// its own goroutine, so the test gives it many chances.
func TestResumeWithExpiredKey(t *testing.T) {
	fs := vfs.NewMem()
	s := gate.Open(t, fs, 1, &gate.Clock{MS: 1_000_000_000_000})
	s.Do("SET k v EX 1")
	left := record{Positions: []string{"p"}, Tails: s.Cursors(), Owners: []byte{0}}
	s.Close()

	for try := range 20 {
		if err := vfs.WriteRecord(fs, path.Join(gate.Dir, recordFile), &left); err != nil {
			t.Fatal(err)
		}
		c, err := resume(&Options{From: &mirror.Mirror{}, FS: fs, To: gate.Dir})
		if err != nil {
			t.Fatalf("try %d: %v", try, err)
		}
		c.release()
		if err := c.e.Close(true); err != nil {
			t.Fatal(err)
		}
	}
}
