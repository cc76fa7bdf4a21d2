package writeback

import (
	"github.com/kevydb/kevy/internal/history/undo"
	"github.com/kevydb/kevy/internal/history/undo/rules"
	"github.com/kevydb/kevy/state"
)

// mostGuards keeps Redis in the script for some tens of milliseconds.
const mostGuards = 20_000

// guard is a condition that the script checks in place of a WATCH. script.lua has the tests.
type guard struct {
	db          int
	test, value string
	read        command
}

// add queues the undo of a counter that is not watched.
func (tx *transaction) add(w *undo.RemoteWrite) {
	tx.guards = append(tx.guards, guard{w.DB, "number", "1", command{"EXISTS", [][]byte{w.Key}}})
	for i := range w.Delta.Parts {
		p := &w.Delta.Parts[i]
		read, add := commandsOf(w.Key, p)
		tx.guards = append(tx.guards, guard{w.DB, testOf(p), p.Found.Text, read})
		if p.Add != "" {
			tx.commands = append(tx.commands, add)
		}
	}
	for i := range w.Delta.Effects {
		tx.effect(&w.Delta.Effects[i])
	}
}

// commandsOf returns the commands that read a part, and add to it.
func commandsOf(key []byte, p *rules.PartDelta) (read, add command) {
	name, by := []byte(p.Name), []byte(p.Add)
	switch p.Type {
	case state.TypeZSet:
		return command{"ZSCORE", [][]byte{key, name}}, command{"ZINCRBY", [][]byte{key, by, name}}
	case state.TypeHash:
		return command{"HGET", [][]byte{key, name}}, command{"HINCRBY", [][]byte{key, name, by}}
	default:
		return command{"GET", [][]byte{key}}, command{"INCRBY", [][]byte{key, by}}
	}
}

func testOf(p *rules.PartDelta) (test string) {
	switch {
	case p.Add == "" && !p.Found.Exists:
		return "absent"
	case p.Add == "" && p.Type == state.TypeZSet: // servers spell a score differently
		return "number"
	case p.Add == "":
		return "text"
	case p.Type == state.TypeZSet:
		test = "score"
	default:
		test = "integer"
	}
	if p.Rises {
		test += " rising"
	}
	return test
}
