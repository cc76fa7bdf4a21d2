package rules

import (
	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/state"
)

// saveParser parses the texts that saves have loaded and saved. A save mostly loads what the one
// before it has saved, so that text is neither copied nor parsed again.
type saveParser struct {
	text   string           // the last saved one
	object *jsonfield.Value // nil unless that text is a JSON object

	parsers [2]jsonfield.Parser // they take turns
	turn    int                 // the one that holds the object
}

// parse returns the objects of a loaded and a saved text, or nil for a text that is none. They are
// valid until the next call.
func (p *saveParser) parse(loaded, saved string) (before, after *jsonfield.Value) {
	if loaded != p.text {
		p.parseNext(loaded)
	}
	before = p.object
	p.parseNext(saved)
	return before, p.object
}

// parseNext parses a text, and leaves the object of the last one valid.
func (p *saveParser) parseNext(text string) {
	p.turn = 1 - p.turn
	p.parsers[p.turn].Reset()
	p.text, p.object = text, p.parsers[p.turn].Object(text)
}

// readString returns the value of a string key, without a copy if it is the last saved text.
func (p *saveParser) readString(k Key) Value {
	if k.Type() == state.TypeString && string(k.Entry.Value()) == p.text {
		return Value{Exists: true, Text: p.text}
	}
	return k.read(Part{Type: state.TypeString})
}
