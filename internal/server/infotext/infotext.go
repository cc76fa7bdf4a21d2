// Package infotext formats the text of INFO and CLIENT LIST. These replies have hundreds of values.
// Package fmt would allocate for each value, and take most of the command's time.
package infotext

import (
	"reflect"
	"strconv"
)

// Size is a number of bytes. It is shown as Redis shows sizes, for example 918.77K.
type Size int64

// Fixed2 is a number that is shown with two decimals.
type Fixed2 float64

// Fixed3 is a number that is shown with three decimals.
type Fixed3 float64

// Percentage is a number that is shown with two decimals and a percent sign.
type Percentage float64

// Ratio returns a divided by b, or 0 if b is not positive.
func Ratio(a, b int64) Fixed2 {
	if b <= 0 {
		return 0
	}
	return Fixed2(a) / Fixed2(b)
}

// Percent returns part as a percentage of whole, or 0 if whole is not positive.
func Percent(part, whole int64) Percentage {
	if whole <= 0 {
		return 0
	}
	return Percentage(part) * 100 / Percentage(whole)
}

// Append appends the values without separators. A value is a string, an int, an int64, a uint64, a
// float64 or a type of this package. Any other type appears as "%!" and its name. Calling a
// value's String method here would move the values of all callers to the heap.
func Append(dst []byte, values ...any) []byte {
	for _, value := range values {
		switch v := value.(type) {
		case string:
			dst = append(dst, v...)
		case int:
			dst = appendInt(dst, int64(v))
		case int64:
			dst = appendInt(dst, v)
		case uint64:
			dst = strconv.AppendUint(dst, v, 10)
		case float64:
			dst = strconv.AppendFloat(dst, v, 'f', -1, 64)
		case Fixed2:
			dst = strconv.AppendFloat(dst, float64(v), 'f', 2, 64)
		case Fixed3:
			dst = strconv.AppendFloat(dst, float64(v), 'f', 3, 64)
		case Percentage:
			dst = append(strconv.AppendFloat(dst, float64(v), 'f', 2, 64), '%')
		case Size:
			dst = v.append(dst)
		default:
			dst = append(append(dst, "%!"...), reflect.TypeOf(value).String()...)
		}
	}
	return dst
}

// AppendFields appends a line "name:value" for each pair of a name and a value.
func AppendFields(dst []byte, pairs ...any) []byte {
	for i := 0; i+1 < len(pairs); i += 2 {
		dst = append(append(dst, pairs[i].(string)...), ':')
		dst = append(Append(dst, pairs[i+1]), '\r', '\n')
	}
	return dst
}

func appendInt(dst []byte, n int64) []byte {
	if n >= 0 && n < 10 { // most values
		return append(dst, '0'+byte(n))
	}
	return strconv.AppendInt(dst, n, 10)
}

// String returns the size with its unit.
func (n Size) String() string { return string(n.append(nil)) }

func (n Size) append(dst []byte) []byte {
	const units = "BKMGTP"
	if n < 1024 {
		return append(appendInt(dst, int64(n)), units[0])
	}
	f, unit := float64(n), 0
	for f >= 1024 && unit < len(units)-1 {
		f /= 1024
		unit++
	}
	return append(strconv.AppendFloat(dst, f, 'f', 2, 64), units[unit])
}
