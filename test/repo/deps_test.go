package repo

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const modulePath = "github.com/kevydb/kevy"

// layers lists the folders from the top to the bottom (DESIGN.md section 2). A package may import
// the packages of its own folder, and those of the folders below. "" is the embedded store.
var layers = []string{
	"cmd/kevy", "internal/cli", "internal/daemon", "kevytest", "kevyserve", "kevyarchive", "kevycache",
	"internal/server", "internal/migrate", "",
	"internal/loan", "internal/cluster", "internal/history", "internal/replica", "internal/script", "internal/engine",
	"internal/relay", "mirror", "internal/command", "internal/feed", "internal/replgroup", "internal/bench",
	"snapshot", "state", "log", "resp", "internal/config", "internal/client", "internal/spare",
	"internal/base", "internal/vfs", "internal/arena",
}

// importRule narrows what the order of layers allows.
type importRule struct {
	pkg    string
	only   []string // folders or packages, each with its sub-packages
	reason string
}

// onlyImports lists packages that may import only these parts of kevy, beside their own
// sub-packages.
var onlyImports = []importRule{
	{
		"internal/script/lua",
		[]string{"internal/base/longcopy", "internal/base/process", "internal/base/slab"},
		"an interpreter knows nothing of kevy",
	},
	{"internal/bench", clientsOnly, "a benchmark treats kevy as it treats the other servers"},
	{"kevycache", clientsOnly, "a program with a cache links no store"},
	{"internal/server/console", clientsOnly, "the console may do only what its user's commands may"},
	{
		"internal/history/undo/rules",
		[]string{"log", "state", "internal/base", "internal/history/named"},
		"the rules of undo know no store: changes go in, and effects come out",
	},
}

var clientsOnly = []string{"internal/client", "internal/base"}

// onlyImportedBy lists packages that only these others may import.
var onlyImportedBy = []importRule{
	{
		"internal/server",
		[]string{"internal/cli", "internal/daemon", "kevytest", "kevyserve"},
		"the server's parts see no session: they use a callback or an interface",
	},
	{"internal/replgroup/etcd", []string{"internal/daemon"}, "programs that embed kevy must not link etcd"},
}

// bannedImports lists external packages that a package must not import, with the reason.
var bannedImports = map[string]map[string]string{
	"state": {
		"time":         "folding has no clock: time comes in with the frame",
		"os":           "the keyspace does no I/O",
		"math/rand":    "folding is deterministic",
		"math/rand/v2": "folding is deterministic",
		"crypto/rand":  "folding is deterministic",
	},
	"log/effect": {
		"time":         "an effect never depends on a clock",
		"os":           "effects do no I/O",
		"math/rand/v2": "an effect never depends on randomness",
	},
	"internal/history/undo/rules": {
		"time": "the time is handed in",
		"os":   "the rules do no I/O",
		"sync": "the caller takes the locks",
	},
	"internal/command": {
		"time":         "one clock per group, handed in as Ctx.Now",
		"os":           "planners do no I/O",
		"math/rand/v2": "randomness is handed in as Ctx.Rand",
	},
}

// requiredLibraries lists the four libraries of the project's design, each with the packages of the
// server in which it does real work (DESIGN.md section 7).
var requiredLibraries = map[string][]string{
	"github.com/klauspost/compress/zstd":  {"log"},
	"github.com/RoaringBitmap/roaring/v2": {"log"},
	"github.com/google/btree":             {"internal/server/tracking", "state"},
	"github.com/tidwall/redcon":           {"internal/server/standin", "internal/client"},
}

// unsafeAllowed lists the packages that may import unsafe. They use it for mapped memory, for raw
// system calls, and for the values of Lua, which take 16 bytes and need no allocation for a number
// or a string.
var unsafeAllowed = []string{"internal/arena", "internal/script/lua", "internal/base/procargs", "resp"}

// inFolder reports whether pkg is the folder or lies below it. The root has no sub-packages.
func inFolder(pkg, folder string) bool {
	return pkg == folder || strings.HasPrefix(pkg, folder+"/")
}

func inAnyFolder(pkg string, folders []string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool { return inFolder(pkg, folder) })
}

// layerOf returns the place of a package's folder in layers, or -1.
func layerOf(pkg string) int {
	return slices.IndexFunc(layers, func(folder string) bool { return inFolder(pkg, folder) })
}

// forTests reports whether only tests and the build use a package. It may import everything.
func forTests(pkg string) bool {
	return inAnyFolder(pkg, []string{"internal/testkit", "test", "packaging"}) ||
		strings.HasSuffix(pkg, "test") && pkg != "kevytest"
}

// whyNot returns why pkg must not import a path, or "" if it may.
func whyNot(pkg, imported string) string {
	if why, banned := bannedImports[pkg][imported]; banned {
		return why
	}
	if imported == "unsafe" && !inAnyFolder(pkg, unsafeAllowed) {
		return "only " + strings.Join(unsafeAllowed, ", ") + " may"
	}
	if !inFolder(imported, modulePath) {
		return ""
	}

	// The order of the folders decides about all of kevy's own packages.
	target := strings.TrimPrefix(strings.TrimPrefix(imported, modulePath), "/")
	if forTests(target) {
		return "only tests may"
	}
	if layerOf(target) < layerOf(pkg) {
		return "that folder stands higher in layers"
	}

	// A few packages have a narrower rule.
	if target == "internal/engine" && inFolder(pkg, target) {
		return "the engine's parts see no shard: they use a callback or an interface"
	}
	for _, r := range onlyImports {
		if inFolder(pkg, r.pkg) && !inFolder(target, r.pkg) && !inAnyFolder(target, r.only) {
			return r.reason
		}
	}
	for _, r := range onlyImportedBy {
		if target == r.pkg && !inAnyFolder(pkg, r.only) {
			return r.reason
		}
	}
	return ""
}

