package respmap

import (
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/kevydb/kevy/resp"
)

type item struct {
	Name []byte `resp:"name"`
	On   bool   `resp:"on"`
}

type header struct {
	ID string `resp:"id,null"`
}

type sample struct {
	header
	Count    uint16      `resp:"count"`
	Host     *netip.Addr `resp:"host"`
	Items    []item      `resp:"items"`
	Untagged int
}

var full = sample{header{"a"}, 7, new(netip.IPv6Loopback()), []item{{[]byte("x"), true}}, 0}

func TestWrite(t *testing.T) {
	for _, c := range []struct {
		value sample
		omit  []string
		want  string
	}{
		{sample{}, nil, "%4 $2 id _ $5 count :0 $4 host _ $5 items *0 "},
		{full, nil, "%4 $2 id $1 a $5 count :7 $4 host $3 ::1 $5 items *1 %2 $4 name $1 x $2 on :1 "},
		{full, []string{"id", "host", "on", "items.name"}, "%2 $5 count :7 $5 items *1 %1 $2 on :1 "},
	} {
		w := resp.Writer{Proto: 3}
		Write(&w, c.value, c.omit...)
		if got := strings.ReplaceAll(string(w.Buf), "\r\n", " "); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

func TestRead(t *testing.T) {
	items := []any{[]any{"name", "x", "on", int64(1)}}
	got, err := Read[sample]([]any{"newer", items, "items", items, "id", "a", "count", int64(7), "host", "::1"})
	if err != nil || !reflect.DeepEqual(got, full) {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, err := Read[sample]([]any{"host", nil}); err != nil || !reflect.DeepEqual(got, sample{Items: []item{}}) {
		t.Errorf("missing fields: got %+v, %v", got, err)
	}
	_, err = Read[sample]([]any{"items", []any{[]any{"on", "yes"}}})
	if err == nil || err.Error() != "unexpected reply: items: on: got string, want bool" {
		t.Errorf("wrong type: %v", err)
	}
}
