// Package failpoint connects a build of kevy to package faults.
//
// A line of the product that reads "// failpoint: NAME" is a marker. An ordinary build sees only a
// comment, so a marker costs nothing. Overlay puts a statement in the place of each marker.
package failpoint

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	marker        = regexp.MustCompile(`(?m)^\t+// failpoint: (.*)$`)
	packageClause = regexp.MustCompile(`(?m)^package \w+$`)
)

// Overlay writes patched copies of the marked files of the module at root to dir. It returns the
// file for the flag -overlay of go build.
func Overlay(root, dir string) (string, error) {
	sources, err := patch(root)
	if err != nil {
		return "", err
	}
	replace := make(map[string]string)
	for file, source := range sources {
		replace[file] = filepath.Join(dir, fmt.Sprintf("%d_%s", len(replace), filepath.Base(file)))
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

// patch returns the patched text of each marked file, by its absolute path. It fails unless each
// statement has exactly one marker, and each marker has a statement.
func patch(root string) (map[string]string, error) {
	sources, err := markedFiles(root)
	if err != nil {
		return nil, err
	}
	count := make(map[string]int)
	for file, source := range sources {
		for _, m := range marker.FindAllStringSubmatch(source, -1) {
			if statements[m[1]] == "" {
				return nil, fmt.Errorf("%s: the failpoint %q has no statement in package failpoint", file, m[1])
			}
			count[m[1]]++
		}
		source = marker.ReplaceAllStringFunc(source, func(line string) string {
			return statements[marker.FindStringSubmatch(line)[1]]
		})
		sources[file] = packageClause.ReplaceAllString(source,
			`$0; import "github.com/kevydb/kevy/internal/testkit/faults"`)
	}
	for name := range statements {
		if count[name] != 1 {
			return nil, fmt.Errorf(`the source has the line "// failpoint: %s" %d times, not once`, name, count[name])
		}
	}
	return sources, nil
}

// markedFiles returns the text of each file below internal that has a marker, by its absolute path.
func markedFiles(root string) (map[string]string, error) {
	internal, err := filepath.Abs(filepath.Join(root, "internal"))
	if err != nil {
		return nil, err
	}
	sources := make(map[string]string)
	err = filepath.WalkDir(internal, func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		text, err := os.ReadFile(file)
		if source := string(text); strings.Contains(source, "failpoint:") && marker.MatchString(source) {
			sources[file] = source
		}
		return err
	})
	return sources, err
}
