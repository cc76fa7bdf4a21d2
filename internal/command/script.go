package command

import "github.com/kevydb/kevy/internal/base/ascii"

// scriptKeys finds the keys of EVAL script numkeys key... and similar commands, which may have no
// keys.
func scriptKeys(args [][]byte, pos []int) ([]int, bool) {
	if len(args) < 3 {
		return pos, false
	}
	n, ok := ParseInt(args[2])
	if !ok || n < 0 || n > int64(len(args)-3) {
		return pos, false
	}
	for i := range int(n) {
		pos = append(pos, 3+i)
	}
	return pos, true
}

// MatchFold reports whether s matches a pattern of KEYS when the case of letters is ignored.
func MatchFold(pattern, s []byte) bool {
	return glob([]byte(ascii.Lower(pattern)), []byte(ascii.Lower(s)))
}
