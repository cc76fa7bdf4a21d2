package engine

import (
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/vfs"
)

// TestSpacePlan checks what is done about the disk's space. Sizes are in MB.
func TestSpacePlan(t *testing.T) {
	const mb = 1 << 20
	disk := func(free, total int64) vfs.Space { return vfs.Space{Free: free * mb, Total: total * mb} }
	for _, c := range []struct {
		name        string
		facts       spaceFacts
		tight, save bool
		room        int64
	}{
		{
			"a large disk",
			spaceFacts{disk: disk(90_000, 100_000), raw: 1000 * mb, base: 500 * mb, grown: 400 * mb},
			false,
			false, 89_085,
		},
		{"nothing stored yet", spaceFacts{disk: disk(192, 192), ahead: 8 * mb}, false, false, 184},
		{
			"the log has more than half",
			spaceFacts{disk: disk(90, 192), raw: 2 * mb, base: 2 * mb, grown: 95 * mb},
			false, true, 87,
		},
		{
			"but old log can go",
			spaceFacts{disk: disk(90, 192), raw: 2 * mb, base: 2 * mb, grown: 95 * mb, spare: 10 * mb},
			false, false, 87,
		},
		{
			"a snapshot is being written",
			spaceFacts{disk: disk(20, 512), raw: 95 * mb, base: 95 * mb, grown: 200 * mb, saving: true, left: 10 * mb},
			true, false, 10,
		},
		{
			"no room, and nothing to gain by a snapshot",
			spaceFacts{disk: disk(100, 512), raw: 256 * mb, base: 256 * mb, grown: mb},
			true, false, -160,
		},
		{
			"not even after a while",
			spaceFacts{disk: disk(100, 512), raw: 256 * mb, base: 256 * mb, grown: mb / 2, rested: true},
			true, false, -160,
		},
		{
			"but when the log is worth it",
			spaceFacts{disk: disk(100, 512), raw: 256 * mb, base: 256 * mb, grown: 40 * mb},
			true, true, -160,
		},
	} {
		p := c.facts.plan()
		if p.tight() != c.tight || p.save != c.save || p.room/mb != c.room {
			t.Errorf("%s: room %d MB, wanted %d MB, tight %v, save %v; want room %d, tight %v, save %v",
				c.name, p.room/mb, p.wanted/mb, p.tight(), p.save, c.room, c.tight, c.save)
		}
	}
}

// TestSpaceAdmits: writes take no more than the log's room. They are slowed down while a snapshot
// that will make room is being written.
func TestSpaceAdmits(t *testing.T) {
	var s space
	f := &spaceFacts{saving: true, relief: time.Second}
	s.set(f, &spacePlan{room: 1000, wanted: 1 << 20})
	if !s.tight.Load() || s.admit(600) != nil || s.debt.Load() == 0 {
		t.Errorf("tight %v, %d left, debt %d", s.tight.Load(), s.left.Load(), s.debt.Load())
	}
	if s.admit(600) == nil || s.admit(400) != nil || s.admit(1) == nil || s.refused.Load() != 2 {
		t.Errorf("%d left, %d refused", s.left.Load(), s.refused.Load())
	}
	s.set(f, &spacePlan{room: 1 << 20, wanted: 1 << 20})
	if s.tight.Load() {
		t.Error("writers are still held back")
	}
}

// TestWritersAwaitLook: fast writers can't use up the room between two looks of the watcher.
func TestWritersAwaitLook(t *testing.T) {
	var s space
	looks := 0
	look := func() {
		looks++
		s.set(&spaceFacts{}, &spacePlan{room: 40 << 20, wanted: 8 << 20})
	}
	look()
	for range 33 {
		if err := s.admit(1 << 20); err != nil || !s.counted.Load() {
			t.Fatalf("counted %v, %v", s.counted.Load(), err)
		}
		s.awaitLook(look)
	}
	if looks != 4 {
		t.Errorf("%d looks, want the first and one for each quarter of the room", looks)
	}
}
