package client_test

import (
	"maps"
	"testing"

	"github.com/kevydb/kevy/internal/client"
)

func TestParseInfo(t *testing.T) {
	info := client.ParseInfo("# Server: one\r\nserver_mode:cluster\r\nhost:[::1]:6379\r\nport:6379\r\n\r\n" +
		"# Keyspace\r\ndb0:keys=3,expires=1\r\ndb12:keys=4,expires=0\r\n")
	if len(info) != 5 || info["host"] != "[::1]:6379" || !info.InCluster() || info.Keys() != 7 {
		t.Errorf("%q: InCluster %t, Keys %d", info, info.InCluster(), info.Keys())
	}
	if got := info.Parts("db0"); !maps.Equal(got, client.Info{"keys": "3", "expires": "1"}) {
		t.Errorf("the parts of db0: %q", got)
	}
	for name, want := range map[string]int64{"port": 6379, "host": 0, "missing": 0} {
		if n, ok := info.Int(name); n != want || ok != (want != 0) {
			t.Errorf("Int(%q) = %d, %t", name, n, ok)
		}
	}
	if info := client.ParseInfo(nil); len(info) != 0 || info.InCluster() {
		t.Errorf("a null has the fields %q", info)
	}
}
