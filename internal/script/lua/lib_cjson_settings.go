package lua

import (
	"fmt"
	"math"
	"slices"
)

// jsonSetting is a field of jsonConfig as scripts see it: a number in a range, or a switch.
type jsonSetting struct {
	field       *int
	least, most int
	positions   []string // of a switch; false and true stand for the first two
}

func jsonSwitch(field *int, more ...string) jsonSetting {
	return jsonSetting{field: field, positions: append([]string{"off", "on"}, more...)}
}

func jsonLimit(field *int, least int) jsonSetting {
	return jsonSetting{field: field, least: least, most: math.MaxInt32}
}

// accessor returns a function with an optional argument and a result for each setting.
func accessor(settings ...jsonSetting) Func {
	return func(c *Call) int {
		if c.NArgs() > len(settings) {
			c.ArgError(len(settings)+1, "found too many arguments")
		}
		for i, s := range settings {
			if !c.Arg(i + 1).IsNil() {
				*s.field = s.parse(c, i+1)
			}
			c.Push(s.value())
		}
		return len(settings)
	}
}

func (s jsonSetting) parse(c *Call, arg int) (n int) {
	switch {
	case s.positions == nil:
		if n = c.Int(arg); n < s.least || n > s.most { // Redis blames the first argument for any of them
			c.ArgError(1, fmt.Sprintf("expected integer between %d and %d", s.least, s.most))
		}
	case c.Arg(arg).Kind() == KindBoolean:
		n = oneIf(c.Arg(arg).Truthy())
	default:
		name := cString(c.String(arg))
		if n = slices.Index(s.positions, name); n < 0 {
			c.ArgError(arg, "invalid option '"+name+"'")
		}
	}
	return n
}

func (s jsonSetting) value() Value {
	switch n := *s.field; {
	case s.positions == nil:
		return Int(int64(n))
	case n < 2:
		return Bool(n == 1)
	default:
		return String(s.positions[n])
	}
}
