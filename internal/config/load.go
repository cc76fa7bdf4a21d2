package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/base/words"
)

// ErrHelp is returned by Load after --help was asked for and written.
var ErrHelp = pflag.ErrHelp

// Load builds the configuration. args are the command-line flags without the program's name, and
// environ has NAME=value strings.
//
// The file is named by --config or KEVY_CONFIG, and is TOML. Or it is the first argument, as for
// redis-server. Then it has the format of redis.conf, unless its name ends with .toml. The text of
// --help is written to usage. Every error names the setting and where its value was given.
func Load(args, environ []string, usage io.Writer) (*Config, error) {
	return loadAs(false, args, environ, usage)
}

// LoadAsRedis is Load under the name redis-server or valkey-server. Most unknown parameters then
// give a warning: see dropin.go.
func LoadAsRedis(args, environ []string, usage io.Writer) (*Config, error) {
	return loadAs(true, args, environ, usage)
}

func loadAs(redis bool, args, environ []string, usage io.Writer) (*Config, error) {
	line := splitCommand(args)
	var newer []given
	if redis {
		line.flags, newer = newerFlags(line.flags)
	}
	flags, path, err := readFlags(line.flags, usage)
	if err != nil {
		return nil, err
	}
	env, envPath, err := readEnv(environ)
	if err != nil {
		return nil, err
	}
	defaults, err := readDefaults(environ)
	if err != nil {
		return nil, err
	}

	c := Default()
	c.defaults, c.AsRedis = defaults, redis
	if line.file != "" && path != "" {
		return nil, fmt.Errorf("two configuration files: %q and --config %q", line.file, path)
	}
	file, flags, err := line.read(c, append(flags, newer...))
	if err != nil {
		return nil, err
	}
	if line.isRedis() {
		c.File, c.RedisFile = line.file, true
		flags = addTo(file, flags)
	} else if c.File = cmp.Or(line.file, path, envPath); c.File != "" {
		if file, err = readFile(c.File); err != nil {
			return nil, err
		}
	}

	all := slices.Concat(file, env, flags)
	var refused []error
	if c.Ignored, refused = judge(all); len(refused) > 0 {
		return nil, errors.Join(refused...)
	}
	c.DirGiven = namesSetting(all, "dir") || namesSetting(defaults, "dir")
	c.WithoutUnit = withoutUnit(all)
	c.KeepTimeGiven, c.MaxSizeGiven = namesSetting(all, "history-keep-time"), namesSetting(all, "history-max-size")
	if err := c.apply(defaults, joinGiven(file), env, joinGiven(flags)); err != nil {
		return nil, err
	}
	if err := c.keepArchiveKey(slices.Concat(defaults, all)); err != nil {
		return nil, err
	}
	if err := c.readRenames(all); err != nil {
		return nil, err
	}
	c.SaveGiven = namesSetting(all, "save")
	c.settleGroup(all)
	c.Daemonize = c.Daemonize && !supervised(all, environ)
	c.RedisData = c.redisData(all)
	if c.RedisFile {
		c.anchor(all)
	}

	c.warnOfLiteralHome()
	c.warnOfEmptyOldValues(env)
	c.warnOfOverriddenLines(file, env)
	c.warnOfEmptyFile("configuration file", c.File)
	c.warnOfEmptyFile("ACL file", c.ACLFile)
	if err := cmp.Or(c.readPasswordFile(), c.Validate(), c.checkReplicationTLS()); err != nil {
		return nil, err
	}
	return c, nil
}

// apply stores the values. Later sources take precedence over earlier ones.
func (c *Config) apply(sources ...[]given) error {
	for _, source := range sources {
		for _, g := range source {
			if g.key.Kind == Users {
				c.Users = g.users
			} else if err := c.Set(g.key, g.text); err != nil {
				return fmt.Errorf("%s: %w (given: %s)", g.where, err, g.shown())
			}
		}
	}
	return nil
}

// shown returns the value for a message, without revealing secrets.
func (g given) shown() string {
	if g.key.Secret {
		return "a secret"
	}
	return fmt.Sprintf("%q", g.text)
}

// textFlag collects the text of a flag. Load checks the values of all sources in the same way.
type textFlag struct {
	name string
	out  *[]given
}

func (f textFlag) String() string {
	if k, ok := Lookup(f.name); ok {
		return k.Default
	}
	return ""
}

// Type returns the type that --help shows.
func (f textFlag) Type() string {
	if k, ok := Lookup(f.name); ok {
		return k.Kind.String()
	}
	return Text.String()
}

// Set stores the flag's text.
func (f textFlag) Set(s string) error {
	g := newGiven(f.name, s, "flag --"+f.name)
	if g.key != nil && g.key.Kind == Users {
		n := 1
		for _, earlier := range *f.out {
			n += len(earlier.users)
		}
		g.users = quotedUser(fmt.Sprintf("%s, number %d", g.where, n), strings.Split(s, argSeparator))
	}
	*f.out = append(*f.out, g)
	return nil
}

