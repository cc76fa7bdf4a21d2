package jsonfield

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestRebase(t *testing.T) {
	for name, c := range map[string]struct{ base, before, after, want, clashes string }{
		"another library": {
			`{"p":4.50,"u":"a/é","f":1.0}`, `{"p":0.0,"u":"a/é","f":1.0}`, ` {"f": 1, "\u0075": "a\/\u00e9", "p": 0}` + "\n",
			` {"f": 1, "\u0075": "a\/\u00e9", "p": 4.50}` + "\n", "",
		},
		"members return":    {`{"a": 1, "b": 2, "c": 3}`, `{"b": 2}`, `{"b": 5}`, `{"a": 1, "b": 5, "c": 3}`, ""},
		"the first goes":    {`{"b":1}`, `{"a":0,"b":1}`, "{\n \"a\": 0,\n \"b\": 2\n}", "{\n \"b\": 2\n}", ""},
		"all go":            {`{}`, `{"a":0}`, `{"a":0}`, `{}`, ""},
		"an object returns": {`{"a":{"b":1}}`, `{"a":null}`, `{"a":null,"c":1}`, `{"a":{"b":1},"c":1}`, ""},
		"an array":          {`{"a":[1,1]}`, `{"a":[0,1]}`, `{"a":[0,2]}`, `{"a":[0,2]}`, ".a"},
		"a respelled array": {`{"a":1}`, `{"a":[{"x":1,"y":2}]}`, `{"a":[ {"y":2,"x":1} ]}`, `{"a":1}`, ""},
		"long numbers":      {`{"a":1}`, `{"a":9007199254740992}`, `{"a":9007199254740993}`, `{"a":9007199254740993}`, ".a"},
		"exponents":         {`{"a":1}`, `{"a":0.0150}`, `{"a":15E-3}`, `{"a":1}`, ""},
		"half a surrogate":  {`{"a":1}`, `{"a":"\ud800"}`, `{"a":"\ud801"}`, `{"a":"\ud801"}`, ".a"},
		"removed":           {`{"a":{"x.y":1}}`, `{"a":{"x.y":0}}`, `{"a":{}}`, `{"a":{}}`, `.a."x.y"`},
	} {
		var p Parser
		clashes := ""
		got := Rebase(nil, p.Object(c.before), p.Object(c.after), p.Object(c.base), func(path Path, _, _ *Value) {
			clashes += path.String()
		})
		if string(got) != c.want || clashes != c.clashes {
			t.Errorf("%s: %s with clashes %q, want %s with %q", name, got, clashes, c.want, c.clashes)
		}
	}
}

func TestWhatIsAnObject(t *testing.T) {
	nested := func(n int) string { return strings.Repeat(`{"{\"":`, n) + "1" + strings.Repeat("}", n) }
	long := func(n int) string { return `{"a":"` + strings.Repeat("[", n-len(`{"a":""}`)) + `"}` }
	wide := "{"
	for i := range 2 * fewMembers {
		wide += fmt.Sprintf(`"%d":0,`, i)
	}
	for text, want := range map[string]bool{
		"\t {}\r\n": true, nested(MaxDepth): true, long(MaxBytes): true, wide + `"x":1}`: true,
		nested(MaxDepth + 1): false, long(MaxBytes + 1): false, wide + `"7":1}`: false,
		`{"a":` + strings.Repeat("[", MaxBytes-9): false,
		"": false, "[]": false, "{}{}": false, `{"a":1,}`: false, `{"a":NaN}`: false, "{\"a\":\"\xff\"}": false,
		`{"a":1,"\u0061":2}`: false, `{"a":[{"b":1,"b":1}]}`: false,
	} {
		if got := new(Parser).Object(text) != nil; got != want {
			t.Errorf("%.60q of %d bytes: %t", text, len(text), got)
		}
	}
}

// decoded returns what the standard library reads from a text.
func decoded(t *testing.T, text string) (members map[string]any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&members); err != nil || !json.Valid([]byte(text)) {
		t.Fatalf("%q is no object: %v", text, err)
	}
	return members
}

