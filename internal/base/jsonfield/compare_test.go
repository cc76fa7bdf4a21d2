package jsonfield

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// writer writes random JSON. Writers with the same content write equal values, unless they slip.
type writer struct {
	content, spelling *rand.Rand
}

func oneOf(rng *rand.Rand, texts ...string) string { return texts[rng.IntN(len(texts))] }

func (w *writer) slip() bool { return w.spelling.IntN(20) == 0 }

func (w *writer) value(depth int) string {
	switch kind := w.content.IntN(5); {
	case depth > 0 && kind < 2:
		return "{" + w.items(depth-1, true) + "}"
	case depth > 0 && kind < 4:
		return "[" + w.items(depth-1, false) + "]"
	}
	scalars := []string{`1`, `1.0`, `"1"`, `null`, `true`, `"]}"`, `"a\\"`, `"\""`, `[]`, `{}`}
	text := oneOf(w.content, scalars...)
	if w.slip() {
		text = oneOf(w.spelling, scalars...)
	}
	return strings.Replace(text, "a", oneOf(w.spelling, "a", `\u0061`), 1)
}

func (w *writer) items(depth int, named bool) string {
	space := func() string { return oneOf(w.spelling, "", "", " ", "\n\t") }
	var items []string
	for i := range w.content.IntN(5) {
		item := space() + w.value(depth) + space()
		if named {
			item = fmt.Sprintf(`%s"%s%d":%s`, space(), oneOf(w.spelling, "k", `\u006b`), i, item)
		}
		if !w.slip() {
			items = append(items, item)
		}
	}
	if named || w.slip() {
		w.spelling.Shuffle(len(items), reflect.Swapper(items))
	}
	return strings.Join(items, ",") + space()
}

func TestEqualAsTheStandardLibrary(t *testing.T) {
	spelling, results := rand.New(rand.NewPCG(1, 2)), map[bool]int{}
	for seed := range uint64(3000) {
		write := func() string {
			w := writer{rand.New(rand.NewPCG(seed, 0)), spelling}
			return `{"a":[` + w.value(3) + "]}"
		}
		var p Parser
		a, b := write(), write()
		want := reflect.DeepEqual(decoded(t, a), decoded(t, b))
		if got := Equal(p.Object(a), p.Object(b)); got != want {
			t.Fatalf("Equal is %t for\n%s\n%s", got, a, b)
		}
		results[want]++
	}
	if min(results[true], results[false]) < 500 {
		t.Errorf("the cases are one-sided: %v", results)
	}
}

func TestNumbersInArraysByAmount(t *testing.T) {
	var p Parser
	a := p.Object(`{"a":[0.0,{"x":150,"y":[1]}]}`)
	for text, want := range map[string]bool{
		`{"a":[0,{"y":[1.0],"x":1.5e2}]}`: true, `{"a":[0,{"y":[1.1],"x":150}]}`: false, `{"a":["0",{"x":150,"y":[1]}]}`: false,
	} {
		if b := p.Object(text); equal(a, b, true) != want || Equal(a, b) {
			t.Errorf("%s is compared wrongly", text)
		}
	}
}

// TestArraysTakeNoMemory: the estimate of an undo's memory counts only the bytes of an array.
func TestArraysTakeNoMemory(t *testing.T) {
	many := func(element string) string { return strings.Repeat(element+",", 5000) }
	for _, spellings := range [][2]string{
		{`1,2,3,0`, `1, 2, 3, 0`},
		{many(`1`) + `0`, many(` 1`) + `0`},
		{`[` + many(`[1,2]`) + `0]`, `[` + many(`[1, 2]`) + `0]`},
		{many(`{"x":1,"y":[2]}`) + `0`, many(`{"y":[2],"x":1}`) + `0`},
	} {
		var p Parser
		a, b := `{"a":[`+spellings[0]+`]}`, `{"a":[`+spellings[1]+`]}`
		allocations := testing.AllocsPerRun(3, func() {
			p.Reset()
			if !Equal(p.Object(a), p.Object(b)) {
				t.Errorf("%.20s differs from itself", a)
			}
		})
		if allocations > 0 {
			t.Errorf("%.20s takes %v allocations", a, allocations)
		}
	}
}
