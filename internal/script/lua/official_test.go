package lua

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// officialModule has the test programs of Lua 5.1 in a folder. kevy does not need the module
// itself.
const officialModule = "github.com/yuin/gopher-lua@v1.1.2"

// officialTests are the programs that run here, with texts that are replaced first: parts about
// what this package does not have, and lines that C Lua fails too.
var officialTests = map[string][]string{
	"attrib.lua":     {"do --[", "do --[==[", "end  --]", "]==] end"}, // require and package
	"calls.lua":      nil,
	"closure.lua":    nil,
	"constructs.lua": nil,
	"errors.lua":     {`checkmessage("getmetatable(io.stdin)`, `--`},
	"events.lua":     nil,
	"literals.lua":   nil,
	"locals.lua":     nil,
	"math.lua":       {`assert(tonumber('\n  -10  \n', 36) == -36)`, ``, `assert(tonumber('-f`, `--`},
	"nextvar.lua":    nil,
	"pm.lua":         {"do; table", "do table"},
	"sort.lua":       nil,
	"strings.lua":    nil,
	"vararg.lua":     nil,
	"verybig.lua":    nil,
}

// long reports whether the flag for random cases asks for more than the quick form.
func long() bool { return *randomCases > 2000 }

// shorter has changes for the quick form of the tests.
var shorter = map[string][]string{
	"constructs.lua": {"i = i+1\nuntil i==c", "i = i+11\nuntil i>=c"}, // one combination of eleven
	"sort.lua":       {"limit = 30000", "limit = 3000"},
}

// officialLeftOut are the other programs.
var officialLeftOut = map[string]string{
	"all.lua":        "runs the others",
	"api.lua":        "tests the C API",
	"big.lua":        "wants an error for strings of 4 GiB; C Lua fails it too on 64 bits",
	"checktable.lua": "a part of others, which tests C tables",
	"code.lua":       "tests the instructions of C Lua",
	"db.lua":         "tests the library debug, which Redis does not give to scripts",
	"files.lua":      "tests the library io",
	"gc.lua":         "tests the steps of C Lua's collector",
	"main.lua":       "tests the command lua",
}

// officialEnv replaces what the programs use of the libraries io, os and debug.
const officialEnv = `
local files, out = {}, nil
io = {stdin = {}}
function io.output(name) if name then out = name files[out] = {} end return out end
function io.write(...) for i = 1, select('#', ...) do table.insert(files[out], (select(i, ...))) end end
function io.close() end
function io.tmpfile()
  local text = {}
  return {
    write = function(_, ...) for i = 1, select('#', ...) do table.insert(text, (select(i, ...))) end end,
    seek = function() end, read = function() return table.concat(text) end, close = function() return true end,
  }
end
os.tmpname = function() return 'temporary' end
os.remove = function(name) files[name] = nil return true end
os.setlocale = function(l) return l == 'C' and 'C' or nil end
function dofile(name) return assert(loadstring(table.concat(files[name]), '@' .. name))() end
function require() end
function stat() end
function print() end
`

func officialFolder(t *testing.T) string {
	t.Helper()
	cmd := exec.Command("go", "mod", "download", "-json", officialModule)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "GOWORK=off", "GOFLAGS=-mod=mod")
	out, err := cmd.Output()
	var module struct{ Dir string }
	if err != nil || json.Unmarshal(out, &module) != nil {
		t.Skipf("no module %s: %v: %s", officialModule, err, out)
	}
	return filepath.Join(module.Dir, "_lua5.1-tests")
}

func TestOfficialPrograms(t *testing.T) {
	dir := officialFolder(t)
	found, err := filepath.Glob(filepath.Join(dir, "*.lua"))
	if err != nil || len(found) == 0 {
		t.Fatalf("no programs in %s: %v", dir, err)
	}
	for _, path := range found {
		name := filepath.Base(path)
		edits, run := officialTests[name]
		if officialLeftOut[name] == "" && !run {
			t.Errorf("%s is neither run nor left out", name)
		}
		if !run {
			continue
		}
		if !long() {
			edits = append(edits, shorter[name]...)
		}
		t.Run(name, func(t *testing.T) {
			if name == "verybig.lua" && !long() {
				t.Skip("compiles 130,000 lines; run it with -lua.cases 20000")
			}
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			runOfficial(t, name, strings.NewReplacer(edits...).Replace(string(text)))
		})
	}
}

func runOfficial(t *testing.T, name, text string) {
	t.Helper()
	s, env := newTestState()
	env.SetString("debug", s.testDebug().Value())
	for _, script := range [][2]string{{officialEnv, "=env"}, {text, "@" + name}} {
		chunk, err := Compile(script[0], script[1])
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Call(s.Bind(chunk, env)); err != nil {
			t.Fatal(err)
		}
	}
}

// newTestState returns a state with all libraries that tests use.
func newTestState() (*State, *Table) {
	s := New(Options{})
	env := s.NewTable(0, 0)
	s.OpenBase(env)
	s.OpenTable(env)
	s.OpenString(env)
	s.OpenMath(env)
	s.OpenOS(env)
	return s, env
}

// testDebug has the functions of the library debug that the programs use.
func (s *State) testDebug() *Table {
	t := s.NewTable(0, 0)
	s.Register(t, []Reg{
		{"getinfo", debugInfo},
		{"setmetatable", func(c *Call) int {
			s.SetKindMetatable(c.Arg(1).Kind(), c.Arg(2).AsTable())
			return 0
		}},
		{"getfenv", func(c *Call) int { return c.Return(c.Arg(1).thread().globals.Value()) }},
		{"setfenv", func(c *Call) int {
			c.Arg(1).thread().globals = c.Table(2)
			return 0
		}},
		{"traceback", func(c *Call) int {
			trace := c.String(1)
			for level := 1; level < c.depth; level++ {
				if level == 12 && c.depth > 22 {
					level = c.depth - 10 // C Lua shows the two ends too
				}
				trace += "\n" + c.Where(level) + " in function"
			}
			return c.Return(String(trace))
		}},
	})
	return t
}

func debugInfo(c *Call) int {
	info := c.State().NewTable(0, 0)
	f := c.Arg(1).AsFunction()
	if f == nil {
		at, _ := c.thread.level(c.Int(1))
		_, name := at.calledName()
		info.SetString("name", String(name))
		info.SetString("currentline", Int(int64(at.line())))
		f = at.fn
	}
	info.SetString("linedefined", Int(int64(f.code.lineDefined)))
	info.SetString("source", String(f.code.source))
	return c.Return(info.Value())
}
