package kevytest

import (
	"strings"
	"testing"
)

func TestIgnoredFlagIsNamed(t *testing.T) {
	var warnings strings.Builder
	s, err := open(t, &warnings, []string{"--archive-url", "file:///backup"})
	if err != nil {
		t.Fatal(err)
	}
	s.Stop()
	if !strings.Contains(warnings.String(), "--archive-url") {
		t.Errorf("the warnings are %q", &warnings)
	}
}