func TestImportRules(t *testing.T) {
	_, files := moduleFiles(t)
	for _, f := range files {
		if f.test || forTests(f.pkgDir) {
			continue
		}
		if layerOf(f.pkgDir) < 0 {
			t.Errorf("%s: its folder is not in layers", f.path)
			continue
		}
		for _, imp := range f.syntax.Imports {
			imported, _ := strconv.Unquote(imp.Path.Value) // the parser has accepted it
			if why := whyNot(f.pkgDir, imported); why != "" {
				t.Errorf("%s imports %s: %s", f.path, imported, why)
			}
		}
	}
}

// TestImportRulesRefuse shows that each kind of rule can fail.
func TestImportRulesRefuse(t *testing.T) {
	for pkg, imported := range map[string]string{
		"log":                     modulePath + "/state",
		"internal/history/undo":   modulePath,
		"internal/server/role":    modulePath + "/internal/server",
		"internal/server":         modulePath + "/internal/replgroup/etcd",
		"internal/bench/sweep":    modulePath + "/log",
		"internal/server/console": modulePath + "/internal/engine",
		"internal/engine":         modulePath + "/internal/testkit/wait",
		"internal/engine/upkeep":  modulePath + "/internal/engine",
		"state":                   "time",
		"snapshot":                "unsafe",
	} {
		if whyNot(pkg, imported) == "" {
			t.Errorf("%s may import %s", pkg, imported)
		}
	}
}

// TestFolders checks that the folders stay few, and that the doc.go of each names its sub-packages.
func TestFolders(t *testing.T) {
	t.Chdir(moduleRoot)
	const mostFolders = 22 // a newcomer sees them at a glance
	folders, err := os.ReadDir("internal")
	if err != nil || len(folders) > mostFolders {
		t.Fatalf("internal has %d names, more than %d: %v", len(folders), mostFolders, err)
	}
	for _, folder := range folders {
		dir := filepath.Join("internal", folder.Name())
		doc, err := os.ReadFile(filepath.Join(dir, "doc.go"))
		if err != nil {
			t.Error(err)
			continue
		}
		sources, _ := filepath.Glob(filepath.Join(dir, "*", "*.go")) // the pattern is valid
		for i, source := range sources {
			sources[i] = filepath.Base(filepath.Dir(source))
		}
		for _, sub := range slices.Compact(sources) {
			if sub != "testdata" && !strings.Contains(string(doc), "\n//\t"+sub+" ") {
				t.Errorf("%s/doc.go has no line for the package %s", dir, sub)
			}
		}
	}
}

// TestRequiredLibraries fails when the server stops using one of requiredLibraries. A blank import
// does not count. Any other unused import does not compile.
func TestRequiredLibraries(t *testing.T) {
	_, files := moduleFiles(t)
	imports := map[string][]string{}
	for _, f := range files {
		for _, imp := range f.syntax.Imports {
			if p, _ := strconv.Unquote(imp.Path.Value); !f.test && (imp.Name == nil || imp.Name.Name != "_") {
				imports[f.pkgDir] = append(imports[f.pkgDir], strings.TrimPrefix(p, modulePath+"/"))
			}
		}
	}

	linked := map[string]bool{}
	for next := []string{"internal/server"}; len(next) > 0; next = next[1:] {
		if !linked[next[0]] {
			linked[next[0]] = true
			next = append(next, imports[next[0]]...)
		}
	}
	for library, users := range requiredLibraries {
		for _, pkg := range users {
			if !linked[pkg] || !slices.Contains(imports[pkg], library) {
				t.Errorf("the server does not use %s in %s", library, pkg)
			}
		}
	}
}

// TestPublicPackagesLinkNoServerLibrary checks that a program which uses kevy as a library links
// neither etcd, gRPC, the relay nor the libraries of its sinks, also not through another module.
func TestPublicPackagesLinkNoServerLibrary(t *testing.T) {
	t.Chdir(moduleRoot)
	public := []string{
		".", "./mirror", "./kevytest", "./kevyserve", "./kevyarchive", "./kevycache",
		"./log/...", "./state", "./snapshot", "./resp", "./internal/server",
	}
	out, err := exec.Command("go", append([]string{"list", "-deps"}, public...)...).Output()
	linked := strings.Fields(string(out))
	if err != nil || !slices.Contains(linked, "github.com/klauspost/compress/zstd") {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	for _, banned := range []string{
		"go.etcd.io/", "google.golang.org/grpc",
		modulePath + "/internal/relay", "github.com/jackc/", "github.com/twmb/franz-go", "github.com/nats-io/",
	} {
		if i := slices.IndexFunc(linked, func(p string) bool { return strings.HasPrefix(p, banned) }); i >= 0 {
			t.Errorf("a public package links %s", linked[i])
		}
	}
}

// TestEmbeddedStoreLinksNoServer checks that the archive, the server and its settings stay out of
// programs that only embed kevy.
func TestEmbeddedStoreLinksNoServer(t *testing.T) {
	t.Chdir(moduleRoot)
	out, err := exec.Command("go", "list", "-deps", ".", "./mirror").Output()
	if err != nil || strings.Contains(string(out), "github.com/minio/") ||
		strings.Contains(string(out), modulePath+"/internal/server") ||
		strings.Contains(string(out), modulePath+"/internal/config") {
		t.Fatalf("go list: %v\n%s", err, out)
	}
}
