package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kevydb/kevy/internal/config"
)

// fileSuffix makes the name of a secret into the name of the setting for its file.
const fileSuffix = "-file"

// given is the value of a setting in one source.
type given struct {
	texts  []string // one, unless the setting is a list
	inFile bool     // the text is the path of a file with the secret
	where  string   // "--db", "environment variable KEVY_RELAY_DB", "relay.toml:3: db"
}

// source has the settings of the command line, the environment or the file, by their names.
type source map[string]*given

// add stores the value of a setting, and refuses a second value from another place of the source.
func (s source) add(k *setting, g given) error {
	switch before := s[k.name]; {
	case before != nil && before.where != g.where:
		return fmt.Errorf("%s: the setting is given twice (%s)", g.where, before.where)
	case before != nil && k.form == list:
		before.texts = append(before.texts, g.texts...)
	case before != nil && k.name == "to":
		return errors.New("--to is given twice: a relay has one sink, so start a relay for each")
	default:
		s[k.name] = &g
	}
	return nil
}

// lookup returns the setting of a name, or nil. inFile says that the name is that of a secret's
// file. Dashes and underscores are equivalent.
func lookup(name string) (k *setting, inFile bool) {
	name = strings.ReplaceAll(name, "_", "-")
	for i := range table {
		k := &table[i]
		for _, known := range k.names() {
			if name == known || k.form == secret && name == known+fileSuffix {
				return k, name != known
			}
		}
	}
	return nil, false
}

// nearest returns the hint about an unknown name. spell writes a flag's name as the source does.
func nearest(name string, spell func(flag string) string) string {
	var known []string
	Flags().VisitAll(func(f *pflag.Flag) { known = append(known, spell(f.Name)) })
	return config.Nearest(name, known)
}

func fileName(flag string) string { return strings.ReplaceAll(flag, "-", "_") }

func envName(flag string) string { return config.RelayEnvPrefix + strings.ToUpper(fileName(flag)) }

// collect returns the sources in the order of their precedence.
func (s *Settings) collect(args, environ []string) ([]source, error) {
	flags, path, err := s.readFlags(args)
	if err != nil {
		return nil, err
	}
	env, envPath, err := readEnv(environ)
	if err != nil {
		return nil, err
	}
	file, err := readFile(cmp.Or(path, envPath))
	return []source{flags, env, file}, err
}

// Flags returns the flags, for the help.
func Flags() *pflag.FlagSet {
	fs := pflag.NewFlagSet("feed relay", pflag.ContinueOnError)
	fs.Usage, fs.SortFlags = func() {}, false
	fs.SetOutput(io.Discard)
	fs.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(strings.ReplaceAll(name, "_", "-"))
	})

	// Values stay text here, so that one parser serves the flags, the environment and the file. The
	// alias of a setting works, but the help leaves it out.
	for i := range table {
		k := &table[i]
		for _, name := range k.names() {
			if k.form == toggle {
				fs.Bool(name, false, k.help)
			} else {
				fs.String(name, k.byDefault, k.help)
			}
			fs.Lookup(name).Hidden = name != k.name
			if k.form == secret {
				fs.String(name+fileSuffix, "", "`file` with the value of --"+name)
				fs.Lookup(name + fileSuffix).Hidden = name != k.name
			}
		}
	}

	// These three are only flags.
	fs.String("config", "", "TOML `file` with the settings")
	fs.Bool("check", false, "test the server and the sink, print the position, and change nothing")
	fs.Bool("start-over", false, "replace the sink's position with that of a first start, send a gap event, and exit")
	return fs
}

