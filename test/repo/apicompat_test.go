package repo

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/format"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/compat"
	"github.com/kevydb/kevy/internal/testkit/tier"
)

// apiFile is Go source that uses each exported name of a released version. A line of it compiles as
// long as programs can use the name in the way they could in that version.
const apiFile = "testdata/api.go"

// publicPackages are the packages that programs import, by their paths in the module.
var publicPackages = []string{
	"", "/kevyarchive", "/kevycache", "/kevyserve", "/kevytest",
	"/log", "/log/effect", "/mirror", "/resp", "/snapshot", "/state",
}

// internalTypes are types that programs use although they can't name them. Programs implement the
// interfaces, for log.Options for example, and read the fields.
var internalTypes = map[string][]string{
	"/internal/arena":     {"Stats"},
	"/internal/base/slot": {"Arrival", "Event", "Marker", "Set"},
	"/internal/vfs":       {"FS", "File"},
}

// TestStillOffered wants every exported name that a released version has, with the same type. New
// names are welcome. A renamed one keeps its old name as an alias, marked Deprecated. Package
// compat says how to record the names of a new release.
func TestStillOffered(t *testing.T) {
	tier.NoRace(t, "it only reads the source")
	fset := token.NewFileSet()
	imp := exportImporter(t, fset)
	src, err := os.ReadFile(apiFile)
	switch {
	case err == nil:
		checkAPI(t, fset, imp, src, "programs break that were written for a released version")
	case !compat.Recording():
		t.Fatal(err)
	}

	// A new name that can't be recorded must fail now, and not on the day of the release.
	current := recordAPI(t, imp)
	checkAPI(t, fset, imp, current, "the current API can't be recorded")
	if compat.Recording() && !t.Failed() {
		if err := os.WriteFile(apiFile, current, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// checkAPI type-checks the declarations and reports each that does not compile.
func checkAPI(t *testing.T, fset *token.FileSet, imp types.Importer, src []byte, meaning string) {
	t.Helper()
	f, err := parser.ParseFile(fset, apiFile, src, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	lines := splitLines(string(src))
	report := func(err error) {
		if at, ok := errors.AsType[types.Error](err); ok {
			t.Errorf("%s: %s\n\t%s", meaning, at.Msg, strings.TrimSpace(lines[fset.Position(at.Pos).Line-1]))
		}
	}
	conf := types.Config{Importer: imp, Error: report}
	_, _ = conf.Check("api", fset, []*ast.File{f}, nil) // report gets every error
}

// exportImporter imports packages from what the compiler has exported of them.
func exportImporter(t *testing.T, fset *token.FileSet) types.Importer {
	t.Helper()
	args := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}
	for _, p := range publicPackages {
		args = append(args, modulePath+p)
	}
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		from, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[from] = file
	}
	return importer.ForCompiler(fset, "gc", func(from string) (io.ReadCloser, error) { return os.Open(files[from]) })
}

// recordAPI writes the declarations for today's exported names.
func recordAPI(t *testing.T, imp types.Importer) []byte {
	t.Helper()
	r := apiRecorder{imports: map[string]string{}}
	record := func(from string, names []string) {
		pkg, err := imp.Import(modulePath + from)
		if err != nil {
			t.Fatal(err)
		}
		if names == nil {
			names = pkg.Scope().Names()
		}
		r.printf("")
		for _, name := range names {
			if obj := pkg.Scope().Lookup(name); obj.Exported() {
				r.object(obj)
			}
		}
	}
	for _, from := range publicPackages {
		record(from, nil)
	}
	for _, from := range slices.Sorted(maps.Keys(internalTypes)) {
		record(from, internalTypes[from])
	}

	var src bytes.Buffer
	src.WriteString("// Package api uses each exported name of a released version: see TestStillOffered.\npackage " +
		"api\n\nimport (\n")
	for name, from := range r.imports {
		if name == path.Base(from) {
			name = ""
		}
		fmt.Fprintf(&src, "%s %q\n", name, from)
	}
	src.WriteString(")\n\ntype number complex128\ntype text string\ntype truth bool\n")
	src.Write(r.body.Bytes())
	out, err := format.Source(src.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// apiRecorder writes the declarations.
type apiRecorder struct {
	body    bytes.Buffer
	imports map[string]string // paths by name
}

func (r *apiRecorder) printf(format string, args ...any) { fmt.Fprintf(&r.body, format+"\n", args...) }

// qualify names a package in the file and has it imported.
func (r *apiRecorder) qualify(p *types.Package) string {
	name := p.Name()
	if other, ok := r.imports[name]; ok && other != p.Path() {
		name = strings.NewReplacer("/", "_", ".", "_", "-", "_").Replace(p.Path())
	}
	r.imports[name] = p.Path()
	return name
}

// compilersName matches the names that the compiler gives to the results of a function, if the
// function returns from a loop over an iterator.
var compilersName = regexp.MustCompile(`#rv\d+`)

func (r *apiRecorder) text(t types.Type) string {
	return compilersName.ReplaceAllString(types.TypeString(t, r.qualify), "_")
}

// object writes what uses one exported name of a package.
func (r *apiRecorder) object(obj types.Object) {
	name := r.qualify(obj.Pkg()) + "." + obj.Name()

	// What is generic is recorded for strings.
	t := obj.Type()
	if generic, ok := t.(interface{ TypeParams() *types.TypeParamList }); ok && generic.TypeParams().Len() > 0 {
		n := generic.TypeParams().Len()
		t, _ = types.Instantiate(nil, t, slices.Repeat([]types.Type{types.Typ[types.String]}, n), false) // checkAPI checks
		name += "[" + strings.Repeat("string,", n) + "]"
	}

	switch obj := obj.(type) {
	case *types.Const:
		r.constant(name, obj)
	case *types.Var:
		r.printf("var _ *%s = &%s", r.text(obj.Type()), name)
	case *types.Func:
		r.printf("var _ %s = %s", r.text(t), name)
	case *types.TypeName:
		r.typeName(name, t)
	}
}

// constant writes the type and the value of a constant. With another value the map has the key
// false twice, which does not compile.
func (r *apiRecorder) constant(name string, c *types.Const) {
	kind := r.text(c.Type())
	if b, ok := c.Type().(*types.Basic); ok && b.Info()&types.IsUntyped != 0 {
		switch {
		case b.Info()&types.IsNumeric != 0:
			kind = "number"
		case b.Info()&types.IsString != 0:
			kind = "text"
		default:
			kind = "truth"
		}
	}
	r.printf("var _ %s = %s", kind, name)
	value := c.Val().ExactString()
	if c.Val().Kind() == constant.String {
		value = fmt.Sprintf("%q", constant.StringVal(c.Val()))
	}
	r.printf("var _ = map[bool]int{false: 0, %s == %s: 1}", name, value)
}

// typeName writes how a type may be used, with its fields and methods.
func (r *apiRecorder) typeName(name string, t types.Type) {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		r.printf("type _ = %s", name)
		for f := range u.Fields() {
			if f.Exported() {
				r.printf("var _ *%s = &new(%s).%s", r.text(f.Type()), name, f.Name())
			}
		}
	case *types.Interface:
		r.interfaceType(name, u)
		return
	default:
		r.printf("var _ = (%s)(*new(%s))", r.text(u), name)
	}
	if types.Comparable(t) {
		r.printf("var _ map[%s]int", name)
	}

	values := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if !m.Obj().Exported() {
			continue
		}
		receiver := "*" + name
		if values.Lookup(m.Obj().Pkg(), m.Obj().Name()) != nil {
			receiver = name
		}
		r.method(receiver, m.Obj())
	}
}

// method writes a method as a function whose first parameter is the receiver.
func (r *apiRecorder) method(receiver string, m types.Object) {
	first := "_ " + receiver + ", "
	if params := m.Type().(*types.Signature).Params(); params.Len() > 0 && params.At(0).Name() == "" {
		first = receiver + ", " // as in Write([]byte): all parameters have names, or none
	}
	rest := strings.TrimPrefix(r.text(m.Type()), "func(")
	r.printf("var _ func(%s%s = (%s).%s", first, rest, receiver, m.Name())
}

// interfaceType writes the methods of an interface. If programs can implement it, another line
// breaks when it gets more methods.
func (r *apiRecorder) interfaceType(name string, u *types.Interface) {
	open := true
	for m := range u.Methods() {
		if m.Exported() {
			r.method(name, m)
		}
		open = open && m.Exported()
	}
	if open {
		r.printf("var _ %s = (%s)(nil)", name, r.text(u))
	}
}
