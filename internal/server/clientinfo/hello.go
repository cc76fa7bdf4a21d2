package clientinfo

import (
	"github.com/kevydb/kevy/internal/base/ascii"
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

// ParseHello reads HELLO [version [AUTH user password] [SETNAME name] [KEEPALIVE]]. It only parses,
// so that an error in a later option leaves the connection as it was. The result aliases args.
func ParseHello(args [][]byte) (h Hello, bad string) {
	// Options are allowed only after a version. Clients fall back to RESP2 on the code NOPROTO.
	if len(args) >= 2 {
		n, ok := command.ParseInt(args[1])
		if !ok {
			return h, "ERR Protocol version is not an integer or out of range"
		}
		if n < 2 || n > 3 {
			return h, "NOPROTO unsupported protocol version"
		}
		h.Proto = int(n)
	}

	for i := 2; i < len(args); i++ {
		more := len(args) - 1 - i
		switch {
		case ascii.EqualFold(args[i], "auth") && more >= 2:
			h.Auth, h.User, h.Password = true, args[i+1], args[i+2]
			i += 2
		case ascii.EqualFold(args[i], "setname") && more >= 1:
			if !ValidAttr(args[i+1]) {
				return h, MsgBadName
			}
			h.Named, h.Name = true, args[i+1]
			i++
		case ascii.EqualFold(args[i], "keepalive"):
			h.KeepAlive = true
		default:
			return h, "ERR Syntax error in HELLO option '" + string(args[i]) + "'"
		}
	}
	return h, ""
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
