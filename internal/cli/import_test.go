package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/command/rdb"
	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestImportFlags(t *testing.T) {
	file := filepath.Join(t.TempDir(), "empty.rdb")
	if err := os.WriteFile(file, append([]byte("REDIS0004\xff"), ""...), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"":                                      "name one source",
		"FILE":                                  "name one target",
		"FILE --aof x --to d":                   "name one source",
		"FILE --to d --addr x":                  "name one target",
		"FILE --to d --follow":                  "--follow goes with",
		"FILE --to d --truncated":               "--truncated goes with --aof",
		"FILE --to d --replace":                 "--replace goes with --addr",
		"FILE --to d --db -1":                   "--db -1",
		"FILE --to d --shards 33":               "--shards 33",
		"--from redis://h --dry-run":            "--dry-run goes with a file",
		"--from redis://h --to d --compare":     "go with --from and --addr",
		"--from redis://h --addr x:1 --replace": "takes --overwrite",
		"--from redis://h --addr x:1 --compare --follow": "--compare only reads",
		"--from http://h --to d":                         `--from: "http://h": want`,
		"--from redis://h/1 --to d":                      "use --db 1",
		"--from FILE --to d":                             "--from names a server",
		"--from redis://h --to d --nought":               "unknown flag",
	} {
		code, _, errs := kevy(append([]string{"import"}, strings.Fields(strings.ReplaceAll(line, "FILE", file))...)...)
		if code != exitUsage || !strings.Contains(errs, want) {
			t.Errorf("kevy import %s: %d %s", line, code, errs)
		}
	}
	code, out, errs := kevy("import", file, "--dry-run", "--json")
	var r fromredis.Result
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != exitOK || !r.DryRun || r.Version != 4 {
		t.Errorf("%d %s %s %v", code, out, errs, err)
	}
	if code, _, errs := kevy("import", file+"x", "--to", filepath.Join(t.TempDir(), "new")); code != exitFailed ||
		!strings.Contains(errs, "no such file") {
		t.Errorf("%d %s", code, errs)
	}
}

// TestImportForeign imports files of servers with modules. Modules without data and wrong counts in
// a stream do not matter. A value of a module stops the import, unless it may be left out.
func TestImportForeign(t *testing.T) {
	const module = "\x81\xbd\xe7\x2d\xa2\xbb\x1e\xb4\x00" // the ID of the type vectorset
	payload := rdb.Append(nil, &rdb.Value{Kind: rdb.Stream, Stream: &rdb.StreamValue{
		Entries: []rdb.Entry{{ID: rdb.ID{Ms: 1, Seq: 1}, Fields: [][]byte{[]byte("f"), []byte("v")}}},
		Last:    rdb.ID{Ms: 1, Seq: 1}, First: rdb.ID{Ms: 1, Seq: 1}, Added: 1,
	}}, rdb.Redis, false)
	stream := payload[1 : len(payload)-10]
	stream[len(stream)-9] = 7 // the number of entries, which is 1
	value := "\x07\x01m" + module + "\x02\x05\x05\x01x\x00"
	for _, c := range []struct {
		what, records string
		flags         []string
		code          int
		says          string
	}{
		{"an unused module", "\xf7" + module + "\x02\x02\x02\x00\x05\x00\x00", nil, exitOK, "1 key"},
		{"a wrong count", string(payload[:1]) + "\x01s" + string(stream), nil, exitOK, "2 keys"},
		{"another database", "\xfe\x14\x00\x01b\x01x\xfe\x00", nil, exitOK, "/new --databases 21\n"},
		{"a module's value", value, nil, exitFailed, "--leave-out"},
		{"a module's value, left out", value, []string{"--leave-out"}, exitOK, `"m"`},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "dump.rdb")
		// A checksum of zeros means that there is none.
		if err := os.WriteFile(file, []byte("REDIS0010"+c.records+"\x00\x01a\x01x\xff"+string(make([]byte, 8))),
			0o600); err != nil {
			t.Fatal(err)
		}
		code, out, errs := kevy(append([]string{"import", file, "--to", filepath.Join(dir, "new")}, c.flags...)...)
		if code != c.code || !strings.Contains(out+errs, c.says) {
			t.Errorf("%s: exit code %d, want %d with %s\n%s%s", c.what, code, c.code, c.says, out, errs)
		}
	}
}

// The imported keys are frames of the log, but an undo must not take them for recent writes.
func TestUndoSinceBeforeAnImport(t *testing.T) {
	file, dir := filepath.Join(t.TempDir(), "dump.rdb"), filepath.Join(t.TempDir(), "new")
	if err := os.WriteFile(file, []byte("REDIS0004\x00\x01k\x04good\x00\x05other\x06copied\xff"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, errs := kevy("import", file, "--to", dir); code != exitOK {
		t.Fatal(errs)
	}
	s := proc.StartIn(t, dir)
	c := wire.DialT(t, s.Addr).For(t)
	c.Lines("SET k bad")

	code, out, errs := kevy("undo", "--addr", s.Addr, "--since", "-15m", "--yes")
	_, earliest, named := strings.Cut(strings.TrimSpace(errs), "restorable are the times since ")
	if code != exitFailed || !named {
		t.Fatalf("exit code %d\n%s%s", code, out, errs)
	}
	code, out, errs = kevy("undo", "--addr", s.Addr, "--since", earliest, "--yes")
	if got := c.Lines("MGET k other"); code != exitOK || got != "good copied" {
		t.Errorf("the keys are %q after exit code %d\n%s%s", got, code, out, errs)
	}
}

// TestImportKilled checks that the directory of a killed import cannot be served.
func TestImportKilled(t *testing.T) {
	bin, err := proc.Kevy()
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close() //nolint:errcheck // over
	go func() {     // a primary that stops in the middle of its copy
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			in := bufio.NewScanner(nc)
			for in.Scan() {
				switch in.Text() {
				case "PING", "eof", "listening-port", "version":
					_, _ = nc.Write([]byte("+OK\r\n"))
				case "PSYNC":
					_, _ = fmt.Fprintf(nc, "+FULLRESYNC %040d 0\r\n$9999999\r\nREDIS0010", 1)
					for i := range 500 {
						_, _ = fmt.Fprintf(nc, "\x00\x04k%03d\x01v", i)
					}
				}
			}
		}
	}()
	dir := filepath.Join(t.TempDir(), "new")
	cmd := exec.Command(bin, "import", "--from", "redis://"+l.Addr().String(), "--to", dir, "--shards", "1")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "frames of values", func() bool {
		b, _ := os.ReadFile(filepath.Join(dir, "shard-00", "00000000000000000001.seg")) // the file may not exist yet
		return bytes.Contains(b, []byte("k127"))
	})
	_ = cmd.Process.Kill()
	_ = cmd.Wait() // killed
	srv, err := proc.StartKevy(dir)
	if err == nil {
		_ = srv.Kill()
	}
	if err == nil || !strings.Contains(err.Error(), "the frames before are missing") {
		t.Error(err)
	}
}
