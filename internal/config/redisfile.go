package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/words"
)

// maxFaults is how many wrong lines of a redis.conf are reported.
const maxFaults = 20

// command is a command line in the form that redis-server accepts: FILE, -, and flags.
type command struct {
	file  string
	stdin bool // "-": standard input is read after the file
	flags []string
}

func splitCommand(args []string) command {
	c := command{flags: args}
	if len(args) > 0 && args[0] != "" && args[0][0] != '-' {
		c.file, c.flags = args[0], args[1:]
	}
	if n := len(c.flags); n > 0 && c.flags[n-1] == "-" {
		c.stdin, c.flags = true, c.flags[:n-1]
	} else if n > 0 && c.file == "" && c.flags[0] == "-" {
		c.stdin, c.flags = true, c.flags[1:]
	}
	return c
}

// isRedis reports whether what the command line names has the format of redis.conf.
func (c command) isRedis() bool {
	return c.stdin || c.file != "" && !strings.EqualFold(filepath.Ext(c.file), ".toml")
}

// read reads the redis.conf and standard input, if the command line names them, and the files of
// the flag --include. It stores the text of standard input and the warnings in cfg. The flags that
// it returns have the lines of the included files. An error names every wrong line, and also what
// the flags ask for in vain.
func (c command) read(cfg *Config, flags []given) (file, withIncludes []given, err error) {
	r := newConfReader(cfg.AsRedis)
	if c.isRedis() && c.file != "" {
		r.file(c.file, fmt.Sprintf("configuration file %q", c.file))
	}
	if c.stdin {
		if cfg.Input, err = io.ReadAll(os.Stdin); err != nil {
			return nil, nil, fmt.Errorf("standard input: %w", err)
		}
		r.text("standard input", string(cfg.Input))
	}

	// As in Redis, the flags continue the file.
	lines := len(r.out)
	for _, g := range flags {
		if g.include {
			r.include(g.text, g.where)
		} else {
			r.add(g)
		}
	}

	if len(r.faults) > 0 {
		_, refused := judge(r.out)
		r.faults = append(r.faults, refused...)
		return nil, nil, r.err()
	}
	cfg.Warnings = append(cfg.Warnings, r.warnings...)
	return r.out[:lines:lines], r.out[lines:], nil
}

// addTo returns the flags that follow a redis.conf. As in Redis, they continue the file: --save and
// --user add to what the file has.
func addTo(file, flags []given) []given {
	var before []given
	for _, g := range file {
		adds := g.key != nil && (g.key.Kind == SaveRules || g.key.Kind == Users)
		if adds && slices.ContainsFunc(flags, func(f given) bool { return f.key == g.key }) {
			before = append(before, g)
		}
	}
	return append(before, flags...)
}

// anchor resolves relative paths like Redis, which changes into the directory that dir names.
func (c *Config) anchor(all []given) {
	if !slices.ContainsFunc(all, func(g given) bool { return g.key != nil && g.key.Name == "dir" }) {
		return
	}
	for _, path := range []*string{
		&c.ACLFile, &c.UnixSocket, &c.TLSCert, &c.TLSKey, &c.TLSCACert, &c.TLSCADir, &c.LogFile, &c.PIDFile,
		&c.ClusterEtcdCACert, &c.ClusterEtcdCert, &c.ClusterEtcdKey, &c.RequirePassFile,
	} {
		if *path != "" && !filepath.IsAbs(*path) {
			*path = within(c.Dir, *path)
			if abs, err := filepath.Abs(*path); err == nil {
				*path = abs // CONFIG REWRITE may write it, and then it must keep its meaning
			}
		}
	}
}

// confReader reads files in the format of redis.conf. It continues after a wrong line, so that one
// start shows all of them.
type confReader struct {
	out      []given
	faults   []error
	warnings []string
	dir      string   // the working directory that Redis would have by now; "" is the process's own
	open     []string // the files that are being read, each included by the one before
	included bool     // the directive include was used
	check    *Config  // takes every value once, to find wrong ones
	asRedis  bool     // as in Config
}

func newConfReader(asRedis bool) *confReader { return &confReader{check: Default(), asRedis: asRedis} }

// err returns the errors about the wrong lines.
func (r *confReader) err() error {
	if more := len(r.faults) - maxFaults; more > 0 {
		return errors.Join(append(r.faults[:maxFaults:maxFaults], fmt.Errorf("and %d more wrong lines", more))...)
	}
	return errors.Join(r.faults...)
}

func (r *confReader) fault(where, format string, args ...any) {
	r.faults = append(r.faults, fmt.Errorf("%s: %w", where, fmt.Errorf(format, args...)))
}

// file reads a redis.conf. where names the file or its include line in error messages.
func (r *confReader) file(path, where string) {
	if slices.Contains(r.open, path) {
		r.fault(path, "includes itself")
		return
	}
	data, err := os.ReadFile(path)
	if err != nil {
		r.fault(where, "%w", err)
		return
	}
	r.open = append(r.open, path)
	r.text(path, string(data))
	r.open = r.open[:len(r.open)-1]
}

