package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/base/units"
	"github.com/kevydb/kevy/internal/config"
)

// parseFlags is fs.Parse for the tools. It reads durations, sizes and paths as the server's
// settings do, so a new flag of type duration needs no code for that.
func parseFlags(fs *pflag.FlagSet, args []string) error {
	return fs.ParseAll(args, func(f *pflag.Flag, text string) error {
		plain, err := plainValue(f, text)
		if err != nil {
			return fmt.Errorf("--%s %q: %w", f.Name, text, err)
		}
		return fs.Set(f.Name, plain)
	})
}

// plainValue returns text in the spelling that the flag's own parser reads.
func plainValue(f *pflag.Flag, text string) (string, error) {
	switch {
	case f.Value.Type() == "duration":
		d, err := units.ParseDuration(text)
		return d.String(), err
	case f.Name == "size":
		n, err := units.ParseSize(text)
		return strconv.FormatInt(n, 10), err
	case (f.Name == "from" || f.Name == "to" || f.Name == "aof") && !strings.Contains(text, "://"):
		return config.ExpandPath(text)
	}
	return text, nil
}
