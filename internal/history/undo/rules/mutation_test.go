package rules

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var (
	mutations    = flag.Int("rules.mutations", 0, "the number of random mutations that TestMutations tries")
	mutationSeed = flag.Uint64("rules.seed", 1, "the seed that chooses the mutations")
)

// TestMutations measures the package's quick tests: they must notice 9 of 10 random mutations. A
// mutation changes one operator of a condition, or removes a "!". The log names the survivors.
//
//	go test ./internal/history/undo/rules -v -run Mutations -rules.mutations 50
func TestMutations(t *testing.T) {
	if *mutations == 0 {
		t.Skip("needs -rules.mutations")
	}
	binary, all := buildMutants(t)
	passes := func(mutant int) bool {
		// The tables come first, because they notice most mutations within milliseconds.
		for _, skip := range []string{"Laws|Condense|TestBatches|OfUndo", ""} {
			cmd := exec.CommandContext(t.Context(), binary, "-test.failfast", "-test.timeout=2m", "-test.skip="+skip)
			cmd.Env = []string{fmt.Sprint("MUTANT=", mutant)}
			if cmd.Run() != nil {
				return false
			}
		}
		return true
	}
	if !passes(-1) {
		t.Fatal("the tests fail without a mutation")
	}

	chosen, caught := rand.New(rand.NewPCG(*mutationSeed, 0)).Perm(len(all))[:min(*mutations, len(all))], 0
	for _, n := range chosen {
		if passes(n) {
			t.Log("survives:", all[n])
		} else {
			caught++
		}
	}
	t.Logf("the tests catch %d of %d mutations, chosen from %d", caught, len(chosen), len(all))
	if 10*caught < 9*len(chosen) {
		t.Fail()
	}
}

// mutantSwitch is a file that is added to the package. It also ends a mutant that eats the memory.
const mutantSwitch = `package rules
import ("os"; "runtime"; "strconv"; "time")
var mutant, _ = strconv.Atoi(os.Getenv("MUTANT"))
func init() {
	go func() {
		for m := new(runtime.MemStats); m.HeapAlloc < 512<<20; time.Sleep(100 * time.Millisecond) {
			runtime.ReadMemStats(m)
		}
		os.Exit(1)
	}()
}`

// buildMutants compiles the tests once, with all mutations. The variable MUTANT turns one of them
// on. It returns the binary, and a description of each mutation.
func buildMutants(t *testing.T) (binary string, all []string) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	write := func(name, text string) string {
		must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}

	m, overlay := mutator{files: token.NewFileSet()}, map[string]string{"mutant.go": write("mutant.go", mutantSwitch)}
	names, err := filepath.Glob("*.go")
	must(err)
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			m.source, err = os.ReadFile(name)
			must(err)
			file, err := parser.ParseFile(m.files, name, m.source, 0)
			must(err)
			overlay[name] = write(name, m.rewrite(file))
		}
	}

	text, err := json.Marshal(struct{ Replace map[string]string }{overlay})
	must(err)
	binary = filepath.Join(dir, "mutants")
	build := exec.Command("go", "test", "-c", "-vet=off", "-o", binary, "-overlay", write("overlay.json", string(text)))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return binary, m.all
}

// mutator rewrites the conditions of source files.
type mutator struct {
	files  *token.FileSet
	source []byte // of the present file
	all    []string
}

var mutatedOperators = map[token.Token]string{
	token.EQL: "!=", token.NEQ: "==", token.LAND: "||", token.LOR: "&&",
	token.LSS: "<=", token.LEQ: "<", token.GTR: ">=", token.GEQ: ">",
}

func (m *mutator) text(from, to token.Pos) string {
	return string(m.source[m.files.Position(from).Offset:m.files.Position(to).Offset])
}

// mutated returns the text of a node after its mutation, or "" if it has none.
func (m *mutator) mutated(node ast.Node) string {
	if e, ok := node.(*ast.UnaryExpr); ok && e.Op == token.NOT {
		return m.text(e.X.Pos(), e.X.End())
	}
	if e, ok := node.(*ast.BinaryExpr); ok && mutatedOperators[e.Op] != "" {
		return fmt.Sprintf("(%s) %s (%s)", m.text(e.X.Pos(), e.X.End()), mutatedOperators[e.Op], m.text(e.Y.Pos(), e.Y.End()))
	}
	return ""
}

// rewrite returns the text of a node, with a choice between each condition inside and its mutation.
func (m *mutator) rewrite(root ast.Node) string {
	var b strings.Builder
	done := root.Pos()
	ast.Inspect(root, func(node ast.Node) bool {
		mutated := m.mutated(node)
		if node == root || mutated == "" {
			return true
		}
		n := len(m.all)
		m.all = append(m.all, fmt.Sprintf("%s: %s", m.files.Position(node.Pos()), mutated))
		b.WriteString(m.text(done, node.Pos()))
		fmt.Fprintf(&b, "(mutant == %d && (%s) || mutant != %d && (%s))", n, mutated, n, m.rewrite(node))
		done = node.End()
		return false
	})
	return b.String() + m.text(done, root.End())
}
