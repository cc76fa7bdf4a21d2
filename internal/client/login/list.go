package login

import (
	"os"
	"regexp"
	"strings"
)

var (
	nextURL = regexp.MustCompile(`,\s*(\w+://)`)
	withDB  = regexp.MustCompile(`^(.*)/0*([1-9]\d*)$`)
)

// Split splits a list of servers at its commas, and drops empty items. A password can have
// commas too. A list without any server gives one empty item.
func Split(text string) (servers []string) {
	if info, err := os.Stat(text); err == nil && info.Mode()&os.ModeSocket != 0 {
		return []string{text} // a path can have commas too
	}
	if strings.Contains(text, "@") {
		text = nextURL.ReplaceAllString(text, "\n$1")
	} else {
		text = strings.ReplaceAll(text, ",", "\n")
	}
	for server := range strings.SplitSeq(text, "\n") {
		if server = strings.Trim(server, ", \t\r"); server != "" {
			servers = append(servers, server)
		}
	}
	if servers == nil {
		return []string{""}
	}
	return servers
}

// DatabaseIn returns the number at the end of a server's URL, if that is its only fault. Clients of
// Redis name a database in this way.
func DatabaseIn(server string) string {
	m := withDB.FindStringSubmatch(server)
	if m == nil || Check(server) == nil || Check(m[1]) != nil {
		return ""
	}
	return m[2]
}
