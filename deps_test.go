package kevy_test

import (
	"bufio"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

const modulePath = "github.com/kevydb/kevy"

// depsRules lists for each package which other packages of this module it may import. This is a
// policy (DESIGN.md section 2): do not change it just to make the build pass.
var depsRules = map[string][]string{
	"log/effect":             {"internal/base/slot"},
	"internal/vfs":           {"internal/vfs/tree"},
	"log":                    {"internal/vfs", "log/effect"},
	"internal/base/longcopy": {},
	"internal/arena":         {},
	"internal/base/vector":   {},
	"internal/base/decimal":  {},
	"internal/base/words":    {},
	"internal/base/units":    {},
	"internal/base/slot":     {},
	"state": {
		"log/effect", "internal/arena", "internal/base/decimal", "internal/base/slot",
		"internal/base/vector", "internal/base/words",
	},
	"snapshot":             {"log", "log/effect", "state", "internal/vfs"},
	"resp":                 {"internal/base/decimal"},
	"internal/command/rdb": {},
	"internal/command": {
		"state", "log/effect", "resp", "internal/base/decimal", "internal/command/rdb", "internal/base/slot",
		"internal/base/vector",
	},
	"internal/engine": {
		"internal/command", "internal/vfs", "log", "log/effect", "resp", "snapshot", "state", "internal/base/slot",
	},
	"internal/history/archive": {"internal/vfs", "log", "snapshot"},
	"internal/history": {
		"internal/command", "internal/engine", "internal/base/units", "internal/vfs", "log", "log/effect",
		"snapshot", "state",
		"internal/base/slot",
	},
	"internal/history/past": {
		"internal/command", "internal/engine", "internal/history/former", "internal/history", "internal/base/slot",
		"log", "log/effect",
		"resp",
	},
	"internal/history/undo": {
		"internal/engine", "internal/history/former", "internal/history", "internal/base/slot", "log",
		"log/effect", "state",
	},
	"internal/history/remotedir": {"internal/base/slot", "internal/vfs"},

	"internal/history/former": {"internal/history", "internal/base/slot"},
	"internal/history/source": {
		"internal/history/archive", "internal/replgroup", "internal/history/remotedir", "internal/replgroup/topology",
		"internal/engine",
		"internal/history/former", "internal/history", "internal/vfs",
	},
	"internal/feed":       {"internal/base/slot", "log", "log/effect", "resp"},
	"internal/script/lua": {}, // an interpreter: it knows nothing of kevy
	"internal/script": {
		"internal/command", "internal/engine", "internal/script/lua", "internal/command/rdb",
		"internal/client/reply", "log/effect",
		"resp", "state",
	},
	"internal/config":         {"internal/base/safefile", "internal/base/units", "internal/base/words"},
	"internal/base/safefile":  {},
	"internal/base/procargs":  {},
	"internal/server/pubsub":  {"resp"},
	"internal/server/acl":     {"internal/command", "internal/base/safefile", "internal/base/words"},
	"internal/client/reply":   {},
	"internal/server/console": {"internal/client/reply"}, // a client with a page: it knows nothing of the store
	"internal/bench":          {"internal/client/reply"}, // a client: it knows nothing of kevy
	"internal/client":         {"internal/client/reply"},
	"internal/replica/toredis": {"internal/command", "internal/engine", "internal/command/rdb", "internal/vfs",
		"log/effect", "state"},
	"internal/replica": {
		"internal/client", "internal/replgroup", "internal/command", "internal/engine", "internal/command/rdb",
		"internal/replica/toredis",
		"internal/vfs", "log", "log/effect", "resp", "snapshot", "state",
	},
	// Parts of the server that need no session. They must not import internal/server.
	"internal/server/tracking": {"resp"},
	"internal/server/standin":  {},
	"internal/server/stats":    {"internal/command"},
	"internal/server/role": {"internal/replgroup", "internal/engine", "internal/migrate/fromredis",
		"internal/replica", "log"},
	"internal/server/listen": {"internal/client", "internal/config"},
	"internal/server/metrics": {
		"internal/history/archive", "internal/replgroup", "internal/cluster/overview", "internal/command",
		"internal/engine",
		"internal/replica", "internal/server/stats", "resp",
	},
	"internal/migrate/transfer": {"internal/client", "internal/command", "internal/engine", "resp"},
	"internal/server/memory":    {"internal/engine"},
	"internal/server/pause":     {},
	"internal/server/infotext":  {},
	"internal/server/clientinfo": {"internal/command", "internal/server/infotext",
		"internal/server/pubsub", "internal/server/tracking"},
	"internal/server": {
		"internal/server/acl", "internal/history/archive", "internal/client", "internal/server/clientinfo",
		"internal/replgroup",
		"internal/replgroup/catchup", "internal/cluster/move", "internal/server/nodeport",
		"internal/cluster/overview",
		"internal/server/primaryport", "internal/cluster/route", "internal/cluster/slotinfo",
		"internal/replgroup/topology", "internal/command", "internal/config", "internal/server/console",
		"internal/engine",
		"internal/feed", "internal/history/former", "internal/migrate/fromredis", "internal/history",
		"internal/server/listen",
		"internal/server/memory", "internal/server/metrics", "internal/history/past",
		"internal/server/pause", "internal/server/pubsub",
		"internal/command/rdb",
		"internal/replica", "internal/client/reply", "internal/server/role", "internal/script", "internal/base/slot",
		"internal/history/source",
		"internal/server/standin", "internal/server/stats", "internal/replica/toredis", "internal/server/tracking",
		"internal/migrate/transfer",
		"internal/history/undo", "internal/base/units", "internal/vfs", "log", "log/effect", "resp",
		"snapshot", "state",
		"internal/server/infotext",
	},
	"internal/replgroup":          {},
	"internal/replgroup/topology": {"internal/replgroup", "internal/base/slot"},
	"internal/cluster/route": {"internal/replgroup", "internal/replgroup/topology", "internal/command",
		"internal/base/slot"},
	"internal/cluster/slotinfo": {"internal/replgroup", "internal/replgroup/topology",
		"internal/base/slot", "resp"},
	"internal/cluster/overview":   {"internal/replgroup/topology", "internal/base/slot"},
	"internal/replgroup/etcd":     {"internal/replgroup"},
	"internal/replgroup/found":    {"internal/replgroup", "internal/config", "log"},
	"internal/replgroup/identity": {"internal/replgroup", "internal/vfs", "log"},
	"internal/server/nodeport":    {"internal/client", "internal/config", "internal/server/listen"},
	"internal/feed/feedclient": {
		"internal/client", "internal/replgroup", "internal/replgroup/topology", "internal/feed",
		"internal/base/slot", "log",
		"log/effect",
	},
	"internal/feed/clusterfeed": {"internal/replgroup/topology", "internal/feed", "internal/feed/feedclient",
		"internal/base/slot", "log"},
	"internal/relay": {
		"internal/client", "internal/feed/clusterfeed", "internal/feed", "internal/feed/feedclient",
		"internal/base/slot", "log",
	},
	"mirror": {
		"internal/client", "internal/feed/clusterfeed", "internal/feed", "internal/feed/feedclient",
		"internal/base/slot", "log",
		"log/effect",
	},
	"": {
		"internal/client", "internal/command", "internal/engine", "internal/feed",
		"internal/history", "internal/history/past", "internal/replica", "internal/history/undo",
		"internal/client/reply", "internal/script", "internal/vfs",
		"log", "log/effect", "mirror", "resp", "snapshot", "state",
	},
	"kevytest": {"internal/config", "internal/engine", "internal/server", "internal/vfs", "log"},
	"internal/migrate/livecopy": {"mirror", "internal/engine", "internal/history", "internal/vfs", "log",
		"log/effect", "state"},
	"internal/migrate/fromredis": {
		"internal/client", "internal/command", "internal/engine", "internal/history",
		"internal/command/rdb", "internal/replica",
		"internal/script", "internal/client/slotclient", "internal/replica/toredis", "internal/vfs",
		"log", "log/effect", "resp",
	},
	"internal/client/slotclient": {"internal/client", "internal/base/slot"},
	"internal/migrate/clustercopy": {
		"internal/client", "internal/command", "internal/migrate/fromredis", "internal/command/rdb",
		"internal/base/slot",
		"internal/client/slotclient",
	},
	"cmd/kevy": {
		"", "internal/history/archive", "internal/bench", "internal/client", "internal/replgroup",
		"internal/replgroup/etcd",
		"internal/replgroup/found", "internal/replgroup/identity", "internal/cluster/messages",
		"internal/cluster/move",
		"internal/server/nodeport", "internal/cluster/overview", "internal/server/primaryport",
		"internal/cluster/rebalance", "internal/history/remotedir", "internal/server/sentinel",
		"internal/replgroup/topology", "internal/migrate/clustercopy", "internal/feed/clusterfeed", "internal/config",
		"internal/engine", "internal/feed", "internal/feed/feedclient", "internal/migrate/fromredis",
		"internal/history",
		"internal/server/listen", "internal/migrate/livecopy", "internal/base/procargs", "internal/relay",
		"internal/relay/settings",
		"internal/base/safefile", "internal/server", "internal/base/slot", "internal/client/slotclient",
		"internal/history/source",
		"internal/replica/toredis", "internal/history/undo", "internal/base/units", "internal/vfs", "log",
		"log/effect",
		"mirror", "resp",
		"snapshot", "state",
	},
	"internal/cluster/move": {
		"internal/replgroup", "internal/replgroup/topology", "internal/command", "internal/engine", "internal/feed",
		"internal/base/slot", "log", "log/effect", "mirror", "resp",
	},
	// A client: it sends only commands.
	"internal/cluster/rebalance": {"internal/client", "internal/replgroup", "internal/replgroup/topology",
		"internal/base/slot"},

	"internal/replgroup/catchup": {"internal/replgroup", "log"},
	"internal/relay/settings":    {"internal/client", "internal/config", "internal/relay", "internal/base/units"},
	"internal/server/sentinel": {
		"internal/server/acl", "internal/server/clientinfo", "internal/replgroup", "internal/command",
		"internal/server/pubsub", "resp",
	},
	"internal/server/primaryport": {"internal/replgroup"},
}

// everyoneMayImport lists the packages that need no entry in depsRules to be imported.
var everyoneMayImport = []string{"internal/base/longcopy"}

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

// Limits of style. Files and functions are measured in lines of code: comments and blank lines
// don't count, so an explanation costs nothing. A longer file or function carries a comment
// `// size: <reason>`. Lines are measured in characters. Raw strings are text and have no limit.
const (
	maxFileLines   = 500
	maxFuncLines   = 60
	maxCodeLine    = 120
	maxCommentLine = 100
)

// maxServerLines caps the lines of code of internal/server, without tests. Everything in that
// package can reach everything else there. Before you raise the cap, move something that needs no
// session to a package of its own.
const maxServerLines = 10_100

type goFile struct {
	path   string // slash-separated, from the module's root
	pkgDir string // "" for the root package
	test   bool
	syntax *ast.File
	lines  []string
	code   []bool // for each line, from 0: whether it has more than comments and white space
	raw    []bool // for each line, from 0: whether it has a raw string
}

// moduleFiles parses every Go file of the module, without nested modules.
func moduleFiles(t *testing.T) (*token.FileSet, []goFile) {
	t.Helper()
	fset := token.NewFileSet()
	var files []goFile
	err := filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return enterDir(p, d.Name())
		}
		if !strings.HasSuffix(p, ".go") {
			return nil
		}
		f, err := readGoFile(fset, p)
		files = append(files, f)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return fset, files
}

