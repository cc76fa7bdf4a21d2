package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// TestReleasedCommandLines runs right, wrong and odd command lines. Each must end as it does in the
// released version. The head of the file explains its lines.
func TestReleasedCommandLines(t *testing.T) {
	tier.Long(t)
	table, err := os.ReadFile("testdata/released-lines.txt")
	if err != nil {
		t.Fatal(err)
	}
	places := releasedPlaces(t)
	for line := range strings.Lines(string(table)) {
		words := strings.Fields(places.Replace(line))
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		want, program, args := words[0]+" "+words[1], words[2], words[3:]
		for i := range args {
			args[i] = strings.Trim(args[i], `"`)
		}

		code, out, errs := runProgram(t, program, args)
		got := fmt.Sprint(code, " silent")
		if out != "" {
			got = fmt.Sprint(code, " prints")
		}
		if got != want {
			t.Errorf("%s: now %s\n%s%s", strings.TrimSpace(line), got, out, errs)
		}
	}
}

// releasedPlaces makes the files and servers that the command lines name.
func releasedPlaces(t *testing.T) *strings.Replacer {
	t.Helper()
	dir := t.TempDir()
	stopped, open, locked := proc.StartIn(t, dir+"/data", "--shards", "1"), proc.ForTest(t), proc.ForTest(t)
	for _, s := range []*proc.Server{stopped, open, locked} {
		wire.Text(t, wire.DialT(t, s.Addr), "SET", "k", "v")
	}
	wire.Text(t, wire.DialT(t, locked.Addr), "CONFIG", "SET", "requirepass", "secret")

	t.Chdir(dir)
	err := errors.Join(stopped.Stop(), os.WriteFile("good.conf", []byte("maxclients 9\n"), 0o600),
		os.WriteFile("bad.conf", []byte("loadmodule a.so\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return strings.NewReplacer("$SERVER", open.Addr, "$LOCKED", locked.Addr, "$CLOSED", stopped.Addr)
}

// runProgram runs kevy under a name: in this process, or the binary that TESTKIT_KEVY names.
func runProgram(t *testing.T, name string, args []string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	binary := os.Getenv("TESTKIT_KEVY")
	if binary == "" {
		code = runAs(name, args, streams{strings.NewReader(""), &out, &errs})
		return code, out.String(), errs.String()
	}
	cmd := exec.Command(binary, args...)
	cmd.Args[0], cmd.Stdout, cmd.Stderr = name, &out, &errs
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}
