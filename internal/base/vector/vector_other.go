//go:build !amd64

package vector

// Only the portable loops run.
var hasAVX2, hasAVX512 = false, false

func onesCountBlocks([]byte) (n int64, done int)    { return 0, 0 }
func combineBlocks(_ Op, _, _, _ []byte) (done int) { return 0 }
func maxSixesBlocks(_, _ []byte) (done int)         { return 0 }
func packSixesBlocks(_, _ []byte) (done int)        { return 0 }
