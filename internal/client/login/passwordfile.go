package login

import (
	"fmt"
	"os"
	"strings"
)

// ReadPassword returns the password in a file, without a byte order mark and line ends. An empty
// file is an error, because an empty password would leave a server open.
func ReadPassword(path string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	password := strings.TrimRight(strings.TrimPrefix(string(text), "\ufeff"), "\r\n")
	switch {
	case strings.TrimSpace(password) == "":
		return "", fmt.Errorf("%s is empty", path)
	case strings.Contains(password, "\x00"):
		return "", fmt.Errorf("%s is binary or in UTF-16: save it as UTF-8", path)
	case strings.ContainsAny(password, "\r\n"):
		return "", fmt.Errorf("%s has several lines: want only the password", path)
	}
	return password, nil
}

// serverPassword returns the password of a server with this process's environment. So tools in the
// server's container need no flag.
func serverPassword() string {
	if password := os.Getenv("KEVY_REQUIREPASS"); password != "" {
		return password
	}
	password, _ := ReadPassword(os.Getenv("KEVY_REQUIREPASS_FILE")) // without one, the server says NOAUTH
	return password
}
