package daemon

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

func TestOnlyUnchangedPagesOfTheProgramAreReleased(t *testing.T) {
	var smaps string
	for i, m := range []struct {
		mode, file      string
		anonymous, swap int
	}{
		{"r-xp", "/opt/my kevy", 0, 0},
		{"r--p", "/opt/my kevy", 0, 0},
		{"r--p", "/opt/my kevy", 4, 0}, // relocated
		{"r--p", "/opt/my kevy", 0, 4}, // relocated, and swapped out
		{"rw-p", "/opt/my kevy", 0, 0},
		{"r--p", "/usr/opt/my kevy", 0, 0},
		{"r--p", "", 0, 0},
	} {
		smaps += fmt.Sprintf("%08x-%08x %s 00000000 fe:00 12   %s\nAnonymous:   %d kB\nSwap:   %d kB\nSwapPss:   0 kB\n",
			i<<12, (i+1)<<12, m.mode, m.file, m.anonymous, m.swap)
	}
	want := []mapping{{0, 4096}, {4096, 8192}}
	if got := unchangedMappings(smaps, "/opt/my kevy"); !slices.Equal(got, want) {
		t.Errorf("the mappings are %v, want %v", got, want)
	}
	if got := unchangedMappings(smaps, ""); got != nil {
		t.Errorf("an unknown program has the mappings %v", got)
	}

	program, _ := os.Executable()
	own, err := os.ReadFile("/proc/self/smaps")
	if len(unchangedMappings(string(own), program)) == 0 {
		t.Errorf("this program has no such mapping: %v\n%s", err, own)
	}
}
