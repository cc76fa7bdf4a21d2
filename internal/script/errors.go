package script

import (
	"errors"
	"strconv"
	"strings"

	"github.com/kevydb/kevy/internal/script/lua"
)

// errorTable makes what redis.call raises for text, in one of two forms: "-CODE message" or a
// message of code ERR.
func (ip *interp) errorTable(text string) *lua.Table {
	code, msg := "ERR", text
	if rest, ok := strings.CutPrefix(text, "-"); ok {
		msg = rest
		if head, tail, ok := strings.Cut(rest, " "); ok {
			code, msg = head, tail
		}
	}
	t := ip.st.NewTable(0, 0)
	t.SetString("err", lua.String(code+" "+strings.Trim(msg, "\r\n")))
	return t
}

// countedError makes the error of a command that is in the statistics already.
func (ip *interp) countedError(text string) *lua.Table {
	t := ip.errorTable(text)
	t.SetString("ignore_error_stats_update", lua.True)
	return t
}

// raise raises an error as redis.call does.
func (ip *interp) raise(c *lua.Call, text string) int {
	c.Raise(ip.errorTable(text).Value())
	return 0
}

// failure is what an error of a script says to its client; name is that of the script. counted says
// that the command that failed has been counted as failed already.
func (ip *interp) failure(name string, err error) (text string, counted bool) {
	var e *lua.Error
	if !errors.As(err, &e) {
		return "ERR " + err.Error(), false
	}
	if t := e.Value.AsTable(); t != nil && e.Cause == nil {
		text, counted = errorOf(t)
	} else {
		text = "ERR " + cString(ip.textOf(e.Value))
	}
	source, line := e.Source, e.Line
	if source == "" {
		source, line = "=[C]", -1 // one Go function had called another
	}
	return text + " script: " + name + ", on " + source + ":" + strconv.Itoa(line) + ".", counted
}

// textOf is tostring for the program.
func (ip *interp) textOf(v lua.Value) string {
	if s, ok := v.ToString(); ok {
		return s
	}
	results, err := ip.st.Call(ip.tostring, v)
	if err != nil || len(results) == 0 {
		return v.Kind().String()
	}
	s, _ := results[0].ToString()
	return s
}

// errorOf reads an error's table.
func errorOf(t *lua.Table) (text string, counted bool) {
	text, ok := t.GetString("err").ToString()
	if !ok {
		text = "ERR unknown error"
	}
	return cString(text), t.GetString("ignore_error_stats_update") == lua.True
}

// cString returns s up to its first NUL, where error texts end.
func cString(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}