// FuzzMembers compares the members of an object with those that the standard library finds.
func FuzzMembers(f *testing.F) {
	f.Add(` { "a\\" : "\"}\\" , "b":[1,[{"c":"]"}],true ],"\u00e9":{ "d":-1e3}, "":null }` + "\n")
	f.Fuzz(func(t *testing.T, text string) {
		var check func(v *Value)
		check = func(v *Value) {
			var want map[string]json.RawMessage
			joined, err := v.opening(), json.Unmarshal([]byte(v.text), &want)
			for i, item := range v.items {
				if v.isObject && !strings.Contains(item.name, "\xff") && string(want[item.name]) != item.text {
					t.Fatalf("the member %q of %s is %s (%v)", item.name, v.text, item.text, err)
				}
				if joined += item.head + item.text; item.text[0] == '{' || item.text[0] == '[' {
					check(&v.items[i])
				}
			}
			if !json.Valid([]byte(v.text)) || (v.isObject && joined+v.tail != v.text) {
				t.Fatalf("the pieces of %q are %q", v.text, joined+v.tail)
			}
		}
		if v := new(Parser).Object(text); v != nil {
			check(v)
		}
	})
}

func FuzzRebase(f *testing.F) {
	f.Add(`{"p":0,"n":{"a":[1]}}`, ` { "n" : {"b":"\u00e9\\"} , "p":0e1 }`, `{"x":null,"p":4.50,"n":{}}`)
	f.Add(`{}`, `{"":{"":{}}}`, `{"a":1,"b":"\ud83d\ude00"}`)
	f.Fuzz(func(t *testing.T, x, y, z string) {
		var p Parser
		before, after := p.Object(x), p.Object(y)
		base := p.Object(z)
		if before == nil || after == nil || base == nil {
			return
		}

		if got := string(Rebase(nil, before, after, before, nil)); got != y {
			t.Fatalf("without damage the write becomes %q", got)
		}
		if got := string(Rebase(nil, before, before, base, nil)); !reflect.DeepEqual(decoded(t, got), decoded(t, z)) {
			t.Fatalf("without a change the base becomes %q", got)
		}

		text := string(Rebase(nil, before, after, base, nil))
		decoded(t, text)
		result := p.Object(text)
		Diff(before, after, func(path Path, loaded, saved *Value) {
			if !equal(loaded, saved, true) && result.At(path).Text() != saved.Text() && len(text) <= MaxBytes {
				t.Fatalf("%q has lost the change of %s", text, path)
			}
		})
	})
}

func TestParsePath(t *testing.T) {
	for text, want := range map[string]string{
		".price": ".price", "price": ".price", ".price.net": ".price.net", `."a.b"`: `."a.b"`, `.["a.b"].c`: `."a.b".c`,
		`.a["b"]`: ".a.b", "unit-price": `."unit-price"`, `."\ud83d\ude00\/"`: `."😀/"`, `."\xff".""`: `."\xff".""`,
		".items[0].price": "error: .items is an array", ".a.b[]": "error: .a.b is an array",
		"": "error: want names", ".": "error: want names", ".a..b": "error: want names", `."a`: "error: want names",
		".a,.b": "error: want names", `."a"b`: "error: want names", strings.Repeat(".a", 99): "error: more than 65",
	} {
		path, err := ParsePath(" " + text + " ")
		if part, fails := strings.CutPrefix(want, "error: "); fails && !strings.Contains(fmt.Sprint(err), part) {
			t.Errorf("%q: %v, want %s", text, err, want)
		} else if !fails && path.String() != want {
			t.Errorf("%q: %s, %v, want %s", text, path, err, want)
		}
	}
}

// FuzzPath: whatever is accepted or printed is read back as the same path.
func FuzzPath(f *testing.F) {
	for _, text := range []string{".a.b", `."a.b"["c"]`, "<b>'\"", "\xff\x00", `."\u2028"`, ".a[0]"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		paths := []Path{{text, "a", text}}
		if parsed, err := ParsePath(text); err == nil {
			paths = append(paths, parsed)
		}
		for _, path := range paths {
			if again, err := ParsePath(path.String()); err != nil || len(path) == 0 || !slices.Equal(again, path) {
				t.Errorf("%q is printed as %s, and read as %q: %v", []string(path), path, []string(again), err)
			}
		}
	})
}

// TestParserMakesNoGarbage: an undo parses each save of each key, with little memory to spare.
func TestParserMakesNoGarbage(t *testing.T) {
	var p Parser
	parse := func() {
		p.Reset()
		p.Object(`{"price":450,"tags":["a","b"],"size":{"x":1,"y":2}}`)
	}
	parse() // the next Reset sizes the memory
	if n := testing.AllocsPerRun(10, parse); n > 0 {
		t.Errorf("an object takes %v allocations", n)
	}
}
