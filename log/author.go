package log

import "unicode/utf8"

// A frame with the flag author ends with the names of its author, after the payload:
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
type Author struct{ encoded string }

// NewAuthor returns the author with the given names. Names longer than MaxName are shortened. For
// the user "default" without a client name it returns the zero value.
func NewAuthor(user, client string) Author {
	user, client = shortName(user), shortName(client)
	switch {
	case user != defaultUser:
		return Author{user + client + string([]byte{byte(len(user)), byte(len(client))})}
	case client != "":
		return Author{client + string([]byte{defaultMark, byte(len(client))})}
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
func (a Author) Size() int { return len(a.encoded) }

// HasAuthor reports whether the frame names its author.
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

// frameBody returns the payload and the author of a whole frame. ok is false if the names leave no
// room for a payload, which is damage.
func frameBody(b []byte) (payload, author []byte, ok bool) {
	flags, body := b[posFlags], b[frameHeader:]
	if flags&flagTxn != 0 {
		body = body[txnExtension:]
	}
	if flags&flagAuthor == 0 {
		return body, nil, true
	}

	end := len(body) - authorLengths
	at := end - int(body[end+1])
	if n := body[end]; n != defaultMark {
		at -= int(n)
	}
	if at < minPayload {
		return nil, nil, false
	}
	return body[:at:at], body[at:], true
}

// HasAuthors reports whether the directory may have frames that name their author.
func (d *Dir) HasAuthors() bool { return d.version.Load() >= authorsVersion }

// AllowAuthors lets the directory have frames that name their author. It changes the manifest
// durably the first time, and then does nothing. Call it before the first such frame is appended.
func (d *Dir) AllowAuthors() error { return d.raiseVersion(authorsVersion) }
