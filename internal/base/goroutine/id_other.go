//go:build !amd64 && !arm64

package goroutine

const idIsCheap = false

func currentID() uint64 { return idFromStack() }
