package source

import (
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
)

// DescribeHistories returns a table with a line for each history of an archive.
func DescribeHistories(c *archive.Catalog) string {
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "HISTORY\tROLE\tFROM\tUNTIL\tLAST WRITE\tKEYS\tSERVER")
	for _, h := range c.Histories {
		about := ""
		if h.Estimated {
			about = "about "
		}
		server := strings.Trim(strconv.Quote(h.Writer), `"`) // a path may have a tab or a line break
		if h.Stopped {
			server += " (stopped)"
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s%s\t%s%d\t%s\n", h.ID, h.Role, history.FormatMS(h.FromMS),
			history.FormatMS(h.UntilMS), about, history.FormatMS(h.WriteMS), about, h.Keys, server)
	}
	_ = w.Flush() // a buffer takes everything
	return table.String()
}

// HowToChoose says how to choose a history of the archive at a URL.
func HowToChoose(url string) string {
	return fmt.Sprintf("To read history N once, use %s\nTo make it the current one: kevy archive use %s N",
		words.ForShell(withHistory(url, "N")), words.ForShell(url))
}

func withHistory(url, id string) string {
	if strings.Contains(url, "?") {
		return url + "&history=" + id
	}
	return url + "?history=" + id
}
