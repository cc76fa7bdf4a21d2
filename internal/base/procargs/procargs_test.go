package procargs

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

func isSecret(flag string) bool { return flag == "pass" }

func TestSecretIn(t *testing.T) {
	for _, c := range []struct{ previous, arg, hidden string }{
		{"--pass", "sesame", "sesame"},
		{"--pass", "", ""},
		{"--pass=x", "sesame", ""},
		{"--port", "6379", ""},
		{"", "--pass=se=same", "se=same"},
		{"", "--pass", ""},
		{"", "--pass se=same", "se=same"},
		{"on", ">sesame", "sesame"},
		{"", "--other=x", ""},
		{"--from", "redis://:sesame@host:1", "sesame"},
		{"--from", "redis://user:s@/:#same@host:1/0", "s@/:#same"},
		{"--from", "redis://user@host:1", ""},
		{"--from", "redis://host:1", ""},
		{"", "--from=rediss://u:p@h", "p"},
		{"", "a:b@c", ""},
	} {
		from, to := secretIn(c.previous, c.arg, isSecret)
		if got := c.arg[from:to]; got != c.hidden {
			t.Errorf("%q %q: hides %q, want %q", c.previous, c.arg, got, c.hidden)
		}
	}
}

// TestHide runs this test again as a process with secrets on its command line, which looks at
// itself with ps.
func TestHide(t *testing.T) {
	if os.Getenv("PROCARGS_CHILD") == "1" {
		args := Hide(isSecret)
		out, err := exec.Command("ps", "-ww", "-o", "args=", "-p", strconv.Itoa(os.Getpid())).Output()
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("given %q, ps %s", args, out)
		return
	}
	if _, err := exec.LookPath("ps"); err != nil {
		t.Skip("no ps")
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestHide$", "-test.v", "--", "--pass", "sesame", "redis://u:word@host")
	cmd.Env = append(os.Environ(), "PROCARGS_CHILD=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	given, shown, _ := strings.Cut(string(out), ", ps ")
	if !strings.Contains(given, `"sesame" "redis://u:word@host"`) {
		t.Errorf("the program itself does not get its arguments: %s", out)
	}
	if !strings.Contains(shown, "--pass ****** redis://u:****@host") {
		t.Errorf("ps shows: %s", shown)
	}
}
