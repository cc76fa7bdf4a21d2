package undomodel

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// verb is what a command has done, in the words of the rules for MERGE.
type verb uint8

const (
	add       verb = iota // adds value to a number
	set                   // sets a part
	remove                // removes a part
	deleteKey             // removes all parts of a key, or of all keys if key is ""
	pushLeft
	pushRight
	pop // removes the element value. All elements are different
)

// deed is what one command has done to one part. A list is one part.
type deed struct {
	verb             verb
	key, name, value string
}

// unit is a single command, or the commands of a MULTI or script.
type unit struct {
	bad   bool
	whole bool // it is undone whole or not at all
	deeds []deed
}

// spoils reports whether a deed that stays keeps an earlier one from being taken back.
func (d deed) spoils(earlier deed) bool {
	if d.key != earlier.key {
		return false
	}
	pushed := earlier.verb == pushLeft || earlier.verb == pushRight
	return d.verb == deleteKey || (d.verb == set || d.verb == remove) && d.name == earlier.name ||
		d.verb == pop && pushed && d.value == earlier.value
}

// merged returns the keys after an undo of the bad units with MERGE.
func merged(history []unit) keys {
	// Transactions are decided newest first. One that stays counts as somebody else's.
	var staying []deed
	for _, u := range slices.Backward(history) {
		spoiled := slices.ContainsFunc(u.deeds, func(own deed) bool {
			return slices.ContainsFunc(staying, func(later deed) bool { return later.spoils(own) })
		})
		if !u.bad || u.whole && spoiled {
			staying = append(slices.Clone(u.deeds), staying...)
		}
	}

	k := keys{}
	for _, d := range staying {
		k.do(d)
	}
	return k
}

// keys maps "key name" to the value of each part. A list has its elements, separated by spaces.
type keys map[string]string

func (k keys) do(d deed) {
	part := d.key + " " + d.name
	list := strings.Fields(k[part])
	switch d.verb {
	case add:
		n, _ := strconv.Atoi(k[part]) // a missing number is 0
		by, _ := strconv.Atoi(d.value)
		k[part] = strconv.Itoa(n + by)
	case set:
		k[part] = d.value
	case remove:
		delete(k, part)
	case deleteKey:
		maps.DeleteFunc(k, func(part, _ string) bool { return d.key == "" || strings.HasPrefix(part, d.key+" ") })
	case pushLeft:
		k[part] = strings.Join(slices.Insert(list, 0, d.value), " ")
	case pushRight:
		k[part] = strings.Join(append(list, d.value), " ")
	case pop:
		k[part] = strings.Join(slices.DeleteFunc(list, func(e string) bool { return e == d.value }), " ")
		if k[part] == "" {
			delete(k, part)
		}
	}
}