// readFlags parses the command line. It returns the settings and the path in --config.
func (s *Settings) readFlags(args []string) (out source, path string, err error) {
	out, fs := source{}, Flags()
	last := map[string]string{}
	err = fs.ParseAll(args, func(f *pflag.Flag, text string) (err error) {
		k, inFile := lookup(f.Name)

		// A service that overrides one of its flags must still start, so this is no error.
		if earlier, again := last[f.Name]; again && earlier != text && (k == nil || k.form != list) {
			s.Repeated = append(s.Repeated, "--"+f.Name)
		}
		last[f.Name] = text

		switch {
		case k != nil:
			return out.add(k, given{[]string{text}, inFile, "--" + f.Name})
		case f.Name == "check":
			if s.Check, err = parseBool(text); err != nil {
				return fmt.Errorf("--check: %w", err)
			}
		case f.Name == "start-over":
			if s.Relay.StartOver, err = parseBool(text); err != nil {
				return fmt.Errorf("--start-over: %w", err)
			}
		case text == "":
			return errors.New("--config is empty")
		default:
			path = text
		}
		return nil
	})

	// A stray word can be the rest of a password, so no error repeats one.
	unknown, isUnknown := errors.AsType[*pflag.NotExistError](err)
	switch {
	case isUnknown && unknown.GetSpecifiedShortnames() == "":
		hint := nearest(unknown.GetSpecifiedName(), func(flag string) string { return flag })
		return nil, "", fmt.Errorf("%w (--help lists the flags%s)", err, hint)
	case isUnknown || err == nil && fs.NArg() > 0:
		return nil, "", errors.New("unexpected argument: flags begin with --, and a value with spaces needs quotes")
	}
	return out, path, err
}

// readEnv returns the settings in the environment, and the path in KEVY_RELAY_CONFIG.
func readEnv(environ []string) (out source, path string, err error) {
	out = source{}
	for _, entry := range environ {
		name, text, _ := strings.Cut(entry, "=")
		rest, ours := strings.CutPrefix(name, config.RelayEnvPrefix)
		switch k, inFile := lookup(strings.ToLower(rest)); {
		case !ours: // a variable of another program
		case k != nil:
			// A variable made from a file ends with a line break. A list has one value on each line.
			g := given{[]string{text}, inFile, "environment variable " + name}
			text = strings.TrimRight(text, "\r\n")
			if k.form == list {
				g.texts = strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n")
			} else {
				g.texts[0] = text
			}
			if err := out.add(k, g); err != nil {
				return nil, "", err
			}
		case rest == "CONFIG":
			path = text
		case ofKubernetes(rest, text): // it has the prefix only by chance
		default:
			return nil, "", fmt.Errorf("environment variable %s: there is no such setting%s", name, nearest(name, envName))
		}
	}
	return out, path, nil
}

// ofKubernetes reports whether Kubernetes has set a variable, for a service whose name begins with
// kevy-relay. name lacks the prefix.
func ofKubernetes(name, value string) bool {
	return strings.Contains(name, "SERVICE_") || strings.Contains(name, "PORT_") ||
		strings.HasSuffix(name, "PORT") && strings.Contains(value, "://")
}

// readFile returns the settings in a TOML file. An empty path gives no settings.
func readFile(path string) (source, error) {
	if path == "" {
		return nil, nil
	}
	path, err := config.ExpandPath(path)
	if err != nil {
		return nil, fmt.Errorf("configuration file: %w", err)
	}
	entries, err := config.ReadEntries(path)
	if err != nil {
		return nil, err
	}

	out := source{}
	for _, e := range entries {
		// An unknown key is an error, so that a typo does not pass.
		k, inFile := lookup(e.Name)
		if e.Name == "check" || e.Name == "config" || fileName(e.Name) == "start_over" {
			return nil, fmt.Errorf("%s: %s is only a flag", e.Where, e.Name)
		} else if k == nil {
			return nil, fmt.Errorf("%s: unknown key %s%s", e.Where, e.Name, nearest(strings.ToLower(e.Name), fileName))
		}

		g := given{inFile: inFile, where: e.Where + ": " + e.Name}
		if g.texts, err = tomlTexts(k, e.Value); err != nil {
			return nil, fmt.Errorf("%s: %w", g.where, err)
		}
		if err := out.add(k, g); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// tomlTexts converts a TOML value into the texts that the setting parses.
func tomlTexts(k *setting, value any) (texts []string, err error) {
	// Only a toggle may be a boolean, and only a number an integer. TOML would change other text
	// without quotes, such as a password 0x10.
	switch v := value.(type) {
	case string:
		return []string{v}, nil
	case bool:
		if k.form == toggle {
			return []string{strconv.FormatBool(v)}, nil
		}
	case int64:
		if k.name == "db" || k.name == "max-value" || k.name == "metrics-addr" {
			return []string{strconv.FormatInt(v, 10)}, nil
		}
	case []any:
		if k.form != list {
			return nil, errors.New("want one value, not an array")
		}
		for _, element := range v {
			text, ok := element.(string)
			if !ok {
				return nil, errors.New("each element is text, and needs quotes")
			}
			texts = append(texts, text)
		}
		return texts, nil
	}
	return nil, errors.New("the value is text, and needs quotes")
}
