package log

import "unicode/utf8"

// A frame with the flag author has the names of its author in its trailer (trailer.go):
//
//	size
//	   u  name of the user; left out for the user "default"
//	   c  name of the client
//	   1  u, or 255 for the user "default"
//	   1  c
//
// Each frame has the names themselves, not a number that stands for them. So a frame can be read
// without any other: after retention, in a bucket of a sealed segment, and on a replica whose log
// begins elsewhere. Sealing compresses the repeated names.
const (
	authorLengths = 2
	defaultUser   = "default"
	defaultMark   = 255
)

// MaxName is the most bytes that a frame keeps of the name of a user or a client.
const MaxName = 128

// Author says who has made a change. The zero value names nobody, and takes no room in a frame.
type Author struct{ encoded, address string }

// NewAuthor returns the author with the given names. Names longer than MaxName are shortened. For
// the user "default" without a client name it returns the zero value.
func NewAuthor(user, client string) Author {
	user, client = shortName(user), shortName(client)
	switch {
	case user != defaultUser:
		return Author{encoded: user + client + string([]byte{byte(len(user)), byte(len(client))})}
	case client != "":
		return Author{encoded: client + string([]byte{defaultMark, byte(len(client))})}
	}
	return Author{}
}

// shortName returns at most MaxName bytes of a name. It divides no UTF-8 character.
func shortName(name string) string {
	if len(name) <= MaxName {
		return name
	}
	n := MaxName
	for n > MaxName-utf8.UTFMax+1 && !utf8.RuneStart(name[n]) {
		n--
	}
	return name[:n]
}

// Size returns how many bytes the author adds to a frame.
func (a Author) Size() int { return len(a.encoded) + len(a.address) }

// HasAuthor reports whether the frame names its author. An address alone is no name.
func (f *Frame) HasAuthor() bool { return len(f.author) > 0 }

// Author returns the names of the user and the client that made the change. Both are empty if the
// frame names nobody. They stay valid after the reader's next call.
func (f *Frame) Author() (user, client string) {
	if !f.HasAuthor() {
		return "", ""
	}
	end := len(f.author) - authorLengths
	names, n := string(f.author[:end]), f.author[end]
	if n == defaultMark {
		return defaultUser, names
	}
	return names[:n], names[n:]
}

// authorSize returns how many bytes the author has with which b ends.
//
// REQUIRES: len(b) >= authorLengths.
func authorSize(b []byte) uint64 {
	user, client := b[len(b)-authorLengths], b[len(b)-1]
	if user == defaultMark {
		user = 0
	}
	return uint64(user) + uint64(client) + authorLengths
}
