package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/base/units"
	"github.com/kevydb/kevy/internal/config"
)

// newFlags returns an empty set of flags that prints no messages itself.
func newFlags() *pflag.FlagSet {
	fs := pflag.NewFlagSet("kevy", pflag.ContinueOnError)
	fs.Usage = func() {}
	fs.SortFlags = false
	fs.SetOutput(io.Discard)
	return fs
}

// jsonFlag declares --json, which print obeys.
func (t *tool) jsonFlag() { t.flags.BoolVar(&t.json, "json", false, "print JSON") }

// userAlias declares --user as another name of --login-user, for the tools that were released with
// that name.
func (t *tool) userAlias() { t.alias("user", "login-user") }

// alias declares another name of a flag that takes a value.
func (t *tool) alias(name, of string) {
	t.flags.Var(t.flags.Lookup(of).Value, name, "the same as --"+of)
	t.aliases[name] = of
}

// lastWins lets later values of these flags replace earlier ones, with a warning. It is for flags
// that say how a tool works, which scripts override by appending to their defaults. A repeated flag
// that chooses data is refused: the user expects both values to count.
func (t *tool) lastWins(names ...string) { t.overridable = append(t.overridable, names...) }

// parseFlags parses the command line. It reads durations, sizes and paths as the server's settings
// do, so a new flag of type duration needs no code for that.
func (t *tool) parseFlags(args []string) error {
	given := map[string]string{}
	var refused error // reported at the end, because a later --help takes precedence
	err := t.flags.ParseAll(args, func(f *pflag.Flag, text string) error {
		plain, err := plainValue(f, text)
		if err != nil {
			return fmt.Errorf("--%s %q: %w", f.Name, text, err)
		}
		refused = cmp.Or(refused, t.checkEmpty(f, text))

		name := cmp.Or(t.aliases[f.Name], f.Name)
		if earlier, again := given[name]; again && earlier != plain {
			refused = cmp.Or(refused, t.repeated(t.flags.Lookup(name), f.Name))
		}
		given[name] = plain
		return t.flags.Set(name, plain)
	})

	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		return t.unknownFlag(unknown)
	}
	return cmp.Or(err, refused, t.portToAddr())
}

// repeated handles a flag that has got a second, different value. Neither value is printed, because
// a password may be in it. typed is the flag's name or alias on the command line.
func (t *tool) repeated(f *pflag.Flag, typed string) error {
	if _, isList := f.Value.(pflag.SliceValue); isList {
		return nil
	}
	if f.Value.Type() == "bool" || slices.Contains(t.overridable, f.Name) {
		fmt.Fprintf(t.stderr, "%s: warning: --%s is given twice, and the last value counts\n", t.name, f.Name)
		return nil
	}
	return fmt.Errorf("--%s is given twice with different values, and takes only one", typed)
}

// checkEmpty refuses an empty value. It usually comes from a shell variable that is not set.
// Without the value the command would do something else.
func (t *tool) checkEmpty(f *pflag.Flag, text string) error {
	meansNone := f.Name == "prefix" || f.Name == "password" // all keys, and no password
	if text == "" && f.Value.Type() == "string" && !meansNone && !t.emptyIsDefault {
		return fmt.Errorf("--%s is empty", f.Name)
	}
	return nil
}

// unknownFlag returns the error for a flag that the tool does not have.
func (t *tool) unknownFlag(err *pflag.NotExistError) error {
	if err.GetSpecifiedShortnames() != "" { // pflag would quote the whole word, as in -aPASSWORD
		return fmt.Errorf("unknown flag: -%s (--help lists the flags)", err.GetSpecifiedName())
	}
	if err.GetSpecifiedName() == "user" && t.flags.Lookup("login-user") != nil {
		return fmt.Errorf("%w (--login-user logs in)", err)
	}
	var names []string
	t.flags.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	return fmt.Errorf("%w (--help lists the flags%s)", err, config.Nearest(err.GetSpecifiedName(), names))
}

// noArguments refuses all arguments that are no flags.
func (t *tool) noArguments() error { return t.atMostArguments(0) }

// atMostArguments refuses more than n arguments that are no flags.
func (t *tool) atMostArguments(n int) error {
	switch extra := t.flags.Arg(n); {
	case t.flags.NArg() <= n:
		return nil
	case strings.Contains(extra, "@") || t.flags.Changed("password"): // a login, or the rest of a password
		return errors.New("unexpected argument: flags begin with --, and a value with spaces needs quotes")
	default:
		return fmt.Errorf("unexpected argument %q", extra)
	}
}

// findAfterFlags looks for the command's name after flags of the command, and returns args without
// the name. If the name is not there, help reports whether args ask for help.
func (c *command) findAfterFlags(args []string) (rest []string, found, help bool) {
	if c.define == nil {
		return nil, false, false
	}
	t, _, _ := c.newTool(streams{})
	skip := func(*pflag.Flag, string) error { return nil }

	t.flags.SetInterspersed(false)
	if err := t.flags.ParseAll(args, skip); err == nil && t.flags.Arg(0) == c.name {
		at := len(args) - t.flags.NArg()
		return slices.Concat(args[:at], args[at+1:]), true, false
	}
	t.flags.SetInterspersed(true)
	return nil, false, errors.Is(t.flags.ParseAll(args, skip), pflag.ErrHelp)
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
	case strings.HasSuffix(f.Name, "-file"),
		(f.Name == "from" || f.Name == "to" || f.Name == "aof") && !strings.Contains(text, "://"):
		return config.ExpandPath(text)
	}
	return text, nil
}
