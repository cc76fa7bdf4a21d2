package cli

import (
	"testing"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/testkit/compat"
)

// TestStillOffered wants every command and flag that a released version has. Package config has the
// flags of serve.
func TestStillOffered(t *testing.T) {
	offered := map[string]string{}
	tree().walk(func(c *command) {
		offered[c.path()] = ""
		if c.name == "serve" {
			return
		}
		for _, g := range c.flagGroups() {
			g.Flags.VisitAll(func(f *pflag.Flag) {
				offered[c.path()+" --"+f.Name] = takes(f)
				if f.Shorthand != "" {
					offered[c.path()+" -"+f.Shorthand] = takes(f)
				}
			})
		}
	})
	compat.Check(t, "testdata/offered.txt", offered)
}

// takes returns the type of a flag's value. A repeatable flag has the same type as a single one.
func takes(f *pflag.Flag) string {
	kind, _ := pflag.UnquoteUsage(&pflag.Flag{Value: f.Value})
	if kind == "stringArray" {
		return "string"
	}
	return kind
}
