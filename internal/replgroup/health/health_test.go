package health

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestEveryCodeHasARow compares the codes with the table in the manual.
func TestEveryCodeHasARow(t *testing.T) {
	find := func(pattern, text string) (codes []string) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			codes = append(codes, m[1])
		}
		return slices.Sorted(slices.Values(codes))
	}
	read := func(name string) string {
		text, err := os.ReadFile(filepath.FromSlash(name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}

	_, table, _ := strings.Cut(read("../../../docs/reference/troubleshooting.md"), "\n## Codes of problems\n")
	table, _, _ = strings.Cut(table, "\n## ")
	codes, rows := find(`Code = "(.*?)"`, read("codes.go")), find("(?m)^\\| `(.*?)` \\|", table)
	if len(codes) < 30 || !slices.Equal(codes, rows) {
		t.Errorf("codes.go has\n%q\nand docs/reference/troubleshooting.md\n%q", codes, rows)
	}
}

func TestCommandsNeedNoQuotes(t *testing.T) {
	p := Problem{}.Mend(Tool("[::1]:6379", "forget", "a-1.example:6379"), Tool("a:1", "forget", "b; ls"), Tool("$(ls):1"))
	if !slices.Equal(p.Commands, []string{"kevy cluster forget a-1.example:6379 --addr [::1]:6379"}) {
		t.Errorf("%q", p.Commands)
	}
}

func TestWorstVerdictCounts(t *testing.T) {
	worstLast := []Writes{Yes, Unknown, No}
	for i, a := range worstLast {
		for j, b := range worstLast {
			if got := a.And(b); got != worstLast[max(i, j)] {
				t.Errorf("%s and %s give %s", a, b, got)
			}
		}
	}
}
