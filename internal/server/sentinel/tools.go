package sentinel

import (
	"log/slog"
	"net"
	"slices"
	"strconv"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/resp"
)

// The subcommands of SENTINEL that operators and exporters send.

// flushConfig is SENTINEL FLUSHCONFIG. All that it would save is in etcd already.
func (s *session) flushConfig([][]byte) { s.w.OK() }

// reset is SENTINEL RESET pattern. A real Sentinel then learns the replicas anew. The port has
// nothing to forget, because each answer is made from the group's record.
func (s *session) reset(args [][]byte) {
	if command.Match(args[2], []byte(s.look().Name)) {
		s.w.Int(1)
	} else {
		s.w.Int(0)
	}
}

// config is SENTINEL CONFIG GET pattern... and SENTINEL CONFIG SET.
func (s *session) config(args [][]byte) {
	switch {
	case is(args[2], "set"):
		s.w.Error("ERR SENTINEL CONFIG SET is not supported on the Sentinel port: " + ofGroup)
		return
	case !is(args[2], "get"):
		s.w.Error("ERR Only SENTINEL CONFIG GET <param> [<param> <param> ...] / " +
			"SET <param> <value> [<param> <value> ...] are supported.")
		return
	}

	var found []string
	for setting := range slices.Chunk(s.settings(), 2) {
		if slices.ContainsFunc(args[3:], func(p []byte) bool { return command.MatchFold(p, []byte(setting[0])) }) {
			found = append(found, setting...)
		}
	}
	writeMap(s.w, found)
}

// settings returns the names of Sentinel's settings, each with the value by which a real Sentinel
// would act as this node does.
func (s *Sentinel) settings() []string {
	v := s.look()
	host, port, byName := "", 0, "no"
	for _, n := range v.Nodes {
		if n.ID == v.Self.ID {
			host, port = n.Host, n.SentinelPort
		}
	}
	if host != "" && net.ParseIP(host) == nil {
		byName = "yes"
	}

	level := "warning"
	switch log := s.opts.Logger; {
	case log.Enabled(s.ctx, slog.LevelDebug):
		level = "debug"
	case log.Enabled(s.ctx, slog.LevelInfo):
		level = "notice"
	}
	return []string{
		"resolve-hostnames", "yes", "announce-hostnames", byName, "announce-ip", host, "announce-port", strconv.Itoa(port),
		"sentinel-user", "", "sentinel-pass", "", "loglevel", level,
	}
}

// infoCache is SENTINEL INFO-CACHE name... The port keeps no INFO of the nodes, so each has the
// entry of a server that a real Sentinel has yet to ask.
func (s *session) infoCache(args [][]byte) {
	v := s.look()
	if !slices.ContainsFunc(args[2:], func(name []byte) bool { return string(name) == v.Name }) {
		s.w.Array(0)
		return
	}
	s.w.Array(2)
	s.w.BulkString(v.Name)
	s.w.Array(len(v.Nodes))
	for range v.Nodes {
		s.w.Array(2)
		s.w.Int(0)
		s.w.Null()
	}
}

// isMasterDown is SENTINEL IS-MASTER-DOWN-BY-ADDR host port epoch id. The node votes for nobody.
func (s *session) isMasterDown(args [][]byte) {
	port, portOK := command.ParseInt(args[3])
	if _, epochOK := command.ParseInt(args[4]); !portOK || !epochOK {
		s.w.Error("ERR value is not an integer or out of range")
		return
	}
	s.answer(s.w, s.look(), func(v *view, w *resp.Writer) {
		w.Array(3)
		if p := v.primary; p.Host == string(args[2]) && int64(p.Port) == port && !p.Reachable {
			w.Int(1)
		} else {
			w.Int(0)
		}
		w.BulkString("*")
		w.Int(0)
	})
}
