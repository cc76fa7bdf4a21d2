package settings

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/base/units"
	"github.com/kevydb/kevy/internal/config"
	"github.com/kevydb/kevy/internal/relay"
)

const (
	maxSecretBytes = 64 << 10
	maxValueBytes  = 512 << 20 // the longest string of a server
)

var validName = regexp.MustCompile(`^[\w-]{1,64}$`)

func setName(s *Settings, text string) error {
	if !validName.MatchString(text) {
		return errors.New(`want 1 to 64 letters, digits, "-" and "_"`)
	}
	s.Target.Name = text
	return nil
}

func setDB(s *Settings, text string) error {
	if _, err := oneOf(text, "all"); err == nil {
		s.Relay.DB = relay.AllDBs
		return nil
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return errors.New("want all, or the number of a database")
	}
	s.Relay.DB = int(n)
	return nil
}

func setMaxValue(s *Settings, text string) error {
	n, err := units.ParseSize(text)
	if err == nil && (n < 1 || n > maxValueBytes) {
		return errors.New("want a size from 1 byte to 512mb")
	}
	s.Relay.MaxValue = int(n)
	return err
}

func setMetricsAddr(s *Settings, text string) error {
	if !strings.Contains(text, ":") {
		text = "127.0.0.1:" + text
	}
	_, port, err := net.SplitHostPort(text)
	if _, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil {
		return errors.New("want HOST:PORT, or a port")
	}
	s.MetricsAddr = text
	return nil
}

// path returns a setting whose value is a path.
func path(name, help string, field func(s *Settings) *string) setting {
	return setting{name: name, help: help, set: func(s *Settings, text string) (err error) {
		*field(s), err = config.ExpandPath(text)
		return err
	}}
}

func parseBool(text string) (bool, error) {
	word, err := oneOf(text, "yes", "no", "true", "false")
	return word == "yes" || word == "true", err
}

// oneOf returns the word that text is, in any case.
func oneOf[T ~string](text string, words ...T) (T, error) {
	for _, w := range words {
		if strings.EqualFold(text, string(w)) {
			return w, nil
		}
	}
	return "", fmt.Errorf("want one of %s", join(words))
}

func join[T ~string](words []T) string {
	texts := make([]string, len(words))
	for i, w := range words {
		texts[i] = string(w)
	}
	return strings.Join(texts, ", ")
}

// readSecret returns the only line of a file, without a byte order mark and line ends.
func readSecret(path string) (string, error) {
	path, err := config.ExpandPath(path)
	if err != nil {
		return "", err
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()

	// The limit keeps a wrong path, such as that of a device, from filling the memory.
	data, err := io.ReadAll(io.LimitReader(f, maxSecretBytes+1))
	if err != nil {
		return "", err
	}

	// A file that an editor has changed invisibly gets a clear error here, and not a refused login
	// later.
	line := strings.Trim(strings.TrimPrefix(string(data), "\ufeff"), "\r\n")
	switch {
	case strings.Contains(line, "\x00") || !utf8.ValidString(line):
		return "", fmt.Errorf("%s is not UTF-8 text: save it as UTF-8", path)
	case len(data) > maxSecretBytes || strings.ContainsAny(line, "\r\n"):
		return "", fmt.Errorf("%s must have one line with only the secret", path)
	case line == "":
		return "", fmt.Errorf("%s is empty", path)
	case strings.TrimFunc(line, unicode.IsSpace) != line:
		return "", fmt.Errorf("%s has white space before or after the secret: remove it", path)
	}
	return line, nil
}
