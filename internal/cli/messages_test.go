package cli

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/internal/vfs"
)

// says runs a command line, and wants an exit code and a text. $NEW is an empty directory.
func says(t *testing.T, code int, text, line string) (printed string) {
	t.Helper()
	got, printed := runHere(t, line, "")
	if got != code || !strings.Contains(printed, text) {
		t.Errorf("kevy %s: exit code %d, want %d with %q:\n%s", line, got, code, text, printed)
	}
	return printed
}

// enterStore changes to a directory with the stopped store "data" and its archive "backup".
func enterStore(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	s := proc.StartIn(t, dir+"/data", "--shards", "1", "--archive-url", "file://"+dir+"/backup",
		"--archive-interval", "20ms")
	c := wire.DialT(t, s.Addr)
	wire.Text(t, c, "SET", "k", "v")
	wire.Text(t, c, "SAVE")
	archived(t, c)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	return dir
}

// namesBelow returns the names of all files and folders below a directory.
func namesBelow(t *testing.T, dir string) (names []string) {
	t.Helper()
	if err := filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return names
}

// TestPlacesAreRecognized names archives and data directories in each other's way, and by their
// parts.
func TestPlacesAreRecognized(t *testing.T) {
	tier.Long(t)
	dir := enterStore(t)
	for _, to := range []string{"odd%#/backup", "cluster/group-g1", "lost"} {
		if err := os.CopyFS(to, os.DirFS("backup")); err != nil {
			t.Fatal(err)
		}
	}
	before := namesBelow(t, "backup")
	says(t, exitOK, ", an archive\n", "log list backup")
	says(t, exitOK, ", closed cleanly\n", "log list data")

	for _, place := range []string{"./backup", "backup/?history=1", "odd%#/backup", "file://" + dir + "/data"} {
		says(t, exitOK, "Restored 1 key", "restore --to $NEW --from "+place)
		says(t, exitOK, "no corruption found", "verify "+place)
		says(t, exitOK, "times that can be restored", "log list "+place)
		says(t, exitOK, "", "log dump "+place)
		says(t, exitOK, " sets;", "snapshot list "+place)
		says(t, exitFound, "1 added", "diff "+place+"@empty @latest")
	}
	says(t, exitOK, "kept", "snapshot prune file://"+dir+"/data")

	advice := "is an archive: kevy restore --from " + dir + "/backup --to NEWDIR"
	for line, text := range map[string]string{
		"serve --port 0 --unixsocket s --dir backup":          advice,
		"serve --port 0 --unixsocket s --dir backup/shard-00": "inside an archive",
		"serve --port 0 --unixsocket s --dir cluster":         "kevy restore --cluster --from " + dir + "/cluster",
		"import backup --to $NEW":                             advice,
		"import backup/ARCHIVE --to $NEW":                     advice,
		"import data --to $NEW":                               "is a data directory of kevy: kevy restore",
		"snapshot prune backup":                               "an archive takes and removes",
		"snapshot create backup":                              "an archive takes and removes",
		"verify backup/ARCHIVE":                               "name the whole archive, " + dir + "/backup",
		"verify file://" + dir + "/backup/shard-00":           "name the whole archive, " + dir + "/backup",
		"restore --to $NEW --from data/MANIFEST":              "name the whole directory, " + dir + "/data",
		"restore --to $NEW --cluster --from data/snapshots":   "name the whole directory",
		"restore --to $NEW --from cluster":                    "use kevy restore --cluster",
		"log list .":                                          "name " + dir + "/backup or ",
	} {
		says(t, exitFailed, text, line)
	}
	says(t, exitUsage, advice, "import --from backup --to $NEW")
	if after := namesBelow(t, "backup"); !slices.Equal(before, after) {
		t.Errorf("the archive had %q, and has %q", before, after)
	}

	// --cluster reads a folder as it reads the folder's URL.
	_, byURL := runHere(t, "restore --cluster --dry-run --from file://"+dir+"/cluster", "")
	says(t, exitFailed, byURL, "restore --cluster --dry-run --from cluster")

	if err := os.Remove("lost/ARCHIVE"); err != nil {
		t.Fatal(err)
	}
	says(t, exitFailed, "no ARCHIVE", "restore --from lost --to $NEW")
	says(t, exitOK, "ARCHIVE was written again", "restore --from lost --rebuild-manifest")
	says(t, exitOK, "Restored 1 key", "restore --from lost --to $NEW")
}

