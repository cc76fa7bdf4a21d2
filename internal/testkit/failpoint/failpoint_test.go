package failpoint

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

const root = "../../.."

// The patched build takes long, and only test/failover makes it. This test finds what usually
// breaks that build: a marker is lost, or a variable that a statement uses gets another name.
func TestStatementsFitTheSource(t *testing.T) {
	sources, err := patch(root)
	if err != nil {
		t.Fatal(err)
	}
	for file, source := range sources {
		original, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		elsewhere := undefined(t, file, string(original))
		for message := range undefined(t, file, source) {
			if !elsewhere[message] {
				t.Errorf("%s, with the statements of its failpoints: %s", file, message)
			}
		}
	}
}

func TestWrongMarkersAreRefused(t *testing.T) {
	var all strings.Builder
	for name := range statements {
		all.WriteString("\t// failpoint: " + name + "\n")
	}
	for want, source := range map[string]string{
		`copying" 0 times`:        strings.Replace(all.String(), "failpoint: copying", "", 1),
		`copying" 2 times`:        all.String() + "\t// failpoint: copying\n",
		`"typo" has no statement`: all.String() + "\t// failpoint: typo\n",
	} {
		dir := t.TempDir()
		internal := filepath.Join(dir, "internal")
		err := errors.Join(os.Mkdir(internal, 0o700), os.WriteFile(filepath.Join(internal, "a.go"), []byte(source), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Overlay(dir, dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}

// undefined returns the compiler's messages about names that a file uses and does not declare.
// Names of imported packages are left out.
func undefined(t *testing.T, file, source string) map[string]bool {
	t.Helper()
	positions := token.NewFileSet()
	syntax, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	messages := make(map[string]bool)
	checker := types.Config{Importer: emptyPackages{}, Error: func(err error) {
		if name, ok := strings.CutPrefix(err.(types.Error).Msg, "undefined: "); ok && !strings.Contains(name, ".") {
			messages["undefined: "+name] = true
		}
	}}
	checker.Check("", positions, []*ast.File{syntax}, nil)
	return messages
}

// emptyPackages imports each package without its contents.
type emptyPackages struct{}

func (emptyPackages) Import(name string) (*types.Package, error) {
	p := types.NewPackage(name, path.Base(name))
	p.MarkComplete()
	return p, nil
}
