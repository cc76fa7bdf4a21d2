package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/relay/settings"
)

// newRelaySource returns the servers in --from of kevy feed relay.
func newRelaySource(s *settings.Settings) (*feedclient.Servers, error) {
	files := tlsFromEnv()
	files.CACert = cmp.Or(s.FromTLS.CACert, files.CACert)
	if s.FromTLS.Cert != "" {
		files.Cert, files.Key = s.FromTLS.Cert, s.FromTLS.Key
	}

	from := &feedclient.Servers{ClientName: "relay-" + s.Target.Name}
	for _, text := range s.From {
		a, err := parseHostPort(text)
		switch {
		case err != nil && strings.ContainsAny(text, "@?"): // the error could repeat a password
			return nil, fmt.Errorf("--from: %w", errServerURL)
		case err != nil:
			return nil, fmt.Errorf("--from %w", err)
		case a.dial != nil:
			a.dial = func(ctx context.Context, addr string) (net.Conn, error) { return dialWithFiles(ctx, addr, files) }
		case s.FromTLS != client.TLS{}:
			return nil, fmt.Errorf("--from %s: with TLS files the URL must begin with rediss://", a.addr)
		}
		a.password = cmp.Or(s.FromPassword, a.password)
		from.List = append(from.List, a.feedServer())
	}
	return from, nil
}