// includeFlag names a file in the format of redis.conf, whose lines take the place of the flag.
type includeFlag struct{ out *[]given }

func (f includeFlag) String() string { return "" }

// Type returns the type that --help shows.
func (f includeFlag) Type() string { return "file" }

// Set notes the path. The file is read later, because its path may be relative to a dir.
func (f includeFlag) Set(path string) error {
	*f.out = append(*f.out, given{include: true, text: path, where: "flag --include"})
	return nil
}

// newFlagSet returns the flags of the server. They store the settings in out, and --config in path.
func newFlagSet(out *[]given, path *string) *pflag.FlagSet {
	fs := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	fs.SortFlags = false
	fs.Usage = func() {} // the caller prints errors
	fs.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		name = redisName(strings.ReplaceAll(name, "_", "-"))
		if k, ok := Lookup(name); ok {
			name = k.Name
		}
		return pflag.NormalizedName(name)
	})

	fs.StringVar(path, "config", "", "TOML `file` to read (environment: KEVY_CONFIG)")
	defineFlags(fs, out)
	return fs
}

// readFlags parses the command line. It returns the settings and the path in --config.
func readFlags(args []string, usage io.Writer) (out []given, path string, err error) {
	fs := newFlagSet(&out, &path)
	fs.SetOutput(usage)
	args = joinWords(args)
	err = fs.Parse(args)
	switch {
	case errors.Is(err, pflag.ErrHelp):
		if _, werr := io.WriteString(usage, helpText()); werr != nil {
			return nil, "", werr
		}
		return nil, "", ErrHelp
	case (err != nil || fs.NArg() > 0) && strayAfterSecret(args) != "":
		return nil, "", fmt.Errorf("unexpected argument after the value of %s (a value with spaces needs quotes)",
			strayAfterSecret(args))
	case err != nil:
		return nil, "", fmt.Errorf("%w (kevy serve --help lists the flags%s)", err, nearestFlag(fs, err))
	case fs.NArg() > 0:
		return nil, "", fmt.Errorf("unexpected argument %q (flags begin with --; a configuration file is the first "+
			"argument, or named by --config)", fs.Arg(0))
	}
	return out, path, nil
}

// strayAfterSecret returns the flag of a secret whose value is followed by an extra argument, or
// "". That argument may be the rest of a password, so error messages must not repeat it.
func strayAfterSecret(args []string) string {
	for i, arg := range args {
		name, _, joined := strings.Cut(arg, "=")
		next := i + 2
		if joined {
			next = i + 1
		}
		if strings.HasPrefix(name, "--") && IsSecret(name[2:]) && next < len(args) && !strings.HasPrefix(args[next], "--") {
			return name
		}
	}
	return ""
}

// defineFlags defines a flag for each setting and for each parameter of Redis.
func defineFlags(fs *pflag.FlagSet, out *[]given) {
	for _, k := range Keys() {
		if k.Fixed {
			continue
		}
		f := fs.VarPF(textFlag{k.Name, out}, k.Name, "", k.usage())
		f.Hidden = k.Compat
		if k.Kind == Bool {
			f.NoOptDefVal = "yes"
		}
	}
	fs.VarPF(includeFlag{out}, "include", "", "redis.conf to read as well").Hidden = true
	for name, p := range parametersByName() {
		if fs.Lookup(name) == nil {
			f := fs.VarPF(textFlag{name, out}, name, "", p.reason)
			f.Hidden = true
			if name == "sentinel" {
				f.NoOptDefVal = "yes" // redis-server --sentinel
			}
		}
	}
}

// nearestFlag returns the hint about an unknown flag.
func nearestFlag(fs *pflag.FlagSet, err error) string {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return ""
	}
	var names []string
	fs.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	return nearest(unknown.GetSpecifiedName(), names)
}

// joinWords accepts the style of redis-server: "--save 900 1" becomes "--save=900 1". A boolean
// takes one word. A setting with several words takes all words up to the next flag. A flag and its
// value may also be one argument, and --save without a value removes the rules.
func joinWords(args []string) (out []string) {
	for i := 0; i < len(args); {
		arg := args[i]
		from := i + 1
		if name, value, ok := strings.Cut(arg, " "); ok && strings.HasPrefix(name, "--") && !strings.Contains(name, "=") {
			if list, ok := words.Split(value); ok && len(list) > 0 {
				arg = name + "=" + joinValue(name, list)
			}
		}
		for i = from; i < len(args) && belongs(arg, args[i], i-from); i++ {
		}
		if i == from+1 && takesSeveral(arg) {
			out = append(out, arg+"="+unquote(args[from]))
			continue
		}
		if i > from || strings.EqualFold(arg, "--save") {
			arg += "=" + joinValue(arg, args[from:i])
		}
		out = append(out, arg)
	}
	return out
}

