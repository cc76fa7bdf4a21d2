package clientinfo

import (
	"github.com/kevydb/kevy/internal/base/option"
	"github.com/kevydb/kevy/internal/command"
)

// Error replies of AUTH, HELLO and CLIENT SETNAME. redis-py matches both sentences of MsgNoPass.
const (
	MsgWrongPass = "WRONGPASS invalid username-password pair or user is disabled."
	MsgNoPass    = "ERR AUTH <password> called without any password configured for the default user. " +
		"Are you sure your configuration is correct?"
	MsgBadName   = "ERR Client names cannot contain spaces, newlines or special characters."
	MsgHelloAuth = "NOAUTH HELLO must be called with the client already authenticated, otherwise the " +
		"HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the " +
		"RESP protocol version at the same time"
)

// Hello is a parsed HELLO.
type Hello struct {
	Proto          int // 0 keeps the current protocol
	User, Password []byte
	Auth, Named    bool
	Name           []byte
	KeepAlive      bool
}

var helloOptions = option.New("AUTH user password", "SETNAME name", "KEEPALIVE")

// ParseHello reads HELLO [version [AUTH user password] [SETNAME name] [KEEPALIVE]]. It only parses,
// so that an error in a later option leaves the connection as it was. The result aliases args.
func ParseHello(args [][]byte) (h Hello, bad string) {
	if len(args) < 2 {
		return Hello{}, ""
	}
	if h.Proto, bad = parseProtocol(args[1]); bad != "" {
		return Hello{}, bad
	}

	r := helloOptions.Read(args[2:])
	for r.Next() {
		switch r.Word {
		case "AUTH":
			h.User, h.Password = r.Values[0], r.Values[1]
		case "SETNAME":
			h.Name = r.Values[0]
			if !ValidAttr(h.Name) {
				return Hello{}, MsgBadName
			}
		}
	}
	if len(r.Rest) > 0 {
		return Hello{}, "ERR Syntax error in HELLO option '" + string(r.Rest[0]) + "'"
	}
	h.Auth, h.Named = r.Has("AUTH"), r.Has("SETNAME")
	h.KeepAlive = r.Has("KEEPALIVE")
	return h, ""
}

// parseProtocol reads a version of RESP.
func parseProtocol(arg []byte) (version int, bad string) {
	switch string(arg) {
	case "2":
		return 2, ""
	case "3":
		return 3, ""
	}
	if _, ok := command.ParseInt(arg); ok {
		return 0, "NOPROTO unsupported protocol version"
	}
	return 0, "ERR Protocol version is not an integer or out of range"
}

// ValidAttr reports whether b, a name or a library attribute, has only printable characters and no
// spaces.
func ValidAttr(b []byte) bool {
	for _, c := range b {
		if c < '!' || c > '~' {
			return false
		}
	}
	return true
}
