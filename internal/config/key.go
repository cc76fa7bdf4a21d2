package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/units"
)

// Key is one row of the table: a setting.
type Key struct {
	Name    string   // as CONFIG GET shows it; also the name of the flag
	Aliases []string // other names in CONFIG GET and SET, and as flags
	Section string   // table in the TOML file; empty means the top level
	Local   string   // name within that table, if it does not follow from Name
	Kind    Kind
	Default string
	Min     int64 // for Int, Size and Octal
	Max     int64 // for Int, Size and Octal, and for List the number of words; 0 means no limit
	Least   int64 // for Int and Size: smaller values become Least and greater ones Most, unless Most is 0
	Most    int64
	Unit    time.Duration // for an Int that counts time: what 1 means
	Bytes   bool          // for an Int: it counts bytes, so it may be written as a size
	Commas  bool          // for a List: commas separate its words too
	Quoted  bool          // for a List: it is Prefixes, whose words can be quoted
	Enum    []string
	Help    string
	Apply   Apply // how it takes effect; required
	Again   bool  // CONFIG SET applies it again even if the value is the same
	Secret  bool  // must not be logged
	Path    bool  // names a file or a directory, so ~ is expanded
	Compat  bool  // a parameter of Redis that has no effect
	Hidden  bool  // CONFIG GET shows it only for its exact name
	Private bool  // CONFIG GET and SET do not know it
	Fixed   bool  // cannot be set; CONFIG GET shows Default

	field func(*Config) any // returns a pointer to the field; nil for rows stored in Config.compat
}

// index is the table of settings, with a lookup by name.
type index struct {
	keys   []*Key
	byName map[string]*Key
	listed []string // the names that a pattern of CONFIG GET may match, sorted
}

var table = sync.OnceValue(func() *index {
	ix := &index{byName: make(map[string]*Key)}
	for _, rows := range [][]Key{ownKeys(), historyKeys(), groupKeys(), redisKeys()} {
		for i := range rows {
			k := &rows[i]
			ix.keys = append(ix.keys, k)
			for _, name := range append([]string{k.Name}, k.Aliases...) {
				if ix.byName[name] != nil {
					panic("config: key twice: " + name) // invariant: table tested
				}
				ix.byName[name] = k
				if !k.Hidden && !k.Private {
					ix.listed = append(ix.listed, name)
				}
			}
		}
	}
	slices.Sort(ix.listed)
	return ix
})

// Keys returns the table. The rows must not be changed.
func Keys() []*Key { return table().keys }

// Lookup finds a setting by any of its names, ignoring case.
func Lookup(name string) (*Key, bool) {
	k, ok := table().byName[ascii.Lower(name)]
	return k, ok
}

// TOML returns the setting's name in the file: "section.name" or "name".
func (k *Key) TOML() string {
	name := k.localName()
	if k.Section == "" {
		return name
	}
	return k.Section + "." + name
}

// localName returns the setting's name within its TOML table.
func (k *Key) localName() string {
	if k.Local != "" {
		return k.Local
	}
	name := k.Name
	if k.Section != "" {
		name = strings.TrimPrefix(name, k.Section+"-")
	}
	return strings.ReplaceAll(name, "-", "_")
}

// fixed explains a row that cannot be set.
func (k *Key) fixed() string {
	return fmt.Sprintf("a parameter of Redis that can't be set here: %s is always %q", k.Name, k.Default)
}

// Env returns the name of the setting's environment variable.
func (k *Key) Env() string {
	return "KEVY_" + ascii.Upper(strings.ReplaceAll(k.Name, "-", "_"))
}

// store parses text and stores the value in the field to which p points.
func (k *Key) store(p any, text string) error {
	switch p := p.(type) {
	case *string:
		switch k.Kind {
		case Enum:
			return assign(p, text, k.parseEnum)
		case Version:
			return assign(p, text, parseVersion)
		case Events:
			return assign(p, text, parseEvents)
		default:
			if k.Path {
				return assign(p, text, ExpandPath)
			}
			*p = text
			return nil
		}
	case *bool:
		return assign(p, text, parseBool)
	case *int64:
		return assign(p, text, k.parseNumber)
	case *time.Duration:
		return assign(p, text, parseDuration)
	case *[]string:
		if len(k.Enum) > 0 {
			return assign(p, text, k.parseWords)
		}
		if k.Commas {
			text = strings.ReplaceAll(text, ",", " ")
		}
		words := strings.Fields(text)
		if int64(len(words)) > k.max() {
			return errBindMany
		}
		*p = words
		return nil
	case *Prefixes:
		return assign(p, text, parsePrefixes)
	case *[]User:
		*p = UsersOf(k.Name, strings.Split(text, "\n"))
		return nil
	case *[]float64:
		return assign(p, text, parsePercentiles)
	case *SizeOrPercent:
		return assign(p, text, parseSizePercent)
	case *HostPort:
		return assign(p, text, parseHostPort)
	case *[]SavePoint:
		return assign(p, text, parseSave)
	case *OutputLimits:
		return assign(p, text, func(s string) (OutputLimits, error) { return parseOutputLimits(*p, s) })
	}
	panic(fmt.Sprintf("config: field type %T of %s", p, k.Name)) // invariant: table tested
}

