package vault

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"filippo.io/age"
)

// ErrKey is matched by the errors for a key that is missing, unreadable or wrong.
var ErrKey = errors.New("archive-key-file")

const (
	mostIdentities = 8 // so many fit into a header
	mostFileBytes  = 64 << 10
	secretPrefix   = "AGE-SECRET-KEY-"
)

// Key is a file of age identities. It is read once, when it is first needed, so a running server
// does not depend on the file. It is safe for concurrent use.
type Key struct {
	// Optional says that an archive which was begun without a key may go on without one.
	Optional bool

	path       string
	identities func() ([]*age.X25519Identity, error)
}

// KeyFile returns the key in a file, or nil if the path is "".
func KeyFile(path string) *Key {
	if path == "" {
		return nil
	}
	read := func() ([]*age.X25519Identity, error) { return readIdentities(path) }
	return &Key{path: path, identities: sync.OnceValues(read)}
}

// Check reads the file, and returns why it can't be used. A nil key passes.
func (k *Key) Check() (err error) {
	if k != nil {
		_, err = k.identities()
	}
	return err
}

// readIdentities reads a key file. No error shows any of its content.
func readIdentities(path string) ([]*age.X25519Identity, error) {
	if strings.Contains(strings.ToUpper(path), secretPrefix+"1") {
		return nil, fmt.Errorf("%w: want the name of a file, not the key itself", ErrKey)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrKey, err) //nolint:errorlint // to readers, ErrNotExist is a lost object
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, mostFileBytes+1))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKey, err)
	}
	all, err := parseIdentities(string(text))
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrKey, path, err)
	}
	return all, nil
}

// parseIdentities takes what age.ParseIdentities takes, and what editors add: a byte order mark,
// space around a line, and a comment after a key.
func parseIdentities(text string) (all []*age.X25519Identity, err error) {
	switch {
	case len(text) > mostFileBytes:
		return nil, fmt.Errorf("a key file has at most %d KiB", mostFileBytes>>10)
	case strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff"):
		return nil, errors.New("the file is UTF-16: save it as UTF-8")
	}

	lines := strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n").Replace(text)
	for i, line := range strings.Split(lines, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		identity, err := age.ParseX25519Identity(line)
		if err != nil {
			return nil, fmt.Errorf("line %d %s", i+1, whyNoIdentity(line))
		}
		all = append(all, identity)
	}
	if len(all) == 0 || len(all) > mostIdentities {
		return nil, fmt.Errorf("the file has %d keys: want 1 to %d, as kevy archive keygen makes them",
			len(all), mostIdentities)
	}
	return all, nil
}

// whyNoIdentity says what a line of a key file is instead.
func whyNoIdentity(line string) string {
	switch {
	case strings.HasPrefix(line, secretPrefix+"1"):
		return "is a key that is cut, mistyped, or joined with the next one"
	case strings.HasPrefix(line, "age1"):
		return "is a public key: kevy also reads its archive, so it needs the line with " + secretPrefix + "1"
	case strings.HasPrefix(line, "age-encryption.org/") || strings.Contains(line, "BEGIN AGE"):
		return "begins an encrypted file: decrypt it first"
	}
	return "does not begin with " + secretPrefix + "1: kevy takes no SSH, plugin or post-quantum keys"
}

// Generate returns the text of a key file with a new identity.
func Generate(now time.Time) (string, error) {
	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // Debian 12's age reads no hybrid key
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("# The key of a kevy archive, made on %s. Without it the backup is lost.\n%s\n",
		now.Format(time.DateOnly), identity), nil
}
