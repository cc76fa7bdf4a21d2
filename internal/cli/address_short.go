package cli

import (
	"errors"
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
