//go:build !unix

package procargs

// overwrite does nothing: elsewhere the arguments are a copy.
func overwrite(string, int, int) {}
