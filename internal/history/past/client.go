package past

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// Client is the sender of PAST commands. Its methods read the arguments of a command, which begin
// with the command's name. They do not read the log, so they can run on an event loop. What they
// return keeps no part of the arguments, unless the method says so.
type Client struct {
	Past *Past
	DB   int // the selected database
	// Viewer returns what the client may find with a point in a database, or history.AllDatabases.
	Viewer func(db int) history.Viewer
	// MayUseDB reports whether the client may use a database. nil allows all.
	MayUseDB func(db int) bool
}

// Question is a PAST command whose arguments have been read. It reads the log, which can take long,
// and appends the reply to w. After an error the caller drops what was appended.
type Question func(ctx context.Context, w *resp.Writer) error

// mostWordBytes is the limit for a pattern, a name or a prefix. A question compares such a
// word with each frame.
const mostWordBytes = 64 << 10

// CheckSizes refuses a request with a word above the limit. A key after KEY may have any size.
func CheckSizes(args [][]byte) error {
	for i, word := range args {
		if len(word) > mostWordBytes && (i == 0 || !IsWord(args[i-1], "key")) {
			return fmt.Errorf("the word %.32q... has %d bytes, and the limit is %d", word, len(word), mostWordBytes)
		}
	}
	return nil
}

// ParsePoint reads a point that concerns a database, or history.AllDatabases.
func (c *Client) ParsePoint(text []byte, db int) (history.Point, error) {
	p, err := c.Past.Point(string(text))
	if err != nil {
		return p, err
	}
	viewer := c.Viewer(db)
	viewer.MayUseDB = c.MayUseDB
	return p.SeenBy(viewer), nil
}

// UnquotedPoint returns an error if the words from args[at] on are one point that lacks its quotes.
// That mistake explains many syntax errors better than the word at which they are noticed.
func (c *Client) UnquotedPoint(args [][]byte, at int) error {
	const mostWords, mostBytes = 7, 200
	for end := at + 2; end <= min(len(args), at+mostWords) && len(args[end-1]) < mostBytes; end++ {
		text := string(bytes.Join(args[at:end], []byte(" ")))
		if _, err := c.Past.Point(text); err == nil && len(text) < mostBytes {
			return fmt.Errorf("syntax error at %.64q: put a point with spaces in quotes, as in %q", args[at+1], text)
		}
	}
	return nil
}

// SyntaxAt returns the error for a word that is not what the command wants there.
func SyntaxAt(word []byte, want string) error {
	return fmt.Errorf("syntax error at %.64q: want %s", word, want)
}

// IsWord reports whether an argument is a keyword, in any case.
func IsWord(arg []byte, word string) bool { return ascii.EqualFold(arg, word) }

// options are the options of the PAST commands that only read.
type options struct {
	prefix []byte
	count  int        // 0: not given
	parts  int        // 0: not given
	before log.Cursor // zero: not given

	text, writers, exact bool
}

// parseOptions reads options. Several commands share them, and each names those that it knows. It
// goes on after an error, so that a typo before PREFIX does not look like a missing permission.
func parseOptions(args [][]byte, known ...string) (o options, first error) {
	flags := map[string]*bool{"TEXT": &o.text, "WRITERS": &o.writers, "EXACT": &o.exact}
	for ; len(args) > 0; args = args[1:] {
		switch name := ascii.Upper(args[0]); {
		case !slices.Contains(known, name):
			if first == nil {
				first = SyntaxAt(args[0], strings.Join(known, " or "))
			}
		case flags[name] != nil:
			*flags[name] = true
		case len(args) == 1:
			first = cmp.Or(first, SyntaxAt(args[0], "a value after it"))
		default:
			first, args = cmp.Or(first, o.set(name, args[1])), args[1:]
		}
	}
	return o, first
}

// set reads the value of an option.
func (o *options) set(name string, value []byte) (err error) {
	switch name {
	case "COUNT":
		if o.count, err = strconv.Atoi(string(value)); err != nil || o.count < 1 {
			return errors.New("invalid COUNT")
		}
	case "PARTS":
		if o.parts, err = strconv.Atoi(string(value)); err != nil || o.parts < 1 || o.parts > history.MaxParts {
			return fmt.Errorf("invalid PARTS: want 1 to %d", history.MaxParts)
		}
	case "PREFIX":
		o.prefix = bytes.Clone(value) // the search outlives the request's buffer
	case "BEFORE":
		if o.before, err = log.ParseCursor(string(value)); err != nil {
			return errors.New("invalid cursor: want generation:offset, as PAST.LOG shows them")
		}
	}
	return nil
}
