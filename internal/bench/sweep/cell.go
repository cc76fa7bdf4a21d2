package sweep

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/bench"
)

// The sizes of a key: its elements, or the bytes of a string. In some groups they count keys.
const (
	small  = 10
	medium = 1000
	large  = 100_000
)

// group is data, and rows of commands for it. The package documentation has the syntax of rows.
type group struct {
	name  string
	sizes []int  // default: all three
	data  string // the row that makes the data
	count string // the command that returns the size; empty if the size may change
	rows  []string
	// huge says that the data takes long to make, and is made once. So no row may spoil it for the
	// rows that follow. The data includes the lists for long replies.
	huge bool

	// The rest is for whole loads.

	clients   int  // connections that send the row
	apart     bool // a client waits for each reply; else it sends the row at once
	dist      bench.Distribution
	consumers bench.Consumers
	tls       bool
	counter   string // a field of INFO that must not stay 0
}

// cell is one row at one size.
type cell struct {
	*group
	size int
	row  string
}

// String returns the name of the cell, such as "hash/1000 HGET key field:{i}".
func (c cell) String() string {
	return fmt.Sprintf("%s/%d %s", c.name, c.size, strings.NewReplacer(" -> 0", "", " -> any", "").Replace(c.row))
}

// choose returns the cells whose names match. Those with the same data follow one another.
func choose(match *regexp.Regexp) (cells []cell) {
	for _, g := range slices.Concat(commandGroups, hugeGroups, settingGroups, loadGroups) {
		sizes := g.sizes
		if sizes == nil {
			sizes = []int{small, medium, large}
		}
		for _, size := range sizes {
			for _, row := range g.rows {
				if c := (cell{g, size, row}); match.MatchString(c.String()) {
					cells = append(cells, c)
				}
			}
		}
	}
	return cells
}

// fillScript returns the script that replaces all keys of a server with the data of the cell.
func (c cell) fillScript() *bench.Script {
	var requests []bench.Request
	for _, command := range parseRow("FLUSHALL; " + c.data) {
		requests = append(requests, command.requests(c.size, fixedWords(command.text, c.size))...)
	}
	if c.huge {
		requests = append(requests, fillLongLists(c.size)...)
	}
	return bench.NewScript(requests)
}

// fixedWords returns the values of a row's placeholders that are the same for all servers.
func fixedWords(row string, size int) map[string]string {
	words := map[string]string{"{64B}": letters(64), "{512B}": letters(512), "{library}": library}
	if strings.Contains(row, "{text}") { // it may have megabytes
		words["{text}"] = letters(size)
	}
	return words
}
