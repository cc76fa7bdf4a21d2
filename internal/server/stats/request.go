package stats

import (
	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
)

// secretSettings are the settings whose values are never shown.
var secretSettings = map[string]bool{
	"requirepass": true, "masterauth": true, "masteruser": true, "tls-key-file-pass": true,
	"tls-client-key-file-pass": true,
}

// redacted returns a request without its passwords, for the command logs and MONITOR. It does not
// change args.
func redacted(cmd *command.Command, args [][]byte) [][]byte {
	is := func(i int, word string) bool { return ascii.EqualFold(args[i], word) }

	// The request may be malformed, so hide goes by the words before an argument, and needs no parse.
	var hide func(i int) bool
	switch cmd.Name {
	case "auth":
		hide = func(i int) bool { return i > 0 }
	case "acl|setuser", "acl|deluser", "acl|getuser":
		hide = func(i int) bool { return i > 1 }
	case "config|set": // CONFIG SET name value [name value ...]
		hide = func(i int) bool { return i > 2 && i%2 == 1 && secretSettings[ascii.Lower(args[i-1])] }
	case "hello": // HELLO version AUTH user password
		hide = func(i int) bool { return i > 2 && is(i-1, "auth") || i > 3 && is(i-2, "auth") }
	case "migrate": // MIGRATE host port key db timeout, then AUTH password or AUTH2 user password
		hide = func(i int) bool { return i > 5 && (is(i-1, "auth") || is(i-1, "auth2") || is(i-2, "auth2")) }
	case "past.undo":
		hide = func(i int) bool { return i > 1 && is(i-1, "writepassword") }
	default:
		return args
	}

	out := make([][]byte, len(args))
	for i := range args {
		out[i] = args[i]
		if hide(i) {
			out[i] = []byte("(redacted)")
		}
	}
	return out
}

// RequestBytes returns the size of a request in RESP.
func RequestBytes(args [][]byte) (n int64) {
	n = headerSize(len(args))
	for _, a := range args {
		n += headerSize(len(a)) + int64(len(a)) + 2
	}
	return n
}

// headerSize returns the size of a RESP header with the length n, such as "$12\r\n".
func headerSize(n int) int64 {
	size := int64(4)
	for ; n >= 10; n /= 10 {
		size++
	}
	return size
}

// maxRequestBytes returns an upper bound for RequestBytes. It is quick enough for every command.
func maxRequestBytes(args [][]byte) int64 {
	const header = 24 // of a length of 20 digits
	n := header * (len(args) + 1)
	for _, a := range args {
		n += len(a) + 2
	}
	return int64(n)
}
