package log

import "golang.org/x/sys/cpu"

// hasShortCRC says that the processor has the instruction that shortCRC needs.
var hasShortCRC = cpu.X86.HasSSE42

// shortCRC returns the CRC32C that continues from crc over the eight bytes of v, then over b. For a
// hundred bytes it takes half the instructions of hash/crc32, which first aligns its reads.
//
//go:noescape
func shortCRC(crc uint32, v uint64, b []byte) uint32
