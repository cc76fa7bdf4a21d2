package config

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/units"
)

// Kind is the type of a setting's value.
type Kind uint8

// The kinds.
const (
	Text         Kind = iota // any string
	Bool                     // yes or no
	Int                      // decimal integer within Min..Max
	Size                     // bytes: 1000, 64mb, 1.5gb
	SizePercent              // bytes, or a percentage
	Octal                    // file mode
	Enum                     // one of Enum
	List                     // strings separated by spaces; an array in TOML
	Duration                 // 90s, 12h or 7d; 0 means off
	SaveRules                // "seconds changes" pairs
	OutputBounds             // "class hard soft seconds" quadruples
	Percentiles              // numbers between 0 and 100 separated by spaces
	Source                   // HOST PORT, or empty
	Events                   // classes of keyspace events
	Users                    // lines "name rule ..."; an array of them in TOML
	Version                  // three numbers: 7.2.4
)

var kindNames = [...]string{
	"string", "yes|no", "int", "size", "size|percent", "octal", "word",
	"words", "duration", "rules", "limits", "numbers", "host port", "classes", "users", "version",
}

func (k Kind) String() string { return kindNames[k] }

// redisError is an error with the words of Redis.
type redisError string

func (e redisError) Error() string { return string(e) }

const (
	errBool       redisError = "argument must be 'yes' or 'no'"
	errInt        redisError = "argument couldn't be parsed into an integer"
	errSize       redisError = "argument must be a memory value"
	errPercent    redisError = "argument must be a memory or percent value"
	errOctal      redisError = "argument couldn't be parsed as an octal number"
	errDuration   redisError = "argument must be a duration"
	errSave       redisError = "Invalid save parameters"
	errOutArgs    redisError = "Wrong number of arguments in buffer limit configuration."
	errOutClass   redisError = "Invalid client class specified in buffer limit configuration."
	errOutNumbers redisError = "Error in hard, soft or soft_seconds setting in buffer limit configuration."
	errVersion    redisError = "argument must be a version such as 7.2.4"
	errBindMany   redisError = "Too many bind addresses specified."
	errEvents     redisError = "Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'."
	errPercentile redisError = "Invalid latency-tracking-info-percentiles parameters"
	errPercentBig redisError = "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]"
)

// parseSize parses a size. The error begins with Redis's words, and ends with the cause.
func parseSize(s string) (int64, error) {
	n, err := units.ParseSize(s)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errSize, err)
	}
	return n, nil
}

// parseInt parses a decimal integer without a plus sign, leading zeros or spaces.
func parseInt(s string) (int64, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || strconv.FormatInt(n, 10) != s {
		return 0, errInt
	}
	return n, nil
}

func parseBool(s string) (bool, error) {
	switch ascii.Lower(s) {
	case "yes", "true":
		return true, nil
	case "no", "false":
		return false, nil
	}
	return false, errBool
}

func formatBool(v bool) string {
	if v {
		return "yes"
	}
	return "no"
}

// parseDuration parses a duration. A whole number without a unit means seconds, as in Redis's
// settings.
func parseDuration(s string) (time.Duration, error) {
	if _, err := strconv.ParseInt(s, 10, 64); err == nil {
		s += "s"
	}
	d, err := units.ParseDuration(s)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errDuration, err)
	}
	return d, nil
}

// parseCount parses a setting that Redis takes as a plain number of unit, such as timeout. A
// duration with its own unit works too, if it is a whole number of unit.
func parseCount(s string, unit time.Duration) (int64, error) {
	n, err := parseInt(s)
	if err == nil || !strings.ContainsFunc(s, unicode.IsLetter) {
		return n, err
	}
	d, err := units.ParseDuration(s)
	switch {
	case err != nil:
		return 0, fmt.Errorf("%w or a duration: %w", errInt, err)
	case d%unit != 0:
		return 0, fmt.Errorf("%w: the duration must be a multiple of %s", errInt, unit)
	}
	return int64(d / unit), nil
}

func parseSave(s string) ([]SavePoint, error) {
	words := strings.Fields(s)
	if len(words)%2 != 0 {
		return nil, errSave
	}
	var out []SavePoint
	for i := 0; i < len(words); i += 2 {
		seconds, err1 := strconv.ParseInt(words[i], 10, 64)
		changes, err2 := strconv.ParseInt(words[i+1], 10, 64)
		if err1 != nil || err2 != nil || seconds < 1 || changes < 0 {
			return nil, errSave
		}
		out = append(out, SavePoint{seconds, changes})
	}
	return out, nil
}

