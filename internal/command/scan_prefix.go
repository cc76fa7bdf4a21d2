package command

// PatternPrefix returns the text with which all keys that match a glob pattern begin.
func PatternPrefix(pattern string) string {
	prefix, _ := literalPrefix([]byte(pattern))
	return string(prefix)
}
