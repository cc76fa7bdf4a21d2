package longcopy

import "slices"

// CloneArgs returns a copy of the arguments of a request or an effect. The copy shares no memory
// with them.
func CloneArgs(args [][]byte) [][]byte {
	var k Kept
	return k.Keep(args)
}

// Kept is memory for a copy of arguments, which serves again for the next copy. The zero value is
// ready for use.
type Kept struct {
	Args [][]byte
	Text []byte // bytes of all arguments
}

// Keep returns a copy of args that is valid until the next call. Memory that is too small is
// replaced by just enough. No argument of the copy is nil, and none has spare capacity.
func (k *Kept) Keep(args [][]byte) [][]byte {
	size := 0
	for _, a := range args {
		size += len(a)
	}
	if k.Text == nil || cap(k.Text) < size {
		k.Text = make([]byte, 0, size)
	}

	k.Args = slices.Grow(k.Args[:0], len(args))[:len(args)]
	free, kept := k.Text[:size], k.Args
	for i, a := range args {
		end := Copy(free, a)
		kept[i], free = free[:end:end], free[end:]
	}
	return kept
}