// add keeps a value. Redis changes its working directory at each dir, and includes depend on that.
func (r *confReader) add(g given) {
	if warning := g.tolerated(); r.asRedis && warning != "" {
		r.warnings = append(r.warnings, warning)
		return
	}
	r.out = append(r.out, g)
	if g.key != nil && g.key.Name == "dir" && r.check.Set(g.key, g.text) == nil {
		r.dir = within(r.dir, r.check.Dir)
	}
}

// text reads the lines of a file. name is for messages.
func (r *confReader) text(name, text string) {
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		r.fault(name+":1", "the file is in UTF-16: save it as UTF-8")
		return
	}
	number := 0
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		number++
		line = strings.Trim(line, " \t\r\n")
		where := fmt.Sprintf("%s:%d", name, number)
		if strings.Contains(line, "\r") { // a comment would hide all lines after it
			r.fault(where, "a line ends with CR alone: save the file with LF or CRLF line ends")
			continue
		}
		if line == "" || line[0] == '#' {
			continue
		}
		list, ok := words.Split(line)
		if !ok {
			r.fault(where, "unbalanced quotes")
			continue
		}
		if len(list) > 0 {
			r.directive(redisName(list[0]), list[1:], where)
		}
	}
}

// redisName returns the name that kevy has for the parameter with which a line begins.
func redisName(word string) string {
	name := strings.ToLower(word)
	return cmp.Or(synonyms[name], name)
}

// IsSecret reports whether the flag with this name has a value that must not be shown.
func IsSecret(flag string) bool {
	k, ok := Lookup(redisName(strings.ReplaceAll(flag, "_", "-")))
	return ok && k.Secret || strings.HasSuffix(flag, "-pass")
}

// directive reads one line.
func (r *confReader) directive(name string, values []string, where string) {
	if name == "include" && len(values) == 1 {
		r.include(values[0], where+": include")
		return
	}
	key, _ := Lookup(name)
	g := newGiven(name, key.join(values), where+": "+name)

	// A lone word may be the end of a password whose line was broken, and "=" is a sign of TOML.
	if r.asRedis && g.key == nil && g.parameter == nil && len(values) > 0 && values[0] != "=" {
		g.parameter = newerParameter(name, strings.Join(values, " "))
	}
	switch {
	case g.key == nil && g.parameter == nil:
		r.fault(where, "%s", explainParameter(name, len(values)))
	case g.key == nil:
		r.add(g)
	case len(values) != 1 && !g.key.several() && !g.key.isQuantity(values):
		r.fault(where, "%s takes one value%s", name, whyWords(values))
	case g.key.Kind == Users:
		g.users = quotedUser(where, values)
		r.add(g)
	case g.key.Kind == List && slices.ContainsFunc(values, isComment): // bind would take it for addresses
		r.fault(where, "%s: a comment needs a line of its own", name)
	default:
		if err := r.check.Set(g.key, g.text); err != nil {
			r.fault(g.where, "%w (given: %s)", err, g.shown())
			return
		}
		r.add(g)
	}
}

func isComment(word string) bool { return strings.HasPrefix(word, "#") }

// several reports whether the setting takes several words.
func (k *Key) several() bool {
	switch k.Kind {
	case List, SaveRules, OutputBounds, Percentiles, Source, Users:
		return true
	default:
		return k.Name == "oom-score-adj-values"
	}
}

// isQuantity reports whether the words of a line may be one size or duration, such as "3 GB".
func (k *Key) isQuantity(words []string) bool {
	return (k.Kind == Size || k.Kind == Duration || k.Unit != 0) && len(words) > 1 && words[0] != "=" &&
		!slices.ContainsFunc(words, isComment)
}

// whyWords explains the usual reasons for a wrong number of words in a line.
func whyWords(values []string) string {
	switch {
	case len(values) > 0 && values[0] == "=":
		return " (TOML is named by --config: kevy --config FILE)"
	case slices.ContainsFunc(values, isComment):
		return " (a comment needs a line of its own)"
	case len(values) > 1:
		return " (one with spaces needs quotes)"
	}
	return ""
}

// newGiven returns a value for the setting or parameter with a name of Redis. If a setting can only
// have one value, the value is that of the parameter, and judge decides about it. If the name is
// not known, both key and parameter are nil.
func newGiven(name, text, where string) given {
	dashed := strings.ReplaceAll(name, "_", "-")
	g := given{text: text, where: where}
	k, ok := Lookup(dashed)
	if ok {
		dashed = k.Name
	}
	if ok && !k.Fixed && !(k.Kind == Enum && len(k.Enum) == 1) {
		g.key = k
		return g
	}
	g.parameter = parametersByName()[dashed]
	return g
}

// parameterNames returns all names that a redis.conf may have.
func parameterNames() []string {
	names := []string{"include"}
	for name := range table().byName {
		names = append(names, name)
	}
	for name := range parametersByName() {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
