package infotext

import (
	"math"
	"testing"
	"time"
)

func TestAppend(t *testing.T) {
	for want, value := range map[string]any{
		"": "", "text": "text", "0": 0, "9": 9, "10": int64(10), "-7": -7, "99.9": 99.9,
		"-9223372036854775808": int64(math.MinInt64), "18446744073709551615": uint64(math.MaxUint64),
		"0.67": Ratio(2, 3), "0.00": Ratio(2, 0), "66.67%": Percent(2, 3), "0.00%": Percent(2, -1), "1.500": Fixed3(1.5),
		"1023B": Size(1023), "1.00K": Size(1024), "918.77K": Size(940820), "8192.00P": Size(math.MaxInt64),
		"%!time.Duration": time.Second,
	} {
		if got := string(AppendFields([]byte("#"), "name", value)); got != "#name:"+want+"\r\n" {
			t.Errorf("%T: got %q, want %q", value, got, want)
		}
	}
}

func TestAppendDoesNotAllocate(t *testing.T) {
	buf, n := make([]byte, 0, 100), int64(1000)
	allocs := testing.AllocsPerRun(10, func() {
		n++
		buf = AppendFields(buf[:0], "bytes", n, "size", Size(n), "ratio", Ratio(n, 7))
	})
	if allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
}
