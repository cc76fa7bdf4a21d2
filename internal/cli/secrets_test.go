package cli

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client/login"
)

// TestPasswordNotInErrors checks that no part of a password is printed, even if the password makes
// the URL invalid.
func TestPasswordNotInErrors(t *testing.T) {
	for _, password := range []string{
		"sec%ret", "sec/ret", "sec#ret", "sec?ret", "sec ret", "sec[ret", "sec:ret", "sec@ret", "%zz",
	} {
		for _, scheme := range []string{"redis", "rediss", "valkey"} {
			err := login.Check(scheme + "://user:" + password + "@127.0.0.1:6379")
			if err == nil {
				continue
			}
			for _, part := range []string{"sec", "ret", "zz"} {
				if strings.Contains(err.Error(), part) {
					t.Errorf("%s, password %q: the error shows %q: %v", scheme, password, part, err)
				}
			}
		}
	}
}

// TestPasswordNotInToolErrors checks that a tool does not print a part of a password that makes its
// URL invalid.
func TestPasswordNotInToolErrors(t *testing.T) {
	for _, password := range []string{"sesame%zz", "sesame/zz", "sesame#zz"} {
		code, out, errs := kevy("import", "--from", "redis://user:"+password+"@127.0.0.1:port", "--to", t.TempDir())
		if code != exitUsage || strings.Contains(out+errs, "sesame") || strings.Contains(out+errs, "zz") {
			t.Errorf("password %q: exit code %d: %s%s", password, code, out, errs)
		}
	}
}