// TestNewerFormatIsNoDamage raises the version in segments, and in each kind of manifest.
func TestNewerFormatIsNoDamage(t *testing.T) {
	enterStore(t)
	check := func(name string, content []byte) {
		t.Helper()
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
		place, _, _ := strings.Cut(name, "/")
		if out := says(t, exitFailed, "verify with that version", "verify "+place); strings.Contains(out, "DAMAGE") {
			t.Errorf("%s:\n%s", name, out)
		}
	}

	segments, _ := filepath.Glob("data/shard-00/*.seg") // the pattern is valid
	for _, name := range segments {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		check(name, slices.Concat(b[:8], []byte{99}, b[9:]))
		if err := os.WriteFile(name, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	sets, _ := filepath.Glob("data/snapshots/*/SET") // the pattern is valid
	if len(sets) == 0 || len(segments) == 0 {
		t.Fatalf("snapshots: %q, segments: %q", sets, segments)
	}
	for _, name := range []string{sets[0], "data/MANIFEST", "backup/ARCHIVE"} {
		b, err := os.ReadFile(name)
		doc, ok := vfs.CutChecksum(b)
		if err != nil || !ok {
			t.Fatalf("%s: %v, checksum: %v", name, err, ok)
		}
		head, rest, _ := bytes.Cut(doc, []byte(`"version":`))
		doc = slices.Concat(head, []byte(`"version":9`), bytes.TrimSpace(rest), []byte("\n"))
		check(name, vfs.AddChecksum(doc))
	}
}

// TestTLSMistakes wants the cause of each mistake, and follows the advice.
func TestTLSMistakes(t *testing.T) {
	cert, key := proc.Certificate(t)
	port, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	s := proc.ForTest(t, "--tls-port", fmt.Sprint(port), "--tls-cert-file", cert, "--tls-key-file", key,
		"--tls-ca-cert-file", cert)
	secure := fmt.Sprint("127.0.0.1:", port)

	says(t, exitFailed, "use rediss://"+secure, "feed tail --addr "+secure)
	says(t, exitFailed, "use rediss://"+secure, "cluster status --password p --addr "+secure)
	says(t, exitFailed, "use rediss://"+secure, "restore --to $NEW --from "+secure)
	tools := []string{"ping --addr ", "undo --since -1h --dry-run --addr ", "feed relay --to - --check --from "}
	for _, tool := range tools {
		says(t, exitFailed, "this port speaks TLS: use rediss://"+secure, tool+secure)
		says(t, exitFailed, "does not speak TLS", tool+"rediss://"+s.Addr)
		line := tool + "rediss://" + secure
		says(t, exitFailed, "--tls-ca-cert-file or KEVY_TLS_CA_CERT_FILE", line)
		says(t, exitFailed, "give a client certificate", line+" --cacert "+cert)
		says(t, exitOK, "", line+" --cacert "+cert+" --cert "+cert+" --key="+key)
	}
}

// TestListsOfServers gives the tools a list in which a replica comes before its primary.
func TestListsOfServers(t *testing.T) {
	primary := proc.ForTest(t, "--shards", "1")
	wire.Text(t, wire.DialT(t, primary.Addr), "SET", "k", "v")
	replica := proc.ForTest(t, "--shards", "1", "--replicaof", fmt.Sprint("127.0.0.1 ", primary.Port))
	gone := filepath.Join(t.TempDir(), "s")
	list := gone + "," + replica.Addr + "," + primary.Addr + ","

	says(t, exitOK, "Copied 1 key", "restore --to $NEW --from "+replica.Addr+","+primary.Addr)
	says(t, exitOK, "Changed 1 key", "undo --since -1h -y --addr "+list)
	says(t, exitFailed, "using "+primary.Addr, "cluster status --addr "+list) // it is in no group
	_, printed := runHere(t, "ping --addr "+gone+","+replica.Addr, "")
	if !strings.Contains(printed, "using "+replica.Addr) {
		t.Errorf("without a primary: %s", printed)
	}
	if code, _, errs := kevy("ping", "--addr", " "+gone+", "+primary.Addr+" , "); code != exitOK {
		t.Errorf("a list with spaces: %s", errs)
	}

	says(t, exitFailed, "none of the servers", "ping --addr "+gone+","+gone)
	says(t, exitUsage, "rediss:// before each", "ping --addr rediss://"+replica.Addr+","+primary.Addr)
	says(t, exitUsage, "takes one server", "verify --replica "+list)
	says(t, exitUsage, "use --db 1", "undo --since -1h --addr redis://:p@"+primary.Addr+"/1")
	says(t, exitUsage, "leave out /1", "cluster status --addr redis://"+primary.Addr+"/1")
}
