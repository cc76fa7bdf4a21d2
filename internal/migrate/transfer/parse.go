package transfer

import (
	"net"
	"time"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
)

const (
	msgKeys       = "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string"
	msgSyntax     = "ERR syntax error"
	msgNotInteger = "ERR value is not an integer or out of range"
)

// Parse reads MIGRATE host port key|"" db timeout [COPY] [REPLACE] [AUTH password | AUTH2 user
// password] [KEYS key ...]. The keys alias args. bad is the error reply for a wrong request.
func Parse(args [][]byte) (m Request, bad string) {
	m.Addr = net.JoinHostPort(string(args[1]), string(args[2]))
	m.Keys = args[3:4]
options:
	for i := 6; i < len(args); i++ {
		switch more := len(args) - 1 - i; {
		case isWord(args[i], "copy"):
			m.Copy = true
		case isWord(args[i], "replace"):
			m.Replace = true
		case isWord(args[i], "auth") && more >= 1:
			m.User, m.Password = "", string(args[i+1])
			i++
		case isWord(args[i], "auth2") && more >= 2:
			m.User, m.Password = string(args[i+1]), string(args[i+2])
			i += 2
		case isWord(args[i], "keys"): // all that follows is a key, even a word such as COPY
			if len(args[3]) > 0 {
				return m, msgKeys
			}
			m.Keys = args[i+1:]
			break options
		default:
			return m, msgSyntax
		}
	}

	// As in Redis, the numbers are checked after the options, and no timeout means one second.
	ms, ok1 := command.ParseInt(args[5])
	db, ok2 := command.ParseInt(args[4])
	if !ok1 || !ok2 {
		return m, msgNotInteger
	}
	if ms <= 0 {
		ms = 1000
	}
	m.Timeout, m.ToDB = time.Duration(min(ms, 1<<31))*time.Millisecond, db
	return m, ""
}

// isWord compares an argument with an ASCII word, in any case. Equal lengths keep out the Unicode
// letters that fold to ASCII.
func isWord(arg []byte, word string) bool {
	return len(arg) == len(word) && ascii.EqualFold(arg, []byte(word))
}
