package command

import (
	"bytes"
	"fmt"
	"testing"
)

func TestWithTimeout(t *testing.T) {
	requests := map[string]string{
		"blpop": "a b %s", "brpop": "a %s", "brpoplpush": "a b %s", "blmove": "a b LEFT LEFT %s",
		"blmovem": "a b LEFT LEFT %s COUNT 2 BULK", "blmpop": "%s 1 a LEFT COUNT 2",
		"bzpopmin": "a %s", "bzpopmax": "a b %s", "bzmpop": "%s 1 a MIN COUNT 2",
		"xread":      "COUNT 1 BLOCK %s STREAMS block 0-0",
		"xreadgroup": "GROUP block streams NOACK block %s CLAIM 5 STREAMS s >",
	}
	for _, cmd := range All() {
		if cmd.Flags&Blocking == 0 || cmd.Plan == nil {
			continue
		}
		form, ok := requests[cmd.Name]
		if !ok {
			t.Errorf("%s has no case here, and may need one in WithTimeout", cmd.Name)
			continue
		}
		form, want := cmd.Name+" "+form, "6.050"
		if cmd.Group == "stream" {
			want = "6050"
		}
		args := bytes.Fields(fmt.Appendf(nil, form, "12"))
		if got := bytes.Join(WithTimeout(cmd, args, 6050), []byte(" ")); string(got) != fmt.Sprintf(form, want) {
			t.Errorf("%q becomes %q", args, got)
		}
	}
}
