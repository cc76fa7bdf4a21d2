package script

import (
	"strings"
	"sync"

	"github.com/kevydb/kevy/state"
)

// functions are the compiled libraries. They belong to the holder of all shard locks, except that
// anybody may call find.
type functions struct {
	of   *state.Libraries // what they were made from
	ip   *interp
	libs map[string]*library

	mu     sync.RWMutex         // for changing byName, and for find
	byName map[string]*function // in lower case, because FCALL ignores case
}

func newFunctions(ip *interp) *functions {
	return &functions{ip: ip, libs: make(map[string]*library), byName: make(map[string]*function)}
}

// find returns the function with this name, or nil.
func (fs *functions) find(name []byte) *function {
	fs.mu.RLock()
	defer fs.mu.RUnlock()
	if f := fs.byName[string(name)]; f != nil { // no allocation
		return f
	}
	return fs.byName[strings.ToLower(string(name))]
}

// replace puts l in the place of the library with this name. A nil l only removes that library.
func (fs *functions) replace(name string, l *library) {
	fs.mu.Lock()
	defer fs.mu.Unlock()

	// FUNCTION RESTORE can move a function, so another library may have taken its name by now.
	if old := fs.libs[name]; old != nil {
		delete(fs.libs, name)
		for _, f := range old.funcs {
			if key := strings.ToLower(f.name); fs.byName[key] == f {
				delete(fs.byName, key)
			}
		}
	}

	if l != nil {
		fs.libs[name] = l
		for _, f := range l.funcs {
			fs.byName[strings.ToLower(f.name)] = f
		}
	}
}

// clash returns the name of a function of l that another library has, or "". Libraries whose names
// are in without do not count.
func (fs *functions) clash(l *library, without map[string]bool) string {
	for _, name := range l.names() {
		if f := fs.find([]byte(name)); f != nil && f.library.name != l.name && !without[f.library.name] {
			return name
		}
	}
	return ""
}

// follow compiles the libraries that are new or have changed, and removes those that are gone. One
// that does not compile any more is left out and reported; it stays in the state.
func (fs *functions) follow(libs *state.Libraries, report func(name, bad string)) {
	// Both lists are sorted by name, and usually differ in one library.
	had := fs.of.List()
	for _, l := range libs.List() {
		for len(had) > 0 && had[0] != l && had[0].Name <= l.Name {
			if had[0].Name != l.Name {
				fs.replace(had[0].Name, nil)
			}
			had = had[1:]
		}
		if len(had) > 0 && had[0] == l {
			had = had[1:]
		} else if bad := fs.load(l); bad != "" {
			report(l.Name, bad)
		}
	}
	for _, l := range had {
		fs.replace(l.Name, nil)
	}
	fs.of = libs
}

// load compiles a library of the state, unless the command that put it there has done so.
func (fs *functions) load(l state.Library) (bad string) {
	if have := fs.libs[l.Name]; have != nil && have.code == l.Code {
		return ""
	}
	var compiled *library
	name, body, bad := metadata(l.Code)
	if bad == "" {
		compiled, bad = fs.compile(name, l.Code, body, 0)
	}
	fs.replace(l.Name, compiled)
	return bad
}
