package platforms

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
)

var platforms = []platform{
	{"darwin", "arm64", []string{"./..."}, true},
	{"linux", "arm64", []string{"./..."}, true},
	{"freebsd", "amd64", []string{"./..."}, false},
	// Windows has the packages for programs, but not the command kevy.
	{"windows", "amd64", []string{".", "./mirror", "./kevytest", "./kevyserve", "./kevyarchive"}, false},
}

func TestTypes(t *testing.T) {
	tier.Long(t)
	files := &parsedFiles{token.NewFileSet(), make(map[string]*ast.File)}
	for _, on := range platforms {
		t.Run(on.system+"-"+on.arch, func(t *testing.T) {
			checked := map[string]*types.Package{"unsafe": types.Unsafe}
			for _, p := range on.list(t) {
				if checked[p.ImportPath] != nil || strings.HasSuffix(p.ImportPath, ".test") {
					continue // go test generates the second kind
				}
				config := types.Config{
					Importer: importer{checked, p.ImportMap}, Sizes: types.SizesFor("gc", on.arch),
					IgnoreFuncBodies: !p.checkBodies(), Error: func(err error) { t.Error(err) },
				}
				path, _, _ := strings.Cut(p.ImportPath, " ")
				checked[p.ImportPath], _ = config.Check(path, files.positions, files.of(t, p), nil)
			}
			if checked["github.com/kevydb/kevy/internal/server"] == nil {
				t.Error("the server is not among the packages")
			}
		})
	}
}

type platform struct {
	system, arch string
	packages     []string // patterns for go list
	tests        bool     // the tests must compile too
}

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Dir string
	ForTest         string // the package for whose tests this one is compiled
	GoFiles         []string
	ImportMap       map[string]string
	Module          struct{ Main bool }
}

// checkBodies is false for dependencies, and for copies of a package in the tests of another one.
func (p *listed) checkBodies() bool {
	path, _, _ := strings.Cut(p.ImportPath, " ")
	return p.Module.Main && (p.ForTest == "" || p.ForTest == strings.TrimSuffix(path, "_test"))
}

// list returns the platform's packages and their dependencies. Each comes after those that it
// imports.
func (on platform) list(t *testing.T) (packages []*listed) {
	t.Helper()
	args := []string{"list", "-C", "../..", "-deps", "-json=ImportPath,Dir,ForTest,GoFiles,ImportMap,Module"}
	if on.tests {
		args = append(args, "-test")
	}
	cmd := exec.CommandContext(t.Context(), "go", append(args, on.packages...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOOS="+on.system, "GOARCH="+on.arch, "CGO_ENABLED=0"), t.Output()
	out, err := cmd.Output()
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		p := new(listed)
		err = d.Decode(p)
		packages = append(packages, p)
	}
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

// parsedFiles parses each file once, for all platforms.
type parsedFiles struct {
	positions *token.FileSet
	byName    map[string]*ast.File
}

func (f *parsedFiles) of(t *testing.T, p *listed) (files []*ast.File) {
	t.Helper()
	for _, name := range p.GoFiles {
		name = filepath.Join(p.Dir, name)
		if f.byName[name] == nil {
			file, err := parser.ParseFile(f.positions, name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range file.Decls {
				if fn, ok := d.(*ast.FuncDecl); ok && fn.Body != nil && !p.Module.Main {
					fn.Body.List = nil // saves most of the memory
				}
			}
			f.byName[name] = file
		}
		files = append(files, f.byName[name])
	}
	return files
}

type importer struct {
	checked map[string]*types.Package
	renamed map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	if p := i.checked[cmp.Or(i.renamed[path], path)]; p != nil {
		return p, nil
	}
	return nil, os.ErrNotExist
}
