package config

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file has what kevy tolerates under the name redis-server or valkey-server. Each release of
// these servers has new parameters, and a configuration that starts them should start kevy too.

// aboutAccess matches the names that concern access, passwords or TLS. Ignoring such a parameter
// could leave the server more open than its owner believes.
var aboutAccess = regexp.MustCompile(`tls|ssl|auth|pass|pwd|secret|cert|cipher|crypt|protect|secur|access|ldap|` +
	`(^|[-.])(acl|require|user|perm|bind|unixsocket|allowlist|whitelist|denylist|trust)|^(enable|disable)-.*command`)

// ownFamily matches the names that only kevy has. No newer Redis explains an unknown one.
var ownFamily = regexp.MustCompile(`^(archive|console|feed|history|metrics|snapshot)(-|$)`)

// isSwallowed reports whether a word of a value was evidently meant for the server itself. With
// "--server-threads 2 redis.conf", ignoring the value would ignore the file and its password.
func isSwallowed(word string) bool {
	name, _, _ := strings.Cut(strings.ToLower(strings.TrimLeft(word, "-")), "=")
	return strings.HasSuffix(word, ".conf") || (word[0] == '-' && slices.Contains(parameterNames(), name))
}

// setsAccess reports whether the words of a value have a parameter about access and a value for it,
// as the pasted line "CONFIG SET requirepass sesame" has.
func setsAccess(words []string) bool {
	return len(words) > 1 && slices.ContainsFunc(words[:len(words)-1], func(word string) bool {
		name := strings.ToLower(word)
		return aboutAccess.MatchString(name) && slices.Contains(parameterNames(), name)
	})
}

// typoDistance is how many wrong characters make a name a typing error. Two swapped ones count two.
const typoDistance = 2

// newerParameter returns a parameter without effect for a name that kevy does not know. It returns
// nil if the name or the value has to stop the start.
func newerParameter(name, value string) *parameter {
	name = strings.ReplaceAll(name, "_", "-")
	words := strings.Fields(value)
	near := func(known string) bool {
		return strings.HasPrefix(known, name) || distance(name, known, typoDistance+1) <= typoDistance
	}
	if !plainName.MatchString(name) || aboutAccess.MatchString(name) || ownFamily.MatchString(name) ||
		slices.ContainsFunc(parameterNames(), near) || slices.ContainsFunc(words, isSwallowed) || setsAccess(words) {
		return nil
	}
	return &parameter{name: name, unknown: true}
}

// newerFlags removes the flags that newerParameter accepts, with their values.
func newerFlags(args []string) (rest []string, newer []given) {
	isFlag := func(arg string) bool { return strings.HasPrefix(arg, "--") }
	known := newFlagSet(new([]given), new(string))
	for i := 0; i < len(args); i++ {
		name, value, joined := strings.Cut(strings.Replace(strings.TrimPrefix(args[i], "--"), " ", "=", 1), "=")
		last := i
		for last+1 < len(args) && !isFlag(args[last+1]) {
			last++
		}
		hasValue := joined || last > i
		isPassword := i > 0 && isFlag(args[i-1]) && IsSecret(args[i-1][2:])

		var p *parameter
		if isFlag(args[i]) && hasValue && !isPassword && name != "help" && known.Lookup(name) == nil {
			p = newerParameter(strings.ToLower(name), value+" "+strings.Join(args[i+1:last+1], " "))
		}
		if p == nil {
			rest = append(rest, args[i])
			continue
		}
		newer = append(newer, given{parameter: p, where: "flag --" + name})
		i = last
	}
	return rest, newer
}

// imageModules are the modules that Redis's official image loads by itself, from imageModuleDir.
// CONFIG REWRITE adds a line for each, so the lines don't show that anybody uses the modules.
var imageModules = []string{"redisbloom.so", "redisearch.so", "rejson.so", "redistimeseries.so"}

const imageModuleDir = "/usr/local/lib/redis/modules"

// tolerated returns the warning for a value that the drop-in skips, or "".
func (g given) tolerated() string {
	file, _, _ := strings.Cut(g.text, " ")
	ofImage := path.Dir(file) == imageModuleDir && slices.Contains(imageModules, path.Base(file))
	switch p := g.parameter; {
	case p != nil && p.unknown:
		return g.where + " is ignored: kevy does not know this parameter"
	case p != nil && p.name == "loadmodule" && ofImage:
		return g.where + " is ignored: kevy loads no modules, and lacks the commands of " + path.Base(file)
	}
	return ""
}
