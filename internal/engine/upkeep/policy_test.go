package upkeep

import (
	"testing"

	"github.com/kevydb/kevy/internal/vfs"
)

// sizedDisk is a file system of some size.
type sizedDisk struct {
	vfs.FS
	total int64
}

func (d sizedDisk) Space(string) (vfs.Space, error) {
	return vfs.Space{Free: d.total, Total: d.total}, nil
}

func TestDefaultLimitGrowsWithTheData(t *testing.T) {
	const gb = 1 << 30
	for _, c := range []struct{ disk, set, want int64 }{{20, 0, 4}, {1000, 0, 10}, {1000, 1, 50}, {1000, 12, 200}} {
		if got := usualHistory(sizedDisk{total: c.disk * gb}, "data", c.set*gb); got != c.want*gb {
			t.Errorf("%+v GB: %d", c, got/gb)
		}
	}
}
