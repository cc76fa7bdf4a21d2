package lua

import "testing"

func TestMayKeepArgument(t *testing.T) {
	st := New(Options{})
	for function, want := range map[string]bool{
		"() end":                                    false,
		"(t) return t[1], t.x, #t, #t[2] end":       false,
		"(t) t[#t+1] = t[1] end":                    false,
		"(t, u) g = u; do local t; g = t end end":   false,
		"(t, ...) return ... end":                   false,
		"(...) end":                                 true,
		"(t) return t end":                          true,
		"(t) g = t; return #t end":                  true,
		"(t) local u = t end":                       true,
		"(t) t[1] = t end":                          true,
		"(t) g[t] = 1 end":                          true,
		"(t) t:f() end":                             true,
		"(t) return #f(t) end":                      true,
		"(t) return #(g or t), #{t} end":            true,
		"(t) g = t; return #(t), #(g or t) end":     true,
		"(t) g = t; do local t; g = #t end end":     true,
		"(t) return function() return t[1] end end": true,
		"(t) return function() return #t end end":   true,
	} {
		chunk, err := Compile("return function"+function, "test")
		if err != nil {
			t.Fatal(err)
		}
		results, err := st.Call(st.Bind(chunk, st.NewTable(0, 0)))
		if err != nil {
			t.Fatal(err)
		}
		if got := MayKeepArgument(results[0], 0); got != want {
			t.Errorf("function%s: %v", function, got)
		}
	}
}
