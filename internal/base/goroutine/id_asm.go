//go:build amd64 || arm64

package goroutine

const idIsCheap = true

// currentID returns the address of the runtime's descriptor of the running goroutine. The
// descriptor never moves. Nothing is read from it, so its layout may change.
func currentID() uint64
