// Package procargs hides secrets in the process's own command line, which ps shows to every user of
// the machine. A secret is still visible for the moment between the start of the process and Hide.
package procargs

import (
	"os"
	"strings"
)

// Hide overwrites the secrets in os.Args and in what ps shows, with one asterisk for each byte. It
// returns the arguments as they were given, without the program's name. secret reports whether a
// flag's value is a secret; the passwords of URLs always are. Call it first thing in main: strings
// that were taken from os.Args before change too.
func Hide(secret func(flag string) bool) []string {
	args := make([]string, 0, len(os.Args))
	for _, a := range os.Args[1:] {
		args = append(args, strings.Clone(a))
	}
	for i, a := range args {
		previous := ""
		if i > 0 {
			previous = args[i-1]
		}
		if from, to := secretIn(previous, a, secret); from < to {
			overwrite(os.Args[i+1], from, to)
		}
	}
	return args
}

// secretIn returns where in arg a secret lies, given the argument before it.
func secretIn(previous, arg string, secret func(flag string) bool) (from, to int) {
	if name, ok := strings.CutPrefix(previous, "--"); ok && !strings.Contains(name, "=") && secret(name) {
		return 0, len(arg)
	}
	if len(previous) == 2 && previous[0] == '-' && secret(previous[1:]) { // -a PASSWORD
		return 0, len(arg)
	}
	if name, ok := strings.CutPrefix(arg, "--"); ok { // --name=value, or "--name value" as one argument
		if end := strings.IndexAny(name, "= "); end >= 0 && secret(name[:end]) {
			return len("--") + end + 1, len(arg)
		}
	}
	if strings.HasPrefix(arg, ">") { // a password among the rules of --user
		return 1, len(arg)
	}

	// scheme://user:password@host. A password may hold any character, an @ and a slash too.
	_, rest, isURL := strings.Cut(arg, "://")
	at := strings.LastIndexByte(rest, '@')
	colon := strings.IndexByte(rest, ':')
	if !isURL || colon < 0 || at < colon {
		return 0, 0
	}
	start := len(arg) - len(rest)
	return start + colon + 1, start + at
}
