package activity

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/keyshape"
	"github.com/kevydb/kevy/internal/command"
)

// keys describes the keys of some changes of one kind.
type keys struct {
	shape  string
	prefix string // all keys begin with it
	single bool   // prefix is the only key
}

func keysOf(k *kind, t *tally) keys {
	if !t.several && t.common != "" {
		return keys{k.shape, t.common, true}
	}

	// Drop trailing digits: the keys user:100 to user:199 get the prefix "user:", not "user:1".
	prefix := strings.TrimRight(t.common, "0123456789")
	if name, _, _ := strings.Cut(k.shape, "*"); len(name) > len(prefix) {
		prefix = name
	}
	return keys{shape: k.shape, prefix: prefix}
}

// pattern returns the only key, or the shape with the parts that all keys share.
func (k keys) pattern() string {
	if k.single {
		return k.prefix
	}
	known, rest := keyshape.Parts(k.prefix), k.shape
	for range strings.Count(known, ":") {
		_, rest, _ = strings.Cut(rest, ":")
	}
	return known + strings.Replace(cmp.Or(rest, "*"), keyshape.Any, "*", 1)
}

// mayBegin reports whether one of the keys may begin with a prefix.
func (k keys) mayBegin(prefix string) bool {
	return strings.HasPrefix(k.prefix, prefix) ||
		(!k.single && strings.HasPrefix(prefix, k.prefix) && keyshape.MayBegin(k.shape, []byte(prefix)))
}

// glob returns a pattern for COMMAND that all keys match, and that needs no quotes there.
func (k keys) glob() string {
	glob := []byte(k.pattern())
	for i, c := range glob {
		if c <= ' ' || c > '~' || strings.IndexByte(`"'\[`, c) >= 0 {
			glob[i] = '?'
		}
	}
	return string(glob)
}

// longestCommand is the most characters of a printed undo, without its addresses.
const longestCommand = 400

// fits reports whether the selection's printed undo is short enough.
func (sel Selection) fits() bool {
	rest := maps.Clone(sel)
	delete(rest, "ADDR")
	return len(CommandLine(rest.flags()...)+" --partial --on-conflict merge --write-to ") <= longestCommand
}

// setPrefixes selects all keys with some prefixes. If they are too many or too long, it selects
// shorter ones.
func (sel Selection) setPrefixes(prefixes []string) {
	for {
		var shortest []string
		for _, p := range sortedSet(prefixes) {
			if n := len(shortest); n == 0 || !strings.HasPrefix(p, shortest[n-1]) {
				shortest = append(shortest, p)
			}
		}
		if shortest[0] == "" {
			delete(sel, "PREFIX")
			return
		}
		if sel.set("PREFIX", shortest...); sel.fits() {
			return
		}

		longest := len(slices.MaxFunc(shortest, func(a, b string) int { return len(a) - len(b) }))
		for i, p := range shortest {
			shortest[i] = p[:min(len(p), longest-1)]
		}
		prefixes = shortest
	}
}

// selectKeys narrows a selection to the keys of some kinds of a group. others are the changes that
// would be selected without that. The result says whether all of these are left out.
func (s *survey) selectKeys(sel Selection, g *group, own, others map[*kind]*tally) (apart bool) {
	var prefixes []string
	for k, t := range own {
		prefixes = append(prefixes, keysOf(k, t).prefix)
	}
	sel.setPrefixes(prefixes)
	asked := string(s.query.Prefix)
	if asked != "" && (sel["PREFIX"] == nil || len(sel["PREFIX"][0]) < len(asked)) {
		sel.set("PREFIX", asked)
	}

	var intruders []keys
	for k, t := range others {
		if some := keysOf(k, t); sel["PREFIX"] == nil || slices.ContainsFunc(sel["PREFIX"], some.mayBegin) {
			intruders = append(intruders, some)
		}
	}
	slices.SortFunc(intruders, func(a, b keys) int { return strings.Compare(a.prefix, b.prefix) })

	// No prefix tells "{u7}:cart" from "{u7}:lock".
	if t := own[g.kind]; len(own) == 1 && sel["COMMAND"] != nil && !t.indirect && t.harm > 0 && g.kind.family != mset {
		glob := keysOf(g.kind, t).glob()
		matching := where(intruders, func(k keys) bool {
			return k.shape == g.kind.shape || command.Match([]byte(glob), []byte(k.pattern()))
		})
		if len(matching) < len(intruders) && sel.try("COMMAND", sel["COMMAND"][0]+" "+glob) {
			intruders = matching
		}
	}

	// No prefix selects UUIDs, but one leaves out the locks.
	apart = true
	for _, k := range intruders {
		name, _, _ := strings.Cut(k.shape, "*")
		if !sel.tryExcept(g, name) && !sel.tryExcept(g, k.prefix) {
			apart = false
		}
	}
	return apart
}

// tryExcept leaves out a prefix, unless a key of the group may have it.
func (sel Selection) tryExcept(g *group, prefix string) bool {
	for k, t := range g.kinds {
		if keysOf(k, t).mayBegin(prefix) {
			return false
		}
	}
	return sel.try("EXCEPT", sortedSet(append([]string{prefix}, sel["EXCEPT"]...))...)
}

// try sets an option, unless the printed undo would become too long.
func (sel Selection) try(option string, values ...string) bool {
	longer := maps.Clone(sel)
	if longer.set(option, values...); !longer.fits() {
		return false
	}
	sel.set(option, values...)
	return true
}
