package cli

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/client/login"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// serverLines has the arguments of the tools that need more than "--addr $SERVER".
var serverLines = map[string][]string{
	"kevy feed relay":     {"--from $SERVER --to -"},
	"kevy undo":           {"--addr $SERVER --since -1m --dry-run"},
	"kevy restore":        {"--from $SERVER --to $NEW"},
	"kevy import":         {"--from $SERVER --to $NEW", "empty.rdb --addr $SERVER", "--from $SERVER --addr $SERVER"},
	"kevy verify":         {"--replica $SERVER", "--replica $SERVER --of $SERVER"},
	"kevy cluster forget": {"node --addr $SERVER"},
	"kevy cluster assign": {"group --addr $SERVER"},
	"kevy cluster drain":  {"group --addr $SERVER"},
}

// linesWithServer returns the command lines of all tools that reach a server. It checks that these
// tools have all flags for login and TLS.
func linesWithServer(t *testing.T) (lines []string) {
	tree().walk(func(c *command) {
		shown := map[string]bool{}
		for _, g := range c.flagGroups() {
			g.Flags.VisitAll(func(f *pflag.Flag) { shown[f.Name] = !f.Hidden })
		}
		arguments := serverLines[c.path()]
		if arguments == nil && (shown["addr"] || shown["login-user"]) {
			arguments = []string{"--addr $SERVER"}
		}
		for _, a := range arguments {
			lines = append(lines, strings.TrimPrefix(c.path(), "kevy ")+" "+a)
		}
		for _, f := range login.Flags {
			if arguments != nil && !shown[f.Name] {
				t.Errorf("%s lacks --%s", c.path(), f.Name)
			}
		}
	})
	return lines
}

// doorman is a server that refuses every login, so that even a benchmark ends at once.
type doorman struct {
	mu    sync.Mutex
	heard []string // the first command of each connection, after the name of its listener
}

// serve answers the connections of l until the test ends. It returns the address.
func (d *doorman) serve(t *testing.T, name string, l net.Listener) string {
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			in := bufio.NewReader(nc)
			if first, _ := in.Peek(len(client.SpareGreeting)); string(first) == client.SpareGreeting {
				_, _ = in.Discard(len(first)) // these bytes have arrived
			}
			if request, err := wire.ReadReply(in); err == nil {
				line := name
				for _, word := range request.Elems {
					line += " " + word.Text()
				}
				d.mu.Lock()
				d.heard = append(d.heard, line)
				d.mu.Unlock()
				fmt.Fprint(nc, "-WRONGPASS invalid username-password pair or user is disabled.\r\n")
			}
			_ = nc.Close()
		}
	}()
	return l.Addr().String()
}

// take returns the different things that the doorman has heard since the last call. It leaves out
// the logins of other users: the relay can end before the doorman has read all its connections.
func (d *doorman) take(user string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	heard := slices.DeleteFunc(d.heard, func(line string) bool {
		return strings.Contains(line, " AUTH ") && !strings.Contains(line, " AUTH "+user+" ")
	})
	d.heard = nil
	return strings.Join(slices.Compact(heard), ", ")
}

// addressForms returns ways to name a server with the user $USER and the password sesame, each with
// the doorman's listener that it leads to.
func addressForms(t *testing.T, d *doorman) map[string]string {
	cert, key := proc.Certificate(t)
	files := client.TLS{CACert: cert, Cert: cert, Key: key}
	secure, err := files.Common()
	if err != nil {
		t.Fatal(err)
	}
	secure.ClientAuth = tls.RequireAnyClientCert
	l1, err1 := net.Listen("tcp", "127.0.0.1:0")
	l2, err2 := tls.Listen("tcp", "127.0.0.1:0", secure)
	l3, err3 := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	plain, withTLS, socket := d.serve(t, "tcp", l1), d.serve(t, "tls", l2), d.serve(t, "unix", l3)

	const loginFlags = " --login-user $USER --password sesame"
	tlsFlags := fmt.Sprintf(" --tls-ca-cert-file %s --tls-cert-file %[1]s --tls-key-file %s", cert, key)
	forms := map[string]string{
		plain + loginFlags: "tcp", plain[len("127.0.0.1"):] + loginFlags: "tcp",
		"redis://$USER:sesame@" + plain: "tcp", "valkey://" + plain + "/0" + loginFlags: "tcp",
		"rediss://$USER:sesame@" + withTLS + tlsFlags: "tls", withTLS + " --tls" + tlsFlags + loginFlags: "tls",
		socket + loginFlags: "unix", "unix://$USER:sesame@" + socket: "unix",
	}
	if l, err := net.Listen("tcp", "[::1]:0"); err == nil { // some machines have no IPv6
		forms[d.serve(t, "tcp6", l)+loginFlags] = "tcp6"
	}
	return forms
}

