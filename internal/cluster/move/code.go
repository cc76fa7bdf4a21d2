package move

import "fmt"

// Keys are of no use without the functions and scripts that clients run on them. So the source
// sends its code with its first reply, and with the release what was loaded since.

// Code is the Lua code of a group. Its methods are safe for concurrent use.
type Code interface {
	// LibraryCodes returns the code of each function library.
	LibraryCodes() []string
	// AddLibraries loads the libraries that the group lacks. If one is in conflict with the group's
	// own, it loads none and returns an error.
	AddLibraries(codes []string) error
	// Loaded returns the scripts of SCRIPT LOAD.
	Loaded() []string
	// AddScript does what SCRIPT LOAD does.
	AddScript(text []byte)
}

// code is Code in a reply. JSON would damage a string that is not UTF-8. An older source
// sends no code, and an older target ignores it.
type code struct {
	Libraries [][]byte `json:"libraries,omitzero"`
	Scripts   [][]byte `json:"scripts,omitzero"`
}

// newCode returns the source's libraries and scripts, without those that the target has got.
func (x *export) newCode() code {
	if x.o.Code == nil {
		return code{}
	}
	if x.sentCode == nil {
		x.sentCode = map[string]bool{}
	}
	unsent := func(texts []string) (list [][]byte) {
		for _, text := range texts {
			if !x.sentCode[text] {
				x.sentCode[text], list = true, append(list, []byte(text))
			}
		}
		return list
	}
	return code{unsent(x.o.Code.LibraryCodes()), unsent(x.o.Code.Loaded())}
}

// adoptCode loads the source's code. The commit before the switch covers the libraries.
func (im *importer) adoptCode(c *code) error {
	if len(c.Libraries) > 0 {
		codes := make([]string, len(c.Libraries))
		for i, text := range c.Libraries {
			codes[i] = string(text)
		}
		if err := im.o.Code.AddLibraries(codes); err != nil {
			return fmt.Errorf("the functions of the group %s do not fit those of %s: %w. Give both groups the same "+
				"libraries with FUNCTION LOAD REPLACE or FUNCTION DELETE", im.move.From, im.move.To, err)
		}
	}
	for _, text := range c.Scripts {
		im.o.Code.AddScript(text)
	}
	return nil
}
