package lua

import (
	"encoding/json"
	"errors"
	"testing"
	"time"
)

// fuzzScript runs a script with two strings as its arguments. The script asserts what must hold.
func fuzzScript(f *testing.F, script string) {
	s, env := newTestState()
	s.OpenCJSON(env)
	s.OpenStruct(env)
	env.SetString("isJSON", s.NewFunction(func(c *Call) int { return c.Return(Bool(json.Valid([]byte(c.String(1))))) }))
	chunk, err := Compile(script, "=fuzz")
	if err != nil {
		f.Fatal(err)
	}
	slow := errors.New("slow") // a pattern may take exponential time
	f.Fuzz(func(t *testing.T, a, b string) {
		defer time.AfterFunc(50*time.Millisecond, func() { s.Interrupt(func() error { return slow }) }).Stop()
		if _, err := s.Call(s.Bind(chunk, env), String(a), String(b)); err != nil && !errors.Is(err, slow) {
			t.Fatal(err)
		}
	})
}

func FuzzPattern(f *testing.F) {
	f.Add("job:17 (a(b)) 17", "^job:(%d+)%s*%b()().-%f[%w]%1[^a-c]?$")
	fuzzScript(f, `local text, pattern = ...
		local ok, same = pcall(string.gsub, text, pattern, '%0')
		assert(not ok or same == text)
		local ok, from, to = pcall(string.find, text, pattern)
		assert(not ok or not from or (1 <= from and from <= to + 1 and to <= #text))`)
}

func FuzzJSON(f *testing.F) {
	f.Add(`{"a":[1,-2.5e3,true,null,{}],"\ud83d\ude00\n":"x"}`, "a\"\x00")
	fuzzScript(f, `local document, text = ...
		local ok, why = pcall(cjson.decode, document)
		assert(ok or not isJSON(document) or why:find('unicode') or why:find('nested'))
		assert(cjson.decode(cjson.encode({text}))[1] == text)`)
}

func FuzzStruct(f *testing.F) {
	f.Add("!4>bi3 <Hdxc2sBc0", "0123456789012345678901234\x00\x02ab")
	fuzzScript(f, `local format, data = ...
		local fixed, size = pcall(struct.size, format)
		local ok, packed = pcall(struct.pack, format, 1, -2, 300, data, 5, 6)
		assert(not (ok and fixed) or #packed == size)
		local values = {pcall(struct.unpack, format, data)}
		assert(not (values[1] and fixed) or values[#values] == size + 1)`)
}
