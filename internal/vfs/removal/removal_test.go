package removal

import (
	"errors"
	"io/fs"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
)

func TestGateLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		gate := NewGate(slog.New(slog.NewTextHandler(&out, nil)))
		remove := func(why Reason, second int64, result error) {
			span := Span{What: "log", FromMS: second * 1000, ToMS: second*1000 + 999, Bytes: 10}
			if err := gate.Remove(why, span, func() error { return result }); !errors.Is(err, result) {
				t.Fatalf("got %v, want %v", err, result)
			}
		}
		for second := range int64(5) {
			remove(Retention, 1+second, nil)
		}
		remove(Duplicate, 6, nil)
		remove(Forget, 7, fs.ErrPermission)
		remove(Forget, 8, nil)
		synctest.Sleep(sumEvery)

		want := []string{
			"reason=retention from=1970-01-01T00:00:01.000Z to=1970-01-01T00:00:01.999Z bytes=10 removals=1",
			"reason=forget from=1970-01-01T00:00:08.000Z to=1970-01-01T00:00:08.999Z bytes=10 removals=1",
			"reason=retention from=1970-01-01T00:00:02.000Z to=1970-01-01T00:00:05.999Z bytes=40 removals=4",
		}
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		for i := range want {
			if len(lines) != len(want) || !strings.HasSuffix(lines[i], want[i]) {
				t.Fatalf("line %d is not %q:\n%s", i, want[i], &out)
			}
		}
	})
}