func enterDir(p, name string) error {
	if p == "." {
		return nil
	}
	if strings.HasPrefix(name, ".") || name == "testdata" || name == "node_modules" {
		return fs.SkipDir
	}
	if _, err := os.Stat(filepath.Join(p, "go.mod")); err == nil {
		return fs.SkipDir
	}
	return nil
}

func readGoFile(fset *token.FileSet, p string) (goFile, error) {
	src, err := os.ReadFile(p)
	if err != nil {
		return goFile{}, err
	}
	syntax, err := parser.ParseFile(fset, p, src, parser.ParseComments|parser.SkipObjectResolution)
	dir := path.Dir(filepath.ToSlash(p))
	if dir == "." {
		dir = ""
	}
	lines := splitLines(string(src))
	code, raw := codeLines(src, len(lines))
	return goFile{
		path:   filepath.ToSlash(p),
		pkgDir: dir,
		test:   strings.HasSuffix(p, "_test.go"),
		syntax: syntax,
		lines:  lines,
		code:   code,
		raw:    raw,
	}, err
}

// codeLines reports for each of n lines whether it has a token that is not a comment, and whether
// it has a part of a raw string.
func codeLines(src []byte, n int) (code, raw []bool) {
	code, raw = make([]bool, n), make([]bool, n)
	fset := token.NewFileSet()
	file := fset.AddFile("", fset.Base(), len(src))
	var s scanner.Scanner
	s.Init(file, src, func(token.Position, string) {}, 0)
	for {
		pos, tok, lit := s.Scan()
		if tok == token.EOF {
			return code, raw
		}
		if tok == token.SEMICOLON && lit != ";" {
			continue // inserted by the scanner at the end of a line
		}
		first := file.Line(pos)
		for i := range strings.Count(lit, "\n") + 1 {
			code[min(first+i, n)-1] = true
			raw[min(first+i, n)-1] = raw[min(first+i, n)-1] || lit != "" && lit[0] == '`'
		}
	}
}

