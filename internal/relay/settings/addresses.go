package settings

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/kevydb/kevy/internal/client/login"
)

var (
	afterHost = regexp.MustCompile(`^[^/]*//[^/?]*:[^/?]*[/?].*@`) // a colon, and an @ after the host
	hostList  = regexp.MustCompile(`^([\w+]+://(?:[^/?]*@)?)([^/?@]*,[^/?@]*)([/?].*)?$`)
	bareHosts = regexp.MustCompile(`^[\w.,:\[\]-]*:\d+([/?].*)?$`)
)

func addServers(s *Settings, text string) error {
	for _, server := range login.Split(text) {
		if db := login.DatabaseIn(server); db != "" {
			return fmt.Errorf("the URL can't name a database: leave out /%s, and use --db %[1]s", db)
		}
		s.From = append(s.From, server)
	}
	return nil
}

// setSink parses the sink's URL. The errors of url.Parse can quote a password, so none is returned.
func setSink(s *Settings, text string) error {
	if text = strings.TrimSpace(text); text == "-" {
		text = "stdout:"
	}
	u, err := parseURL(text)

	// One of / ? # in a password ends the host early, and errors would show the rest as a path.
	cutPassword := err == nil && u.Host != "" && afterHost.MatchString(text)
	switch {
	case err == nil && u.Scheme == "", bareHosts.MatchString(text) && !strings.HasPrefix(text, "file:"):
		return errors.New("a scheme is missing: want a URL, such as postgres://HOST/DATABASE?table=NAME, " +
			"kafka://HOST:PORT or file:///PATH")
	case err != nil || cutPassword || strings.Contains(text, "#"):
		return errors.New("not a valid URL: in a password, a path or an option, " +
			"write the characters % / ? # @ as %25 %2F %3F %23 %40")
	}
	s.Target.URL = u
	return nil
}

// parseURL is url.Parse for a URL that can have a list of hosts. url.Parse refuses most lists, such
// as one of IPv6 addresses.
func parseURL(text string) (u *url.URL, err error) {
	m := hostList.FindStringSubmatch(text)
	if m == nil {
		return url.Parse(text)
	}
	hosts := strings.Split(m[2], ",")
	for i, host := range hosts {
		if u, err = url.Parse(m[1] + host + m[3]); err != nil {
			return nil, err
		}
		hosts[i] = u.Host
	}
	u.Host = strings.Join(hosts, ",")
	return u, nil
}
