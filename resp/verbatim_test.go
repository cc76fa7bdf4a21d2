package resp

import "testing"

func TestVerbatimFrom(t *testing.T) {
	for _, proto := range []int{2, 3} {
		for _, text := range []string{"", "a line of more than ten bytes\n"} {
			got, want := Writer{[]byte("+OK\r\n" + text), proto}, Writer{[]byte("+OK\r\n"), proto}
			got.VerbatimFrom("txt", len(want.Buf))
			if want.Verbatim("txt", text); string(got.Buf) != string(want.Buf) {
				t.Errorf("got %q, want %q", got.Buf, want.Buf)
			}
		}
	}
}
