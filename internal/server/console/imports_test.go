package console

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var imported = regexp.MustCompile(`(?:from |import ?\(?)'\./([^']+)'`)

// TestNoImportCircle: the scripts import each other in one direction, and main.js needs them all.
func TestNoImportCircle(t *testing.T) {
	done := map[string]bool{}
	var visit func(path []string)
	visit = func(path []string) {
		name := path[len(path)-1]
		script, err := files.ReadFile("page/" + name)
		if err != nil {
			t.Fatalf("%s: %v", strings.Join(path, " imports "), err)
		}
		for _, m := range imported.FindAllStringSubmatch(string(script), -1) {
			longer := append(slices.Clone(path), m[1])
			if i := slices.Index(path, m[1]); i >= 0 {
				t.Errorf("a circle: %s", strings.Join(longer[i:], " imports "))
			} else if !done[m[1]] {
				visit(longer)
			}
		}
		done[name] = true
	}
	visit([]string{"main.js"})

	all, err := fs.Glob(files, "page/*.js")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range all {
		if !done[strings.TrimPrefix(path, "page/")] {
			t.Errorf("nothing imports %s", path)
		}
	}
}
