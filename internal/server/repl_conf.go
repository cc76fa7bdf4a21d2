package server

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/replica"
)

// announcements has what a replica may say about itself. Each function notes a value, or returns
// the error for it.
var announcements = map[string]func(r *redisReplica, value []byte) (bad string){
	"capa":            (*redisReplica).can,
	"ip-address":      (*redisReplica).setHost,
	"listening-port":  (*redisReplica).setPort,
	"rdb-filter-only": (*redisReplica).filter,
	"rdb-only":        (*redisReplica).setCopyOnly,
	"version":         (*redisReplica).setVersion,
}

// replconfCommand is REPLCONF [name value]... The pairs before a mistake stay in effect.
func replconfCommand(s *session, args [][]byte) {
	pairs := args[1:]
	if len(pairs)%2 != 0 {
		s.w.Error(msgSyntax)
		return
	}
	r := &s.redisReplica
	for ; len(pairs) > 0; pairs = pairs[2:] {
		note := announcements[ascii.Lower(pairs[0])]
		if note == nil {
			break
		}
		if bad := note(r, pairs[1]); bad != "" {
			s.w.Error(bad)
			return
		}
	}

	// An acknowledgement gets no reply, which would land in the stream of changes. What follows it
	// is not needed, such as FACK in "ACK 17 FACK 0".
	switch {
	case len(pairs) == 0:
		s.w.OK()
	case isName(pairs[0], "ack"):
		if offset, ok := command.ParseInt(pairs[1]); ok && r.stream != nil {
			r.stream.Ack(offset)
		}
	case !isName(pairs[0], "getack"):
		s.w.Error("ERR Unrecognized REPLCONF option: " + string(pairs[0]))
	}
}

func (r *redisReplica) setHost(host []byte) (bad string) {
	if bad = badAnnounced(string(host)); bad == "" {
		r.host = string(host)
	}
	return bad
}

// setPort takes any integer, because the port is only shown.
func (r *redisReplica) setPort(port []byte) (bad string) {
	if _, ok := command.ParseInt(port); !ok {
		return msgNotInteger
	}
	r.port = string(port)
	return ""
}

func (r *redisReplica) setCopyOnly(flag []byte) (bad string) {
	n, ok := command.ParseInt(flag)
	switch {
	case !ok:
		return msgNotInteger
	case n != 0 && n != 1:
		return command.MsgZeroOrOne
	}
	r.copyOnly = n == 1
	return ""
}

func (r *redisReplica) setVersion(version []byte) (bad string) {
	if !isVersion(string(version)) {
		return "ERR Unrecognized version format: " + string(version)
	}
	r.version = string(version)
	return ""
}

// can notes one thing that the replica says it can do.
func (r *redisReplica) can(capa []byte) (bad string) {
	r.eof = r.eof || isName(capa, "eof")
	r.psync2 = r.psync2 || isName(capa, "psync2")
	r.kevy.Add(string(capa))
	r.redis8 = r.redis8 || isName(capa, "rdb-channel-repl")
	return ""
}

// filter reads rdb-filter-only: the copy has only functions, or nothing at all.
func (r *redisReplica) filter(parts []byte) (bad string) {
	noFunctions := true
	for part := range strings.FieldsSeq(string(parts)) {
		if !ascii.EqualFold(part, "functions") {
			return "ERR Unsupported rdb-filter-only option: " + part
		}
		noFunctions = false
	}
	r.noKeys, r.noFunctions = true, noFunctions
	return ""
}

// isVersion reports whether text is a version as Valkey replicas announce it: three numbers.
func isVersion(text string) bool {
	parts := strings.Split(text, ".")
	for _, part := range parts {
		if _, err := strconv.ParseUint(part, 10, 8); err != nil {
			return false
		}
	}
	return len(parts) == 3
}

// maxHost is the greatest length of an address that a replica announces.
const maxHost = 255

// badAnnounced returns the error for an address that a replica announces, or "". INFO shows the
// address in a line of fields, so it must not break that line.
func badAnnounced(host string) string {
	switch {
	case len(host) > maxHost:
		return fmt.Sprintf("ERR REPLCONF ip-address provided by replica instance is too long: %d bytes", len(host))
	case strings.ContainsFunc(host, replica.NoAddress):
		return "ERR REPLCONF ip-address provided by replica instance is no address"
	}
	return ""
}
