package command

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

// scanned is something that can be scanned, with the commands for its element number %d.
type scanned struct {
	scan, add, remove, element string
	placeOf                    func(cursor uint64) uint64
}

var allScanned = []scanned{
	{"SCAN", "SET e%d v", "DEL e%d", "e%d", placeOf},
	{"HSCAN k", "HSET k e%d v", "HDEL k e%d", "e%d", placeOf},
	{"ZSCAN k", "ZADD k 1 e%d", "ZREM k e%d", "e%d", placeOf},
	{"SSCAN k", "SADD k e%d", "SREM k e%d", "e%d", setPlaceOf},
	{"SSCAN k", "SADD k %d", "SREM k %d", "%d", setPlaceOf},
}

// scanStep makes one call of a scan, and adds the strings of the reply to seen.
func scanStep(h *harness, scan string, cursor uint64, seen map[string]bool) (next uint64) {
	lines := strings.Split(h.exec(fields(fmt.Sprint(scan, " ", cursor))), "\r\n")
	for _, line := range lines[3:] {
		seen[line] = true
	}
	next, err := strconv.ParseUint(lines[2], 10, 53)
	if err != nil {
		h.t.Fatal(err)
	}
	return next
}

// TestCursorsFitInt32 scans while the collection grows a hundredfold and shrinks again.
func TestCursorsFitInt32(t *testing.T) {
	tier.Long(t)
	const stay, most = 600, 60_000
	for _, s := range allScanned {
		t.Run(s.add, func(t *testing.T) {
			h := newHarness(t, 32)
			change := func(command string, staying bool) {
				for i := range most {
					if (i%(most/stay) == 0) == staying {
						h.exec(fields(fmt.Sprintf(command, i)))
					}
				}
			}
			change(s.add, true)

			seen, calls := map[string]bool{}, 0
			for cursor := uint64(0); calls == 0 || cursor != 0; calls++ {
				switch calls {
				case 10:
					change(s.add, false)
				case 2000:
					change(s.remove, false)
				}
				if cursor = scanStep(h, s.scan, cursor, seen); cursor > math.MaxInt32 || calls > 3000 {
					t.Fatalf("call %d returns the cursor %d", calls, cursor)
				}
			}
			for i := 0; i < most; i += most / stay {
				if name := fmt.Sprintf(s.element, i); !seen[name] || calls <= 2000 {
					t.Fatalf("after %d calls, %s was seen: %t", calls, name, seen[name])
				}
			}
		})
	}
}

// TestCursorsOfLargeShard scans a shard whose tables know more than 24 bits of each hash.
func TestCursorsOfLargeShard(t *testing.T) {
	tier.Long(t)
	const keys = 200_000
	h := newHarness(t, 1)
	for i := range keys {
		h.run("SET", strconv.Itoa(i), "v")
	}
	seen := map[string]bool{}
	for cursor := scanStep(h, "SCAN", 0, seen); cursor != 0; cursor = scanStep(h, "SCAN", cursor, seen) {
		if cursor > math.MaxInt32 {
			t.Fatalf("cursor %d", cursor)
		}
	}
	for i := range keys {
		if !seen[strconv.Itoa(i)] {
			t.Fatalf("key %d was not seen", i)
		}
	}
}

// TestReleasedCursors checks that a place, which released versions return, works like its cursor.
func TestReleasedCursors(t *testing.T) {
	for _, s := range allScanned {
		h := newHarness(t, 3)
		for i := range 1000 {
			h.exec(fields(fmt.Sprintf(s.add, i)))
		}
		seen := map[string]bool{}
		for cursor := scanStep(h, s.scan, 0, seen); cursor != 0; {
			place := s.placeOf(cursor)
			if cursor = scanStep(h, s.scan, cursor, seen); scanStep(h, s.scan, place, seen) != cursor {
				t.Fatalf("%s %d continues elsewhere", s.scan, place)
			}
		}
	}
}

// TestCursorsOfAllIntegers scans a set with integers on both sides of each change of the spelling.
func TestCursorsOfAllIntegers(t *testing.T) {
	h := newHarness(t, 1)
	var members []string
	for _, middle := range []int64{math.MinInt64 + 1<<20, math.MinInt64 + 1<<43, 0, 1 << 30, math.MaxInt64 - 1<<20} {
		for i := int64(-200); i < 200; i++ {
			members = append(members, fmt.Sprint(middle+i*4097), fmt.Sprint("text", i))
		}
	}
	h.run(append([]string{"SADD", "k"}, members...)...)

	seen := map[string]bool{}
	for cursor := scanStep(h, "SSCAN k", 0, seen); cursor != 0; {
		cursor = scanStep(h, "SSCAN k", cursor, seen)
	}
	for _, member := range members {
		if !seen[member] {
			t.Fatalf("%s was not seen", member)
		}
	}
}
