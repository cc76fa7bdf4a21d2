package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"

	"github.com/kevydb/kevy/internal/client"
)

// addrFlags declares --addr together with redis-cli's -p and -a, for the tools that ask the local
// server by default.
func (t *tool) addrFlags(usage string) {
	t.shorthands = map[string]string{"password": "a"}
	t.flags.Uint16P("port", "p", 0, "the server's `port` on this machine, in place of --addr")
	t.serverFlag("addr", defaultServer, usage)
}

// portToAddr turns -p into --addr, so that a tool reads only the latter.
func (t *tool) portToAddr() error {
	if !t.flags.Changed("port") {
		return nil
	}
	if t.flags.Changed("addr") {
		return errors.New("-p does not go with --addr: write --addr HOST:PORT")
	}
	return t.flags.Set("addr", "127.0.0.1:"+t.value("port"))
}

// shortServerFlags is addrFlags for the tools that people type between calls of redis-cli. These
// also read its variable for the password.
func (t *tool) shortServerFlags(usage string) {
	t.addrFlags(usage)
	t.flags.Lookup("password").Usage += ", or " + redisPasswordVariable
}

// shortEndpoint returns the server of a tool with shortServerFlags.
func (t *tool) shortEndpoint() (client.Endpoint, error) {
	e, err := t.endpoint("addr")
	if err != nil {
		return e, err
	}
	return t.withRedisPassword(e), nil
}

// withRedisPassword adds the password in redis-cli's variable. That may be meant for a Redis. So
// kevy gets it only if it asks, and never with less protection than the Redis of --write-to has.
func (t *tool) withRedisPassword(e client.Endpoint) client.Endpoint {
	password := cmp.Or(os.Getenv(redisPasswordVariable), os.Getenv("VALKEYCLI_AUTH"))
	exposed := t.otherUsesTLS && e.Dial == nil && !isLocal(e.Addr)
	if password != "" && e.Password == "" && !exposed && wantsPassword(e) {
		e.Password = password
	}
	return e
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
