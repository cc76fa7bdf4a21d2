package failover

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// patch replaces a text, which must occur exactly once in its file.
type patch struct{ file, text, replacement string }

// before returns a patch that puts a statement before a text.
func before(file, text, statement string) patch { return patch{file, text, statement + "; " + text} }

// patches connect kevy to package faults. They leave the engine and the packages below it alone,
// because all packages above a patched one are compiled again.
var patches = []patch{
	{
		"internal/daemon/load.go", "o.Loading = &loading",
		"o.Loading, o.Now, o.Log.FS = &loading, faults.UnixMilli, faults.Disk(o.Log.FS)",
	},
	{"internal/replgroup/clock_linux.go", "time.Duration(ts.Nano())", "faults.Drift(time.Duration(ts.Nano()))"},
	{"internal/replgroup/identity/system.go", "TrimSpace(string(id))", "TrimSpace(string(id)) + faults.Current().BootID"},
	{
		"internal/replgroup/lease.go", "l.leaseEnd = min(l.leaseEnd, e.sent+n.scaled(leaseTime))",
		"if !faults.Current().NoLease { l.leaseEnd = min(l.leaseEnd, e.sent+n.scaled(leaseTime)) }",
	},
	{
		"internal/replica/rounds.go", "point = min(point, f.acked)",
		"if !faults.Current().NoWait { point = min(point, f.acked) }",
	},

	// The steps of a move: see moveSteps.
	before("internal/cluster/move/target.go", "addr, began, err := im.connect(ctx)", `faults.Reach("recorded", mv.ID)`),
	before("internal/cluster/move/copy.go", "c.earlier = t", `faults.Reach("copying", c.eng.Marker().Move)`),
	before("internal/cluster/move/source.go", "x.released.Store(true)", `faults.Reach("released", x.move.ID)`),
	before("internal/cluster/move/target.go", "err := im.update(", `faults.Reach("applied", mv.ID)`),
	before("internal/cluster/move/target.go", "acquired, err := im.mark(", `faults.Reach("switched", mv.ID)`),
	before("internal/cluster/move/target.go", "im.tell(&request{Verb: verbAcquired", `faults.Reach("acquired", mv.ID)`),
	before("internal/cluster/move/mover.go", "if err := m.eng.DropMoved(", `if marker.Event == slot.Ceded {
		faults.Reach("ceded", marker.Move)
		all := m.eng.CountInSlots(marker.Slots)
		ctx = faults.OnErr(ctx, func() {
			if m.eng.CountInSlots(marker.Slots) < all { faults.Reach("deleting", marker.Move) }
		})
	}`),
	before("internal/cluster/move/mover.go", "return marker, nil", `if faults.Current().NoClose {
		if event == slot.Released { marker.Owned = now.Owned }
		if event == slot.Ceded { marker.Owned = now.Owned.Without(mv.Slots) }
	}`),
}

const root = "../.."

var patchedDir string

var buildPatched = sync.OnceValues(func() (binary string, err error) {
	if patchedDir, err = os.MkdirTemp("", "kevy-patched-"); err != nil {
		return "", err
	}
	overlay, err := writeOverlay(patchedDir)
	if err != nil {
		return "", err
	}
	binary = filepath.Join(patchedDir, "kevy")
	out, err := exec.Command("go", "-C", root, "build", "-overlay", overlay, "-o", binary, "./cmd/kevy").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building kevy with patches: %w\n%s", err, out)
	}
	return binary, nil
})

// patchedKevy returns the path of a binary with the patches. It behaves like the real one until a
// test gives it faults.
func patchedKevy(t testing.TB) string {
	t.Helper()
	binary, err := buildPatched()
	must(t, err)
	return binary
}

func removePatched() {
	if patchedDir != "" {
		_ = os.RemoveAll(patchedDir)
	}
}

var packageClause = regexp.MustCompile(`(?m)^package \w+$`)

// writeOverlay writes the patched files to dir, and returns the file that lists them for go build.
func writeOverlay(dir string) (string, error) {
	sources := make(map[string]string)
	for _, p := range patches {
		if sources[p.file] == "" {
			text, err := os.ReadFile(filepath.Join(root, p.file))
			if err != nil {
				return "", err
			}
			sources[p.file] = packageClause.ReplaceAllString(string(text),
				`$0; import "github.com/kevydb/kevy/internal/testkit/faults"`)
		}
		if n := strings.Count(sources[p.file], p.text); n != 1 {
			return "", fmt.Errorf("%s has %q %d times, not once: update the patches", p.file, p.text, n)
		}
		sources[p.file] = strings.Replace(sources[p.file], p.text, p.replacement, 1)
	}

	replace := make(map[string]string)
	for file, source := range sources {
		replace[file] = filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(replace[file], []byte(source), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, list, 0o600)
}

// TestPatchesFitTheSource is not parallel, so the build ends before the other tests need the CPUs.
func TestPatchesFitTheSource(t *testing.T) { patchedKevy(t) }
