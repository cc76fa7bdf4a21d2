//lint:file-ignore ST1005 errors are worded as Redis words them

package acl

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/base/words"
)

// Declaration is a user as an ACL file or the configuration declares it.
type Declaration struct {
	Where string   // such as "users.acl:3", for messages
	Words []string // the name, then the rules; a password may contain spaces
}

// DeclarationErrors has an error for each wrong declaration. Each begins as in Redis, and names the
// place and the word. None shows a password.
type DeclarationErrors []string

func (f DeclarationErrors) Error() string { return strings.Join(f, ". ") }

// readFile splits the text of an ACL file into declarations.
func readFile(path, text string) (declared []Declaration, faults DeclarationErrors) {
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		return nil, DeclarationErrors{path + ":1: the file is in UTF-16: save it as UTF-8"}
	}
	for i, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
		where := fmt.Sprintf("%s:%d", path, i+1)
		line = strings.Trim(line, " \t\r")
		list := splitLine(line)
		switch {
		case strings.Contains(line, "\r"): // a comment would hide all lines after it
			faults = append(faults, where+": a line ends with CR alone: save the file with LF or CRLF line ends")
		case line == "" || line[0] == '#':
		case strings.Contains(strings.Join(list[:min(len(list), 2)], ""), "\t"):
			faults = append(faults, where+": "+noTabs)
		case words.Invisible(list[0]) != "":
			faults = append(faults, where+": "+words.Invisible(list[0]))
		case !ascii.EqualFold(list[0], "user") || len(list) < 2:
			faults = append(faults, where+" should start with user keyword followed by the username")
		default:
			declared = append(declared, Declaration{where, list[1:]})
		}
	}
	return declared, faults
}

// noTabs explains a tab. As in Redis, a tab can be part of a password, so it separates no words.
const noTabs = "separate the words with spaces, not with tabs"

// splitLine splits a line of an ACL file at spaces.
func splitLine(line string) []string {
	list := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' })

	// A user's name may be empty. ACL SAVE then writes nothing between two spaces.
	if strings.HasPrefix(line, "user  on ") || strings.HasPrefix(line, "user  off ") {
		list = slices.Insert(list, 1, "")
	}
	return list
}

// build makes the declared users. allChannels is the setting acl-pubsub-default.
func build(declared []Declaration, allChannels bool) (users map[string]*User, faults DeclarationErrors) {
	users = make(map[string]*User)
	for _, d := range declared {
		if err := d.addTo(users, allChannels); err != nil {
			faults = append(faults, d.Where+": "+err.Error())
		}
	}
	return users, faults
}

// addTo adds the declared user to users.
func (d Declaration) addTo(users map[string]*User, allChannels bool) error {
	if len(d.Words) == 0 {
		return errors.New("the user has no name")
	}
	name, rules := d.Words[0], d.Words[1:]
	switch {
	case hasSpaces(name):
		return errors.New("username contains invalid characters: spaces and null characters are not allowed")
	case users[name] != nil:
		line := d.Where[strings.LastIndexByte(d.Where, ':')+1:]
		if strings.Trim(line, "0123456789") == "" {
			return fmt.Errorf("Duplicate user '%s' found on line %s", name, line)
		}
		return fmt.Errorf("Duplicate user '%s' found", name)
	}

	u, err := newUser(name, allChannels).with(rules, allChannels)
	if wrong, ok := errors.AsType[*ruleError](err); ok {
		return errors.New(wrong.inDeclaration(rules[wrong.at]))
	}
	users[name] = u
	return err
}

// showable matches the words that a message may repeat: rules about commands and databases. Any
// other wrong word may be a password that lacks its >, or the rest of a password with a space.
var showable = regexp.MustCompile(`^([+-]@?([a-z._|-]+|[A-Z._|-]+)|(?i:resetdbs|db=[\d,]*))$`)

// inDeclaration describes the error for a file or a log. word is the wrong word.
func (e *ruleError) inDeclaration(word string) string {
	cause, hint := e.cause.Error(), ""
	rule := strings.TrimSuffix(strings.TrimPrefix(word, "("), ")")
	switch {
	case errors.Is(e.cause, errUnmatched):
	case showable.MatchString(rule):
		cause = fmt.Sprintf("Error in applying operation '%s': %s", rule, cause)
	case errors.Is(e.cause, errHash) && len(word) < 32 && word[0] == '#':
		cause = "a comment needs a line of its own"
		hint = "; if this word is meant as a password: " + e.cause.Error()
	case strings.Contains(word, "\t"):
		hint = "; " + noTabs
	case words.Invisible(word) != "":
		hint = "; " + words.Invisible(word)
	case strings.ContainsAny(word[:1], `"'`):
		hint = "; an ACL file has no quotes: give a password with spaces as #SHA256"
	case errors.Is(e.cause, errSyntax) && !strings.ContainsAny(word[:1], "(~%&+"):
		hint = "; a password needs a > before it"
	}
	return fmt.Sprintf("%s (word %d after the user name%s)", cause, e.at+1, hint)
}
