package lua

import "strings"

// cjson.decode is a pushdown automaton. Its state says which tokens may come next, and its stack
// has the arrays and objects that are open.

type jsonState uint8

const (
	jsonRefused jsonState = iota
	beforeDocument
	afterDocument
	beforeFirstElement
	beforeElement
	afterElement
	beforeFirstKey
	beforeKey
	afterKey
	beforeMember
	afterMember
	jsonClosed // the innermost container, or the document, is complete
)

// jsonMoves has the state after each token. After an opening bracket, that is the state in which
// to go on when the container is closed.
type jsonMoves [jsonTokens]jsonState

func anyValue(next jsonState) jsonMoves {
	return jsonMoves{
		jsonString: next, jsonNumber: next, jsonBoolean: next, jsonNull: next, jsonOpenArray: next, jsonOpenObject: next,
	}
}

func (m jsonMoves) orClosedBy(t jsonToken) jsonMoves {
	m[t] = jsonClosed
	return m
}

var jsonGrammar = [...]struct {
	expected string
	moves    jsonMoves
}{
	beforeDocument:     {"value", anyValue(afterDocument)},
	afterDocument:      {"the end", jsonMoves{jsonEnd: jsonClosed}},
	beforeFirstElement: {"value", anyValue(afterElement).orClosedBy(jsonCloseArray)},
	beforeElement:      {"value", anyValue(afterElement)},
	afterElement:       {"comma or array end", jsonMoves{jsonComma: beforeElement, jsonCloseArray: jsonClosed}},
	beforeFirstKey:     {"object key string", jsonMoves{jsonString: afterKey, jsonCloseObject: jsonClosed}},
	beforeKey:          {"object key string", jsonMoves{jsonString: afterKey}},
	afterKey:           {"colon", jsonMoves{jsonColon: beforeMember}},
	beforeMember:       {"value", anyValue(afterMember)},
	afterMember:        {"comma or object end", jsonMoves{jsonComma: beforeKey, jsonCloseObject: jsonClosed}},
}

// jsonContainer is an open array or object.
type jsonContainer struct {
	table  *Table
	length int       // of an array, so far
	resume jsonState // the state after it
	weight int       // 1 for each open array and 2 for each open object: see newContainer
}

func (c *jsonConfig) decode(call *Call) int {
	if call.NArgs() != 1 {
		call.ArgError(1, "expected 1 argument")
	}
	s := jsonScanner{call: call, text: call.String(1), lax: c.decodeInvalid != 0}
	if len(s.text) >= 2 && strings.IndexByte(s.text[:2], 0) >= 0 {
		call.Errorf("JSON parser does not support UTF-16 or UTF-32")
	}

	stack := make([]jsonContainer, 1, 8) // the first entry stands for the document
	var key Value
	for state := beforeDocument; len(stack) > 0; {
		token, value := s.next()
		rule, inner := &jsonGrammar[state], &stack[len(stack)-1]
		state = rule.moves[token]
		opens := state != jsonRefused && (token == jsonOpenArray || token == jsonOpenObject)
		if opens {
			value = c.newContainer(&s, token, stack).Value()
		}

		// A container is stored before it is filled, so that the count of memory finds all of it.
		switch state {
		case jsonRefused:
			call.Errorf("Expected %s but found %s at character %d", rule.expected, jsonTokenNames[token], s.start+1)
		case afterDocument:
			call.Push(value)
		case afterElement:
			inner.length++
			inner.table.SetInt(inner.length, value)
		case afterKey:
			key = value
		case afterMember:
			inner.table.Set(key, value)
		case jsonClosed:
			state, stack = inner.resume, stack[:len(stack)-1]
		default:
			// A comma or a colon only changes the state.
		}

		if opens {
			first, weight := beforeFirstElement, 1
			if token == jsonOpenObject {
				first, weight = beforeFirstKey, 2
			}
			stack = append(stack, jsonContainer{table: value.table(), resume: state, weight: inner.weight + weight})
			state = first
		}
	}
	return 1
}

// newContainer makes the table for an opening bracket. Whatever the setting allows, Redis ends at
// 7,998 arrays or 3,999 objects inside each other.
func (c *jsonConfig) newContainer(s *jsonScanner, bracket jsonToken, stack []jsonContainer) *Table {
	weight := stack[len(stack)-1].weight + 1 + oneIf(bracket == jsonOpenObject)
	if len(stack) > c.decodeDepth || weight > mostOnStack-2 {
		s.call.Errorf("Found too many nested data structures (%d) at character %d", len(stack), s.start+1)
	}
	st := s.call.State()
	t := st.NewTable(0, 0)
	if bracket == jsonOpenArray && c.markArrays != 0 {
		t.meta = st.NewTable(0, 1)
		t.meta.SetString(arrayMark, True)
		t.meta.SetReadonly(true)
	}
	return t
}
