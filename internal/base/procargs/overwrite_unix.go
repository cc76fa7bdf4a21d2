//go:build unix

package procargs

import "unsafe"

// overwrite changes an argument where the kernel has put it: on Unix, Go's os.Args are that memory.
// REQUIRES: arg is an element of os.Args.
func overwrite(arg string, from, to int) {
	b := unsafe.Slice(unsafe.StringData(arg), len(arg))
	for i := from; i < to; i++ {
		b[i] = '*'
	}
}