// argSeparator keeps the arguments of --user apart in the flag's value. No argument can contain it.
const argSeparator = "\x00"

// joinValue returns the value of a flag with several words.
func joinValue(flag string, words []string) string {
	if strings.EqualFold(flag, "--user") {
		return strings.Join(words, argSeparator)
	}
	return strings.Join(words, " ")
}

// takesSeveral reports whether a flag is that of a setting with several words. Users are left out:
// a quote can be a part of a password.
func takesSeveral(flag string) bool {
	k, ok := Lookup(redisName(strings.ReplaceAll(strings.TrimPrefix(flag, "--"), "_", "-")))
	return ok && k.several() && k.Kind != Users
}

// unquote removes the quotes around the words of a value, as redis-server does. They reach the
// server if no shell starts it, as with --save "" in the arguments of a container.
func unquote(value string) string {
	if list, ok := words.Split(value); ok {
		return strings.Join(list, " ")
	}
	return value
}

// belongs reports whether word number n after the flag belongs to the flag's value.
func belongs(flag, word string, n int) bool {
	name, ok := strings.CutPrefix(flag, "--")
	name = strings.ReplaceAll(name, "_", "-")
	k, known := Lookup(name)
	if !ok || !known {
		return ok && parametersByName()[name] != nil && !strings.HasPrefix(word, "--")
	}
	if k.Kind == Bool {
		return n == 0 && !strings.HasPrefix(word, "-")
	}
	return k.several() && !strings.HasPrefix(word, "--") // -::1 is an address, and -@all a rule
}

// joinGiven merges the flags that may be repeated: each --user adds a user, and each --save adds
// rules. As in Redis, an empty --save removes the rules before it. See also addToList.
func joinGiven(all []given) []given {
	var out []given
	for _, g := range all {
		first := slices.IndexFunc(out, func(o given) bool { return o.key == g.key })
		switch {
		case g.key == nil: // a parameter without a setting
		case first >= 0 && g.key.Name == "cluster-nodes":
			out[first].text = addToList(out[first].text, g.text)
		case first < 0 || g.key.Kind != Users && g.key.Kind != SaveRules:
			out = append(out, g)
		case g.key.Kind == Users:
			out[first].users = slices.Concat(out[first].users, g.users)
		case g.text == "":
			out[first].text = ""
		default:
			out[first].text = strings.TrimSpace(out[first].text + " " + g.text)
		}
	}
	return out
}

// addToList returns the value of cluster-nodes if it is given again. A single node is added.
// A whole list replaces the earlier one, as a later flag does for other settings.
func addToList(earlier, later string) string {
	split := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }
	if added := split(later); len(added) == 1 && !slices.Contains(split(earlier), added[0]) {
		return earlier + "," + later
	}
	return later
}

// usage returns the description for --help, with the allowed words.
func (k *Key) usage() string {
	if k.Kind != Enum && len(k.Enum) == 0 {
		return k.Help
	}
	return k.Help + " [" + strings.Join(k.Enum, "|") + "]"
}

// platformPrefixes begin the variables that container platforms set for a service or linked
// container called kevy.
var platformPrefixes = []string{"KEVY_SERVICE_", "KEVY_PORT_", "KEVY_ENV_"}

// testPrefixes begin the variables of this repository's tests and scripts. Servers that these start
// inherit the variables.
var testPrefixes = []string{"KEVY_TEST_", "KEVY_BINARY", "KEVY_RACE"}

// readEnv reads the settings in variables that begin with KEVY_, and the path in KEVY_CONFIG.
func readEnv(environ []string) (out []given, path string, err error) {
	byName := make(map[string]*Key)
	for _, k := range Keys() {
		if !k.Fixed {
			byName[k.Env()] = k
		}
	}

	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		k := byName[name]
		switch {
		case !strings.HasPrefix(name, "KEVY_"):
		case name == "KEVY_CONFIG":
			path = value
		case k != nil && name == "KEVY_PORT" && strings.Contains(value, "://"):
			return nil, "", fmt.Errorf("environment variable KEVY_PORT is %q: Kubernetes sets it for "+
				"a service called kevy; set enableServiceLinks: false or rename the service", value)
		case k != nil:
			g := given{key: k, text: value, where: "environment variable " + name}
			if k.Kind == Users {
				g.users = UsersOf(g.where, strings.Split(value, "\n"))
			}
			out = append(out, g)
		case hasPrefix(name, platformPrefixes), hasPrefix(name, testPrefixes):
		case strings.HasPrefix(name, RelayEnvPrefix):
		case strings.HasPrefix(name, defaultPrefix): // see readDefaults
		case name == "KEVY_NAME": // set by linked containers
		default:
			return nil, "", fmt.Errorf("environment variable %s: there is no such setting (kevy serve --help lists them%s)",
				name, nearest(name, slices.Collect(maps.Keys(byName))))
		}
	}
	return out, path, nil
}

func hasPrefix(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}
