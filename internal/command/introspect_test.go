package command

import (
	"bytes"
	"testing"

	"github.com/kevydb/kevy/resp"
)

// TestKeptCommandInfo compares the kept reply to COMMAND with a new one.
func TestKeptCommandInfo(t *testing.T) {
	defer func() { renamed = nil }()
	for _, names := range []map[string]*Command{nil, {"get": nil}, nil} {
		for _, proto := range []int{0, 2, 3} {
			renamed = names
			got, want := resp.Writer{Proto: proto}, resp.Writer{Proto: proto}
			infoAll(&got)
			writeAllInfo(&want)
			if !bytes.Equal(got.Buf, want.Buf) {
				t.Errorf("protocol %d, renamed %v: the replies differ", proto, names)
			}
		}
	}
}

func BenchmarkCommandInfo(b *testing.B) {
	var w resp.Writer
	for b.Loop() {
		w.Buf = w.Buf[:0]
		infoAll(&w)
	}
}
