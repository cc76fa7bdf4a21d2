package config

import (
	"io"
	"strings"
	"testing"
)

// TestGrowthGiven: the default value counts as a choice if somebody has set it.
func TestGrowthGiven(t *testing.T) {
	const name = "auto-aof-rewrite-percentage"
	if c, err := Load([]string{"--" + name, "100"}, nil, io.Discard); err != nil || !c.GrowthGiven {
		t.Errorf("a flag does not count: %v", err)
	}
	c, changed, err := Default().Change([]Pair{{Name: name, Value: "100"}})
	if err != nil || Default().GrowthGiven || !c.GrowthGiven || len(changed) != 1 {
		t.Fatalf("CONFIG SET has changed %v: %v", changed, err)
	}
	if text, err := c.rewritten(""); !strings.Contains(text, "growth_percentage = 100") {
		t.Errorf("CONFIG REWRITE: %q, %v", text, err)
	}
}
