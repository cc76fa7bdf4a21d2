package fromredis

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxManifest is the size of the largest manifest that is accepted.
const maxManifest = 16 << 20

// aofParts returns the files of an append-only log. path is the single file that Redis up to
// version 6 writes, the manifest that Redis 7 writes into the directory of its files, or this
// directory.
func aofParts(path string) ([]part, error) {
	fi, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if fi.IsDir() {
		found, err := filepath.Glob(filepath.Join(globQuote(path), "*.manifest"))
		switch {
		case err != nil:
			return nil, err
		case len(found) != 1:
			return nil, fmt.Errorf("%s has %d manifests (*.manifest): name the manifest, or the file", path, len(found))
		}
		path = found[0]
	}
	if !strings.HasSuffix(path, ".manifest") {
		return []part{{path: path, aof: true, last: true}}, nil
	}

	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if len(b) > maxManifest {
		return nil, fmt.Errorf("%s: %d bytes are too many for a manifest", path, len(b))
	}
	parts, err := parseManifest(string(b), filepath.Dir(path))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return parts, nil
}

// IsAOF reports whether path is an append-only log: its directory, its manifest, or a file that
// begins with a command or is named *.aof. For one file of a log with several files it returns an
// error, because this file alone is not the whole data. For a path that cannot be read it returns
// false: reading it as an RDB file will give the reason.
func IsAOF(path string) (bool, error) {
	fi, err := os.Stat(path)
	switch {
	case err != nil:
		return false, nil
	case fi.IsDir(), strings.HasSuffix(path, ".manifest"):
		return true, nil
	case !fi.Mode().IsRegular():
		return false, nil
	}

	// The base file alone would import without an error, and lack all later writes.
	if whole := manifestOf(path); whole != "" {
		return false, fmt.Errorf("%s is one of the files of %s: import that one, or copy the file to another folder to "+
			"import it alone", path, whole)
	}
	f, err := os.Open(path)
	if err != nil {
		return false, nil
	}
	defer f.Close()
	first := make([]byte, 1)
	if _, err := io.ReadFull(f, first); err != nil {
		return false, nil
	}
	return first[0] == '*' || first[0] == '#' || strings.HasSuffix(path, ".aof"), nil
}

// errLineEnds has no advice to convert the file back: values with line ends were changed too.
var errLineEnds = errors.New("the lines do not end with CRLF, so an editor, git or a transfer as text has " +
	"converted the file: copy the original again, in binary mode")

// convertedCommand matches the first line of a command if that ends with LF, CR or CR CR LF.
var convertedCommand = regexp.MustCompile(`^\s*\*\d+(\n|\r[^\n])`)

// hasConvertedLineEnds reports whether the command at an offset of a file has wrong line ends.
// The parser would look for the CR of "*3\n" up to the end, and call the file cut short.
func hasConvertedLineEnds(path string, offset int64) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, 32)
	n, _ := f.ReadAt(head, offset) // the file may end sooner
	return convertedCommand.Match(head[:n])
}

// manifestOf returns the manifest that lists a file, or "". It looks in the file's directory.
func manifestOf(path string) string {
	found, _ := filepath.Glob(filepath.Join(globQuote(filepath.Dir(path)), "*.manifest")) // the pattern is always valid
	for _, m := range found {
		parts, err := aofParts(m)
		if err != nil || len(parts) < 2 {
			continue
		}
		if slices.ContainsFunc(parts, func(p part) bool { return filepath.Base(p.path) == filepath.Base(path) }) {
			return m
		}
	}
	return ""
}

// globQuote returns a pattern that matches only path.
func globQuote(path string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(path)
}

// parseManifest parses a manifest. Its lines are "file NAME seq N type T", where T is b (base), i
// (increment) or h (history, which is not needed).
func parseManifest(text, dir string) ([]part, error) {
	type entry struct {
		part
		seq int
	}
	var base, incs []entry
	lines := bufio.NewScanner(strings.NewReader(text))

	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' {
			continue
		}
		e, kind, err := manifestLine(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		item := entry{part{path: filepath.Join(dir, e.name), aof: true}, e.seq}
		switch kind {
		case "b":
			base = append(base, item)
		case "i":
			incs = append(incs, item)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}

	if len(base) > 1 || len(base)+len(incs) == 0 {
		return nil, fmt.Errorf("it names %d base files and %d increments", len(base), len(incs))
	}
	slices.SortStableFunc(incs, func(a, b entry) int { return cmp.Compare(a.seq, b.seq) })

	// A missing increment would lose its writes without any sign.
	parts := make([]part, 0, len(base)+len(incs))
	for i, e := range append(base, incs...) {
		if i > len(base) && e.seq != incs[i-len(base)-1].seq+1 {
			return nil, fmt.Errorf("increment %d follows %d: one is missing", e.seq, incs[i-len(base)-1].seq)
		}
		parts = append(parts, e.part)
	}
	parts[len(parts)-1].last = true
	return parts, nil
}

type manifestEntry struct {
	name string
	seq  int
}

// manifestLine parses one line of a manifest.
func manifestLine(line string) (e manifestEntry, kind string, err error) {
	bad := errors.New("want: file NAME seq NUMBER type b|i|h")
	rest, ok := strings.CutPrefix(line, "file ")
	if !ok {
		return e, "", bad
	}

	if strings.HasPrefix(rest, `"`) { // Redis quotes names with spaces
		quoted, err := strconv.QuotedPrefix(rest)
		if err != nil {
			return e, "", bad
		}
		if e.name, err = strconv.Unquote(quoted); err != nil {
			return e, "", bad
		}
		rest = rest[len(quoted):]
	} else {
		e.name, rest, _ = strings.Cut(rest, " ")
	}

	f := strings.Fields(rest)
	if len(f) < 4 || f[0] != "seq" || f[2] != "type" || !slices.Contains([]string{"b", "i", "h"}, f[3]) {
		return e, "", bad
	}
	if e.seq, err = strconv.Atoi(f[1]); err != nil || e.seq < 1 {
		return e, "", bad
	}
	if e.name == "" || strings.ContainsAny(e.name, `/\`) { // a manifest must not make kevy read other files
		return e, "", fmt.Errorf("file name %q: want a name in the manifest's directory", e.name)
	}
	return e, f[3], nil
}