func assign[T any](p *T, text string, parse func(string) (T, error)) error {
	v, err := parse(text)
	if err == nil {
		*p = v
	}
	return err
}

// format returns the text of the field to which p points.
func (k *Key) format(p any) string {
	switch p := p.(type) {
	case *string:
		return *p
	case *bool:
		return formatBool(*p)
	case *int64:
		if k.Kind == Octal {
			return strconv.FormatInt(*p, 8)
		}
		return strconv.FormatInt(*p, 10)
	case *time.Duration:
		return units.FormatDuration(*p)
	case *[]string:
		return strings.Join(*p, " ")
	case *Prefixes:
		return p.String()
	case *[]User:
		return strings.Join(userLines(*p), "\n")
	case *[]SavePoint:
		return formatSave(*p)
	case *[]float64:
		return formatPercentiles(*p)
	case *SizeOrPercent:
		if p.Percent {
			return strconv.FormatInt(p.N, 10) + "%"
		}
		return strconv.FormatInt(p.N, 10)
	case *HostPort:
		return strings.TrimSpace(p.Host + " " + p.Port)
	case *OutputLimits:
		return p.String()
	}
	panic(fmt.Sprintf("config: field type %T of %s", p, k.Name)) // invariant: table tested
}

// parseNumber parses an Int, Size or Octal and checks the limits.
func (k *Key) parseNumber(text string) (int64, error) {
	var n int64
	var err error
	switch {
	case k.Kind == Size, k.Bytes && strings.IndexFunc(text, unicode.IsLetter) > 0: // a number with a unit
		n, err = parseSize(text)
	case k.Unit != 0:
		n, err = parseCount(text, k.Unit)
	case k.Kind == Octal:
		if n, err = strconv.ParseInt(text, 8, 64); err != nil {
			err = errOctal
		}
	default:
		n, err = parseInt(text)
	}
	if err != nil {
		return 0, err
	}

	if n < k.Min || n > k.max() {
		if k.Kind == Octal {
			return 0, fmt.Errorf("argument must be between %o and %o inclusive", k.Min, k.max())
		}
		return 0, fmt.Errorf("argument must be between %d and %d inclusive", k.Min, k.max())
	}

	if k.Most != 0 {
		n = min(max(n, k.Least), k.Most)
	}
	return n, nil
}

func (k *Key) max() int64 {
	if k.Max == 0 {
		return math.MaxInt64
	}
	return k.Max
}

func (k *Key) parseEnum(text string) (string, error) {
	word := ascii.Lower(text)
	if !slices.Contains(k.Enum, word) {
		return "", fmt.Errorf("argument(s) must be one of the following: %s", strings.Join(k.Enum, ", "))
	}
	return word, nil
}

// parseCompat checks a value for a row without a field, and returns the value as CONFIG GET shows
// it.
func (k *Key) parseCompat(text string) (string, error) {
	switch k.Kind {
	case Bool:
		v, err := parseBool(text)
		return formatBool(v), err
	case Int, Size, Octal:
		n, err := k.parseNumber(text)
		if k.Kind == Octal {
			return strconv.FormatInt(n, 8), err
		}
		return strconv.FormatInt(n, 10), err
	case Enum:
		return k.parseEnum(text)
	default:
		return text, nil
	}
}

func parseSizePercent(text string) (SizeOrPercent, error) {
	if number, ok := strings.CutSuffix(text, "%"); ok {
		n, err := parseInt(number)
		if err != nil || n < 0 {
			return SizeOrPercent{}, errPercent
		}
		if n > 100 {
			return SizeOrPercent{}, fmt.Errorf("percentage argument must be less or equal to 100")
		}
		return SizeOrPercent{N: n, Percent: true}, nil
	}
	n, err := units.ParseSize(text)
	if err != nil {
		return SizeOrPercent{}, fmt.Errorf("%w: %w", errPercent, err)
	}
	return SizeOrPercent{N: n}, nil
}

// parseWords parses a list of words that must all be in Enum. The result has the order of Enum.
func (k *Key) parseWords(text string) ([]string, error) {
	words := strings.Fields(text)
	if len(words) == 0 {
		words = []string{""}
	}
	for i, w := range words {
		canonical, err := k.parseEnum(w)
		if err != nil {
			return nil, err
		}
		words[i] = canonical
	}
	if slices.Contains(words, "save") && slices.Contains(words, "nosave") {
		return nil, fmt.Errorf("shutdown options SAVE and NOSAVE can't be used simultaneously")
	}
	slices.SortStableFunc(words, func(a, b string) int { return slices.Index(k.Enum, a) - slices.Index(k.Enum, b) })
	return slices.Compact(words), nil
}