func formatSave(points []SavePoint) string {
	words := make([]string, 0, len(points))
	for _, p := range points {
		words = append(words, fmt.Sprintf("%d %d", p.Seconds, p.Changes))
	}
	return strings.Join(words, " ")
}

// parseOutputLimits returns old with new limits for the classes that s names.
func parseOutputLimits(old OutputLimits, s string) (OutputLimits, error) {
	words := strings.Fields(s)
	if len(words)%4 != 0 {
		return old, errOutArgs
	}
	for i := 0; i < len(words); i += 4 {
		class := old.class(words[i])
		if class == nil {
			return old, errOutClass
		}
		hard, err1 := units.ParseSize(words[i+1])
		soft, err2 := units.ParseSize(words[i+2])
		seconds, err3 := strconv.ParseInt(words[i+3], 10, 32)
		if err1 != nil || err2 != nil || err3 != nil || seconds < 0 {
			return old, errOutNumbers
		}
		*class = OutputLimit{Hard: hard, Soft: soft, SoftSeconds: seconds}
	}
	return old, nil
}

func (o *OutputLimits) class(name string) *OutputLimit {
	switch ascii.Lower(name) {
	case "normal":
		return &o.Normal
	case "slave", "replica":
		return &o.Replica
	case "pubsub":
		return &o.PubSub
	}
	return nil
}

// String returns the limits as CONFIG GET shows them.
func (o OutputLimits) String() string {
	show := func(name string, l OutputLimit) string {
		return fmt.Sprintf("%s %d %d %d", name, l.Hard, l.Soft, l.SoftSeconds)
	}
	return show("normal", o.Normal) + " " + show("slave", o.Replica) + " " + show("pubsub", o.PubSub)
}

// parseHostPort parses a value of replicaof.
func parseHostPort(s string) (HostPort, error) {
	if s = strings.TrimSpace(s); s == "" || ascii.EqualFold(s, "no one") {
		return HostPort{}, nil
	}
	if words := strings.Fields(s); len(words) == 2 {
		if n, err := strconv.ParseUint(words[1], 10, 16); err == nil && n != 0 {
			return HostPort{words[0], words[1]}, nil
		}
	}
	return HostPort{}, fmt.Errorf("want HOST PORT, or nothing")
}

func parsePercentiles(s string) ([]float64, error) {
	var list []float64
	for w := range strings.FieldsSeq(s) {
		f, err := strconv.ParseFloat(w, 64)
		if err != nil || math.IsNaN(f) {
			return nil, errPercentile
		}
		if f < 0 || f > 100 {
			return nil, errPercentBig
		}
		list = append(list, f)
	}
	return list, nil
}

// formatPercentiles writes each number in its shortest form.
func formatPercentiles(list []float64) string {
	words := make([]string, len(list))
	for i, f := range list {
		words[i] = strconv.FormatFloat(f, 'g', 17, 64)
		if short := strconv.FormatFloat(f, 'g', -1, 64); len(short) < len(words[i]) {
			words[i] = short
		}
	}
	return strings.Join(words, " ")
}

// parseVersion checks three numbers with dots between them, each at most 255.
func parseVersion(s string) (string, error) {
	numbers := strings.Split(s, ".")
	if len(numbers) != 3 {
		return "", errVersion
	}
	for _, number := range numbers {
		if n, err := strconv.ParseUint(number, 10, 8); err != nil || strconv.FormatUint(n, 10) != number {
			return "", errVersion
		}
	}
	return s, nil
}

// parseEvents checks classes of keyspace events, and returns them in Redis's order. A stands for
// all classes that it includes.
func parseEvents(s string) (string, error) {
	const all, order = "g$lshzxetd", "g$lshzxetdanocKEmSTIV"
	have := make(map[rune]bool)
	for _, r := range s {
		switch {
		case r == 'A':
			for _, x := range all {
				have[x] = true
			}
		case strings.ContainsRune(order, r):
			have[r] = true
		default:
			return "", errEvents
		}
	}

	var out strings.Builder
	rest := order
	if len(have) > 0 && containsAll(have, all) {
		out.WriteByte('A')
		rest = order[len(all):]
	}
	for _, r := range rest {
		if have[r] {
			out.WriteRune(r)
		}
	}
	return out.String(), nil
}

func containsAll(have map[rune]bool, all string) bool {
	for _, r := range all {
		if !have[r] {
			return false
		}
	}
	return true
}