// enterWorkDir changes to a new directory with the file empty.rdb.
func enterWorkDir(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("empty.rdb", []byte("REDIS0004\xff"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// runHere runs a line in this process. form is the address in $SERVER, and may be followed by
// flags.
func runHere(t *testing.T, line, form string) (code int, printed string) {
	addr, flags, _ := strings.Cut(form, " ")
	line = strings.NewReplacer("$SERVER", addr, "$NEW", t.TempDir()).Replace(line)
	var out proc.Output
	code = run(strings.Fields(line+" "+flags), &out, &out)
	return code, out.String()
}

// TestAllToolsTakeAllAddresses gives each form of an address to each tool that reaches a server.
// The server must get the login over the right kind of connection, and no message may show it.
func TestAllToolsTakeAllAddresses(t *testing.T) {
	var d doorman
	forms, lines := addressForms(t, &d), linesWithServer(t)
	if len(lines) < 22 {
		t.Fatalf("only these lines reach a server: %q", lines)
	}
	enterWorkDir(t)
	runs := 0
	for _, line := range lines {
		for form, listener := range forms {
			runs++
			user := fmt.Sprint("user", runs)
			_, printed := runHere(t, line, strings.ReplaceAll(form, "$USER", user))
			heard := d.take(user)
			if heard != listener+" AUTH "+user+" sesame" || !strings.Contains(printed, "WRONGPASS") ||
				strings.Contains(printed, "sesame") {
				t.Errorf("kevy %s, with %s: the server got %s\n%s", line, form, cmp.Or(heard, "nothing"), printed)
			}
		}
	}
}

// TestToolsOverSocketAsUser lets the tools do their work through a Unix socket, on a server whose
// default user can't log in.
func TestToolsOverSocketAsUser(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	c := wire.DialT(t, proc.ForTest(t, "--unixsocket", socket, "--shards", "2").Addr)
	wire.Text(t, c, "ACL", "SETUSER", "u", "on", ">sesame", "~*", "&*", "+@all")
	wire.Text(t, c, "CONFIG", "SET", "requirepass", "other")
	enterWorkDir(t)
	for _, step := range [][2]string{
		{"import empty.rdb --addr $SERVER", "imported into " + socket},
		{"ping --addr $SERVER", "PONG"},
		{"bench load --addr $SERVER -n 3 -c 1 -P 1 --dist seq", ""},
		{"undo --addr $SERVER --since -1h --user u --dry-run", "3 keys"},
		{"snapshot create --addr $SERVER", "saved"},
		{"restore --from $SERVER --to $NEW", "Copied 3 keys"},
		{"import --from $SERVER --to $NEW", "3 keys, digest"},
		{"feed relay --from $SERVER --to - --check", ""},
	} {
		code, printed := runHere(t, step[0], socket+" --login-user u --password sesame")
		if code != exitOK || !strings.Contains(printed, step[1]) {
			t.Errorf("kevy %s: exit code %d: %s", step[0], code, printed)
		}
	}
}

// TestReleasedLoginFlags checks the spellings that only some tools have.
func TestReleasedLoginFlags(t *testing.T) {
	for line, user := range map[string]string{
		"ping --addr $SERVER --user u --password sesame":                "u",
		"feed tail --addr $SERVER --user u --password sesame":           "u",
		"cluster status --addr $SERVER --user u --password sesame":      "u",
		"snapshot create --addr $SERVER --user u --password sesame":     "u",
		"feed relay --from $SERVER --to - --from-password sesame":       "default",
		"undo --addr $SERVER --since -1m --user u --password sesame -y": "default", // a filter
	} {
		var d doorman
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		addr := d.serve(t, "tcp", l)
		if _, printed := runHere(t, line, addr); d.take(user) != "tcp AUTH "+user+" sesame" {
			t.Errorf("kevy %s has not logged in as %s: %s", line, user, printed)
		}
	}
}
