package replgroup

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

func TestDecodeRecordRefuses(t *testing.T) {
	for value, want := range map[string]string{
		`{"version": 2, "epoch": "of another type"}`: "has version 2, and this kevy reads only version 1",
		`{"version": 1, "id": "x", "copies": 2}`:     "damaged",
		`{"version": 1`:                              "damaged",
		`null`:                                       "damaged",
	} {
		if _, err := DecodeRecord([]byte(value)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", value, err, want)
		}
	}
}

// editRecord changes the record's text in etcd, as a later version of kevy might.
func (w *world) editRecord(old, edited string) {
	next := w.record().next()
	value, err := next.encode(nil)
	w.must(err)
	w.do(func() { w.etcd.put(RecordKey("kevy"), bytes.Replace(value, []byte(old), []byte(edited), 1)) })
}

func TestUnknownFieldsSurvive(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		const field = `"slots":[18446744073709551615],`
		w.editRecord("{", "{"+field)
		w.kill(w.machines[0])
		w.writesResume(2 * time.Second)
		value := get(w, func() []byte { return w.etcd.keys[RecordKey("kevy")].Value })
		if !bytes.Contains(value, []byte(field)) {
			w.t.Errorf("the record is %s", value)
		}
	})
}

func TestUnknownVersionIsLeftAlone(t *testing.T) {
	simulate(t, 3, 1, func(w *world) {
		a, b, _ := w.three()
		w.editRecord(`"version":1`, `"version":2`)
		w.hasProblem(b, "upgrade kevy on this node")
		w.kill(a)
		w.staysUnchanged(2 * time.Second)
		_, err := b.node.PlanRecover(w.t.Context())
		w.wantError(err, "has version 2")
	})
}
