package cli

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"strconv"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log/effect"
)

// recordFunc takes a piece of the output of kevy diff: a line, an element of the JSON list or a
// command. order is 1 for a library and else 0, then two bytes for the database, and then the key.
// So it sorts as history.Diff does.
type recordFunc = func(order, text []byte) error

// changePrinter turns changes into records, and prints these.
type changePrinter struct {
	format  string         // text, json or resp
	counts  map[string]int // of the rendered changes, by their kind
	printed bool
}

// newChangePrinter returns the printer for the flags --format and --json.
func newChangePrinter(format string, asJSON bool) changePrinter {
	if asJSON && format == "text" {
		format = "json"
	}
	return changePrinter{format: format, counts: map[string]int{}}
}

// render emits the records of some changes. b is the second point.
func (p *changePrinter) render(b *history.Built, changes []history.Change, emit recordFunc) (err error) {
	var order, text []byte
	var element bytes.Buffer
	enc := json.NewEncoder(&element)
	enc.SetEscapeHTML(false)

	for i := 0; i < len(changes) && err == nil; i++ {
		c := &changes[i]
		p.counts[c.Kind()]++
		order = append(binary.BigEndian.AppendUint16(append(order[:0], 0), uint16(c.DB)), c.Key...)
		if c.Library() {
			order[0] = 1
		}

		switch p.format {
		case "resp":
			err = history.Patch(b, changes[i:i+1], func(e *effect.Effect) error {
				text, _ = effect.AppendPayload(text[:0], e)
				return emit(order, text)
			})
		case "json":
			element.Reset()
			if err = enc.Encode(jsonChange(c)); err == nil {
				err = emit(order, bytes.TrimSpace(element.Bytes()))
			}
		default:
			text = appendChange(text[:0], c)
			err = emit(order, text)
		}
	}
	return err
}

// print writes the records, with what precedes, separates and follows them.
func (p *changePrinter) print(w io.Writer, records func(recordFunc) error) error {
	p.printed = true
	out := bufio.NewWriterSize(w, 64<<10) // it keeps its first error, and returns it again
	if p.format == "json" {
		fmt.Fprint(out, "[")
	}

	selected, separator := noDatabase, ""
	err := records(func(order, text []byte) error {
		switch p.format {
		case "resp":
			_, _ = out.Write(appendSelect(nil, &selected, int(binary.BigEndian.Uint16(order[1:]))))
		case "json":
			fmt.Fprint(out, separator)
			separator = ","
		}
		_, err := out.Write(text)
		return err
	})
	if err != nil {
		return err
	}

	switch p.format {
	case "json":
		fmt.Fprintln(out, "]")
	case "text":
		fmt.Fprintf(out, "%d added, %d removed, %d changed, %d with another deadline\n",
			p.counts["added"], p.counts["removed"], p.counts["changed"], p.counts["deadline"])
	}
	return out.Flush()
}

// appendChange appends the line of a change.
func appendChange(out []byte, c *history.Change) []byte {
	out = fmt.Appendf(out, "%-8s %s", c.Kind(), strconv.Quote(string(c.Key)))
	if c.DB != 0 {
		out = fmt.Appendf(out, " in database %d", c.DB)
	}
	if c.Old != nil {
		out = fmt.Appendf(out, "  %s", c.Old)
	}
	if c.Old != nil && c.New != nil {
		out = append(out, "  ->"...)
	}
	if c.New != nil {
		out = fmt.Appendf(out, "  %s", c.New)
	}
	if c.Parts.Total > 0 {
		out = fmt.Appendf(out, "  (%s)", c.Parts)
	}
	return append(out, '\n')
}
