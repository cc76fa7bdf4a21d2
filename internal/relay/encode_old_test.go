package relay

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/relay/sink"
	"github.com/kevydb/kevy/internal/testkit/proc"
)

func TestOldValues(t *testing.T) {
	g := newRig(t, sink.Keys, "--feed-old-values", "k", "--feed-old-values-max-size", "10")
	var logged proc.Output
	g.cfg.WithOld, g.cfg.Log = true, slog.New(slog.NewTextHandler(&logged, nil))
	g.start()
	const later = "4000000000000"
	for _, tc := range [][2]string{
		{"SET k \xff PXAT " + later, `"old":null`},
		{"SET k 12345678901", `"old":{"type":"string","value":{"base64":"/w=="},"expires":` + later + `}`},
		{"DEL k", `"old_omitted":11`},
		{"HSETEX kh PXAT " + later + " FIELDS 2 f v g w", `"old":null`},
		{"HDEL kh f g", `"value":{"f":"v","g":"w"},"field_expires":[["f",` + later + `],["g",` + later + `]]}`},
		{"RPUSH kl a b", `"old":null`},
		{"RPUSH kl c", `"old":{"type":"list","value":[]}`},
		{"LPOP kl 2", `"old":{"type":"list","value":["a","b"]}`},
		{"ZADD kz 1.5 a", `"old":null`},
		{"ZADD kz 2 a", `"old":{"type":"zset","value":{"a":"1.5"}}`},
		{"XADD kx 1-1 f v", `"old":null`},
		{"DEL kx", `"old":{"type":"stream","value":{"1-1":["f","v"]}}`},
		{"SET other 1", `"key":"other"`},
		{"SET other 2", `"key":"other"`},
	} {
		g.do(tc[0])
		if got := g.news()[0].json; !strings.Contains(got, tc[1]+`,"time"`) {
			t.Errorf("%s: %s", tc[0], got)
		}
	}
	g.stop()
	if strings.Count(logged.String(), NoOldValue) != 1 {
		t.Errorf("want one warning:\n%s", &logged)
	}
}

// TestOldValueTooLargeForTheSink checks that the change arrives, whatever --on-reject says.
func TestOldValueTooLargeForTheSink(t *testing.T) {
	g := newRig(t, sink.Changes, "--feed-old-values", "k")
	g.do("MSET kfalse huge ktrue huge")
	g.refuse(sink.OpChange, "huge")
	for _, skip := range []bool{false, true} {
		g.cfg.WithOld, g.cfg.SkipRejected = true, skip
		g.start()
		g.must("SET", fmt.Sprint("k", skip), `,"old":{}`)
		if got := g.news()[0].json; !strings.Contains(got, `",\"old\":{}"],"old_omitted":32,"time"`) {
			t.Error(got)
		}
		g.stop()
	}
}

func TestOldValueStaysAfterOtherRefusals(t *testing.T) {
	g := newRig(t, sink.Changes, "--feed-old-values", "k")
	g.do("SET k invalid")
	g.sink.onCommit = func(events []sink.Event, store func()) error {
		if len(events) > 0 && strings.Contains(string(events[0].JSON), "invalid") {
			return sink.ErrRejected
		}
		store()
		return nil
	}
	g.cfg.WithOld = true
	g.start()
	g.do("DEL k")
	g.fails(sink.ErrRejected, `key "k"`)
}
