package acl

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// hashOfX is the hash of the password x.
const hashOfX = "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"

func loadText(t *testing.T, text string) (*Users, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	us := NewUsers()
	_, err := us.Load(path)
	return us, err
}

// TestFilesThatLoad reads files as people and other servers write them.
func TestFilesThatLoad(t *testing.T) {
	const head = "on sanitize-payload #" + hashOfX + " ~a:* resetchannels "
	for text, want := range map[string]string{
		"user app on >x ~a:* +get":                         "-@all +get",
		"# users\n\n  # the app\nuser app on >x ~a:* +get": "-@all +get",
		"\ufeffuser app on >x ~a:* +get\r\n":               "-@all +get",
		"USER  app   on  >x ~a:* +get":                     "-@all +get",

		// ACL SAVE of Valkey 9.1.
		"user app " + head + "alldbs -@all +@read (~b:* resetchannels alldbs -@all +set)": "-@all +@read " +
			"(~b:* resetchannels -@all +set)",
		"user app " + head + "alldbs +@all -client|capa -cluster|flushslot": "+@all -client|capa -cluster|flushslot",

		// ACL SAVE of Redis 8.8, which has more commands than kevy.
		"user app " + head + "+@all -vadd -VSIM -@array -arset": "+@all -vadd -vsim -@array -arset",
		"user app " + head + "-@all +vadd +@json -ft.dropindex": "-@all +vadd +@json -ft.dropindex",
	} {
		us, err := loadText(t, text)
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := us.Find("app").User().String(); got != head+want {
			t.Errorf("%q:\n got %s\nwant %s", text, got, head+want)
		}
	}
}

// TestFilesThatAreRefused checks that each refusal names the line and the word, but no password.
func TestFilesThatAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"\nuser app on hunter2 ~*":            "users.acl:2: Syntax error (word 2 after the user name; a password needs a >",
		"user app on -Hunter2_x ~*":           "Unknown command or category name in ACL (word 2 after the user name",
		"user app on >a hunter2":              "(word 3 after the user name",
		"user app on #hunter2":                "The password hash must be exactly 64 characters",
		"user app on <hunter2":                "does not exist (word 2 after the user name",
		`user app on ">hunter2 b"`:            "an ACL file has no quotes",
		"user app on +@all # the app":         "users.acl:1: a comment needs a line of its own (word 3 after the user name",
		"user app on +@all #the app":          "a comment needs a line of its own",
		"user app on +@all -flushal":          "users.acl:1: Error in applying operation '-flushal': Unknown command",
		"user app on +@all -@dangeruos":       "'-@dangeruos'",
		"user app (+get ~a) (+set -nosuch) ":  "'-nosuch': Unknown command or category name in ACL (word 4 after",
		"user app on ~* ~a":                   "(word 3 after the user name",
		"user app on (+get >hunter2":          "users.acl:1: Unmatched parenthesis in selector definition (word 2 after",
		"user app on +@all db=0,1":            "'db=0,1': kevy has no database permissions",
		"user app on +@all resetdbs":          "'resetdbs': kevy has no database permissions",
		"user app on (db=1 +get)":             "'db=1': kevy has no database permissions",
		"user a on\nuser a off":               "users.acl:2: Duplicate user 'a' found on line 2",
		"user\u00a0app on":                    "invisible character U+00A0",
		"user app on\u00a0>hunter2":           "invisible character U+00A0",
		"hunter2":                             "users.acl:1 should start with user keyword",
		"user\tapp\ton\t>hunter2":             "users.acl:1: separate the words with spaces, not with tabs",
		"user app\ton\t>hunter2":              "users.acl:1: separate the words with spaces, not with tabs",
		"user app on\t>hunter2":               "separate the words with spaces, not with tabs",
		"# users\ruser default on >hunter2\r": "users.acl:1: a line ends with CR alone",
		"\xff\xfe#\x00 \x00":                  "UTF-16",
	} {
		_, err := loadText(t, text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(strings.ToLower(err.Error()), "hunter2") {
			t.Errorf("%q: error %v, want one with %q and no password", text, err, want)
		}
	}
}

// TestRulesForAbsentCommands checks that a rule for a command that kevy lacks changes no
// permission.
func TestRulesForAbsentCommands(t *testing.T) {
	for _, c := range []checkCase{
		{"~* +@all -vadd -@array -client|capa", "CLIENT LIST", Granted},
		{"~* +vadd +@array +client|capa +json.get", "CLIENT LIST", DeniedCommand},
		{"~* +vadd +@array +client|capa +json.get", "GET a", DeniedCommand},
	} {
		c.check(t)
	}
}
