package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"

	"github.com/kevydb/kevy/internal/client"
)

// shortServerFlags declares --addr together with -p and -a, for the tools that people type between
// calls of redis-cli.
func (t *tool) shortServerFlags(usage string) {
	t.shorthands = map[string]string{"password": "a"}
	t.flags.Uint16P("port", "p", 0, "the server's `port` on this machine, in place of --addr")
	t.serverFlag("addr", defaultServer, usage)
	t.flags.Lookup("password").Usage += ", or " + redisPasswordVariable
}

// shortEndpoint returns the server of a tool with shortServerFlags.
func (t *tool) shortEndpoint() (client.Endpoint, error) {
	if t.flags.Changed("port") {
		if t.flags.Changed("addr") {
			return client.Endpoint{}, errors.New("-p does not go with --addr: write --addr HOST:PORT")
		}
		if err := t.flags.Set("addr", "127.0.0.1:"+t.value("port")); err != nil {
			return client.Endpoint{}, err
		}
	}
	e, err := t.endpoint("addr")

	// The variable may be meant for a Redis. So kevy gets it only if it asks, and never with less
	// protection than the Redis of --write-to has.
	password := cmp.Or(os.Getenv(redisPasswordVariable), os.Getenv("VALKEYCLI_AUTH"))
	exposed := t.otherUsesTLS && e.Dial == nil && !isLocal(e.Addr)
	if err == nil && password != "" && e.Password == "" && !exposed && wantsPassword(e) {
		e.Password = password
	}
	return e, err
}

// wantsPassword reports whether a server refuses a login without a password.
func wantsPassword(server client.Endpoint) bool {
	c, err := server.Connect(context.Background())
	if err == nil {
		defer c.Close()
		_, err = c.Do(replyLimit, "PING")
	}
	refusal, _ := errors.AsType[client.Error](err)
	return strings.HasPrefix(string(refusal), "NOAUTH") || strings.HasPrefix(string(refusal), "WRONGPASS")
}