// countCode returns how many lines of code there are from line first to line last, counted from 1.
func (f *goFile) countCode(first, last int) int {
	n := 0
	for _, is := range f.code[first-1 : last] {
		if is {
			n++
		}
	}
	return n
}

func splitLines(s string) []string {
	var lines []string
	sc := bufio.NewScanner(strings.NewReader(s))
	sc.Buffer(nil, 1<<20)
	for sc.Scan() {
		lines = append(lines, sc.Text())
	}
	return lines
}

// governing returns the rule for a package: its own, or that of the nearest parent.
func governing(pkgDir string) (rule string, ok bool) {
	for dir := pkgDir; ; dir = path.Dir(dir) {
		if dir == "." {
			dir = ""
		}
		if _, ok := depsRules[dir]; ok && (dir != "" || pkgDir == "") {
			return dir, true
		}
		if dir == "" || dir == "/" {
			return "", false
		}
	}
}

func TestImportRules(t *testing.T) {
	_, files := moduleFiles(t)
	for _, f := range files {
		if f.test || freeToImport(f.pkgDir) {
			continue
		}
		rule, ok := governing(f.pkgDir)
		if !ok {
			t.Errorf("%s: package %q has no rule in depsRules", f.path, f.pkgDir)
			continue
		}
		for _, imp := range f.syntax.Imports {
			checkImport(t, f, rule, imp)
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
	public := []string{
		".", "./mirror", "./kevytest", "./log/...", "./state", "./snapshot", "./resp", "./internal/server",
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

// freeToImport reports whether a package is only used by tests and tools. Such packages may import
// everything.
func freeToImport(pkgDir string) bool {
	return strings.HasPrefix(pkgDir, "internal/testkit") || strings.HasPrefix(pkgDir, "test/") ||
		strings.HasPrefix(pkgDir, "bench") || pkgDir == "packaging" || strings.HasSuffix(pkgDir, "test")
}

func checkImport(t *testing.T, f goFile, rule string, imp *ast.ImportSpec) {
	t.Helper()
	p, err := strconv.Unquote(imp.Path.Value)
	if err != nil {
		t.Fatal(err)
	}
	if why, bad := bannedImports[rule][p]; bad {
		t.Errorf("%s imports %s: %s", f.path, p, why)
	}
	if p == "unsafe" && !slices.Contains(unsafeAllowed, rule) {
		t.Errorf("%s imports unsafe: only %v may", f.path, unsafeAllowed)
	}
	if p != modulePath && !strings.HasPrefix(p, modulePath+"/") {
		return
	}
	inner := strings.TrimPrefix(strings.TrimPrefix(p, modulePath), "/")
	if inner == "internal/server" && rule != "cmd/kevy" && rule != "kevytest" {
		t.Errorf("%s imports %s: only programs that run a server may; use a callback or an interface", f.path, p)
		return
	}
	if strings.HasPrefix(inner, "internal/testkit") {
		t.Errorf("%s imports %s: only tests may", f.path, p)
		return
	}
	if inner == rule || strings.HasPrefix(inner, rule+"/") && rule != "" || slices.Contains(everyoneMayImport, inner) {
		return
	}
	target, _ := governing(inner)
	if !slices.Contains(depsRules[rule], target) && !slices.Contains(depsRules[rule], inner) {
		t.Errorf("%s imports %s: not among %v", f.path, p, depsRules[rule])
	}
}

func TestCodeLines(t *testing.T) {
	const src = "package p\n\n// comment\nvar a = `x\n\ny` // behind code\n/* more\n*/\nvar b int\n"
	code, raw := codeLines([]byte(src), strings.Count(src, "\n"))
	if want := []bool{true, false, false, true, true, true, false, false, true}; !slices.Equal(code, want) {
		t.Errorf("code: got %v, want %v", code, want)
	}
	if want := []bool{false, false, false, true, true, true, false, false, false}; !slices.Equal(raw, want) {
		t.Errorf("raw strings: got %v, want %v", raw, want)
	}
}

func TestSizes(t *testing.T) {
	fset, files := moduleFiles(t)
	server := 0
	for _, f := range files {
		if f.pkgDir == "internal/server" && !f.test {
			server += f.countCode(1, len(f.lines))
		}
		f.checkLineLengths(t)
		if n := f.countCode(1, len(f.lines)); n > maxFileLines && !fileHasReason(f.lines) {
			t.Errorf("%s has %d lines of code, more than %d, and no `// size: <reason>` near its top",
				f.path, n, maxFileLines)
		}
		for _, d := range f.syntax.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if ok && fn.Body != nil {
				checkFuncSize(t, fset, f, fn)
			}
		}
	}
	if server > maxServerLines {
		t.Errorf("internal/server has %d lines of code, more than %d", server, maxServerLines)
	}
}

// checkLineLengths reports the lines that are too long.
func (f *goFile) checkLineLengths(t *testing.T) {
	t.Helper()
	for i, line := range f.lines {
		limit := maxCodeLine
		if !f.code[i] {
			limit = maxCommentLine
		}
		if n := utf8.RuneCountInString(line); n > limit && !f.raw[i] {
			t.Errorf("%s:%d: the line has %d characters, more than %d", f.path, i+1, n, limit)
		}
	}
}

func checkFuncSize(t *testing.T, fset *token.FileSet, f goFile, fn *ast.FuncDecl) {
	t.Helper()
	first, last := fset.Position(fn.Pos()).Line, fset.Position(fn.End()).Line
	n := f.countCode(first, last)
	if n <= maxFuncLines || hasReason(commentLines(fn.Doc)) {
		return
	}
	t.Errorf("%s:%d: %s has %d lines of code, more than %d, and no `// size: <reason>` above it",
		f.path, first, fn.Name.Name, n, maxFuncLines)
}

func commentLines(g *ast.CommentGroup) []string {
	if g == nil {
		return nil
	}
	var lines []string
	for _, c := range g.List {
		lines = append(lines, c.Text)
	}
	return lines
}

func fileHasReason(lines []string) bool { return hasReason(lines[:min(len(lines), 30)]) }

func hasReason(lines []string) bool {
	return slices.ContainsFunc(lines, func(l string) bool {
		reason, ok := strings.CutPrefix(strings.TrimSpace(l), "// size:")
		return ok && strings.TrimSpace(reason) != ""
	})
}
