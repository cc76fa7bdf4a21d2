package server

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
)

// points reads points that concern a database, or history.AllDatabases. If one is wrong, it replies
// the error.
func (s *session) points(db int, texts ...[]byte) (list []history.Point, ok bool) {
	for _, text := range texts {
		p, err := s.srv.past().Point(string(text))
		if err != nil {
			s.w.Error(errorReply(err))
			return nil, false
		}
		list = append(list, p.SeenBy(s.viewer(db)))
	}
	return list, true
}

// viewer returns what the session's user may find with a point. The user may read a value if the
// command that reads its type, or PAST.LOG, is allowed for the key.
func (s *session) viewer(db int) history.Viewer {
	u := s.account.Load().User()
	if u.Unrestricted {
		return history.Viewer{DB: db}
	}
	allowed := func(cmd *command.Command, key []byte) bool {
		why, _ := u.Check(cmd, [][]byte{[]byte(cmd.Name), key})
		return why == acl.Granted
	}
	pastLog := command.Lookup([]byte("past.log"))
	return history.Viewer{DB: db, MayUse: u.MayRead, MayRead: func(op effect.Op, key []byte) bool {
		return op != effect.Function && allowed(pastLog, key) || allowed(past.ReaderOf(op), key)
	}}
}

// mayUseDB reports whether the session may use a database, or history.AllDatabases. If not, it
// replies the error, with advice for a user who may use only some databases.
func (s *session) mayUseDB(db int, advice string) bool {
	usable := s.usableDBs()
	for n := 0; usable != nil && n < s.srv.eng.Databases(); n++ {
		if (n == db || db == history.AllDatabases) && !usable(n) {
			text := fmt.Sprintf("NOPERM User %s has no permissions to access database %d", s.user, n)
			if n != db {
				text += ": " + advice
			}
			s.refuse(s.cmd, text)
			return false
		}
	}
	return true
}

// unquotedPoint returns an error reply if the words from args[at] on are one point that lacks its
// quotes. Otherwise it returns "".
func (s *session) unquotedPoint(args [][]byte, at int) string {
	const mostWords, mostBytes = 7, 200
	for end := at + 2; end <= min(len(args), at+mostWords) && len(args[end-1]) < mostBytes; end++ {
		text := string(bytes.Join(args[at:end], []byte(" ")))
		if _, err := s.srv.past().Point(text); err == nil && len(text) < mostBytes {
			return fmt.Sprintf("ERR syntax error at %.64q: put a point with spaces in quotes, as in %q", args[at+1], text)
		}
	}
	return ""
}

// syntaxAt returns the error reply for a word that is not what the command wants there.
func syntaxAt(word []byte, want string) string {
	return fmt.Sprintf("ERR syntax error at %.64q: want %s", word, want)
}

// pastOptions are the options of the PAST commands that only read.
type pastOptions struct {
	prefix []byte
	count  int        // 0: not given
	parts  int        // 0: not given
	before log.Cursor // zero: not given

	text, writers, exact bool
}

// parsePast reads options, of which only the known ones are accepted. bad is an error reply, or "".
func parsePast(args [][]byte, known ...string) (o pastOptions, bad string) {
	flags := map[string]*bool{"TEXT": &o.text, "WRITERS": &o.writers, "EXACT": &o.exact}
	// Several PAST commands share these options, and each names the ones that it takes. The values
	// are copied, because the search outlives the request's buffer.
	for len(args) > 0 {
		name := strings.ToUpper(string(args[0]))
		switch {
		case !slices.Contains(known, name):
			return o, syntaxAt(args[0], strings.Join(known, " or "))
		case flags[name] != nil:
			*flags[name], args = true, args[1:]
			continue
		case len(args) == 1:
			return o, syntaxAt(args[0], "a value after it")
		}

		var err error
		switch value := args[1]; name {
		case "COUNT":
			if o.count, err = strconv.Atoi(string(value)); err != nil || o.count < 1 {
				return o, "ERR invalid COUNT"
			}
		case "PARTS":
			if o.parts, err = strconv.Atoi(string(value)); err != nil || o.parts < 1 || o.parts > history.MaxParts {
				return o, fmt.Sprintf("ERR invalid PARTS: want 1 to %d", history.MaxParts)
			}
		case "PREFIX":
			o.prefix = bytes.Clone(value)
		case "BEFORE":
			if o.before, err = log.ParseCursor(string(value)); err != nil {
				return o, "ERR invalid cursor: want generation:offset, as PAST.LOG shows them"
			}
		}
		args = args[2:]
	}
	return o, ""
}
