package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"testing"
)

// ownsHistory lists the folders whose code can reach segments, snapshots or archive objects.
var ownsHistory = []string{
	"", "log", "snapshot", "internal/engine", "internal/history", "internal/replica", "internal/migrate",
	"internal/daemon", "internal/server", "internal/cli",
}

var (
	// removes matches the calls that delete or shorten a file or an object.
	removes = regexp.MustCompile(`\.Remove(All|IfThere|Objects?)$|\b(?i:os|fs|fsys|fs\(\)|snapshot)\.Remove$|` +
		`[sS]tore\.Delete$|\b(os|f|file)\.Truncate$`)
	isGate = regexp.MustCompile(`(?i)gate(\(.*\))?\.Remove$|^removal\.Quietly$`)
)

// besideTheGate lists the files and the functions that may remove without the gate, with what they
// remove.
var besideTheGate = map[string]string{
	"snapshot/set.go:Remove":                 "a set; each caller needs the gate",
	"internal/history/archive/file.go":       "implements Store; each caller of Delete needs the gate",
	"internal/history/archive/s3.go":         "implements Store",
	"internal/history/archive/s3swap.go":     "an object that tests the bucket",
	"internal/history/archive/stall.go":      "wraps a Store",
	"internal/history/archive/cache.go":      "a local copy of objects",
	"log/roll.go:use":                        "space that was reserved after the tail",
	"log/dir.go:finish":                      "space that was reserved after the tail",
	"log/truncate.go:truncateFile":           "space that was reserved after the tail",
	"log/manifest.go":                        "MANIFEST.tmp",
	"log/standby.go:Resume":                  "DURABLE",
	"internal/engine/upkeep/erase_record.go": "FORGOTTEN",
	"internal/engine/replica_point.go":       "CUT",
	"internal/engine/diskbudget/ballast.go":  "RESERVE",
	"internal/replica/toredis/dumpfile.go":   "an unfinished RDB file",
	"internal/migrate/takeover/takeover.go":  "an unfinished import",
	"internal/daemon/processfiles.go":        "the pidfile",
	"internal/server/sharedusers/sharer.go":  "the copy of the shared users",
}

// ungated returns the calls below a node that remove something, outside a call of the gate.
func ungated(node ast.Node) (calls []*ast.CallExpr) {
	ast.Inspect(node, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		name := types.ExprString(call.Fun)
		if removes.MatchString(name) {
			calls = append(calls, call)
		}
		return !isGate.MatchString(name)
	})
	return calls
}

// TestRemovalsPassTheGate refuses code that could remove history without a reason.
func TestRemovalsPassTheGate(t *testing.T) {
	fset, files := moduleFiles(t)
	for _, f := range files {
		if f.test || !inAnyFolder(f.pkgDir, ownsHistory) || besideTheGate[f.path] != "" {
			continue
		}
		for _, d := range f.syntax.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && besideTheGate[f.path+":"+fn.Name.Name] != "" {
				continue
			}
			for _, call := range ungated(d) {
				t.Errorf("%s: %s must pass the gate of package removal. If it can't remove history, add it to besideTheGate",
					fset.Position(call.Pos()), types.ExprString(call.Fun))
			}
		}
	}
}

// TestRemovalsAreFound shows that TestRemovalsPassTheGate can fail.
func TestRemovalsAreFound(t *testing.T) {
	for code, want := range map[string]int{
		"os.Remove(name)":                 1,
		"e.fs.RemoveAll(name)":            1,
		"vfs.RemoveIfThere(l.fs, name)":   1,
		"snapshot.Remove(fsys, data, id)": 1,
		"a.o.Store.Delete(ctx, name)":     1,
		"l.w.file.Truncate(0)":            1,
		"mask.Remove(shard)":              0,

		"e.gate.Remove(why, span, func() error { return e.fs.RemoveAll(name) })": 0,
	} {
		expr, err := parser.ParseExprFrom(token.NewFileSet(), "", code, 0)
		if err != nil || len(ungated(expr)) != want {
			t.Errorf("%s: want %d removals: %v", code, want, err)
		}
	}
}
