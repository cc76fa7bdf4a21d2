package daemon

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// releaseProgramPages takes the pages of the binary out of the process's resident memory. The
// initialization of packages has touched most of them, also those of etcd and of the relay's
// libraries, which a server may never use again. The pages stay in the page cache, and the kernel
// maps each one again when it is used.
func releaseProgramPages() {
	program, _ := os.Executable() // without /proc, nothing is released
	smaps, _ := os.ReadFile("/proc/self/smaps")
	for _, m := range unchangedMappings(string(smaps), program) {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.start, m.end-m.start, unix.MADV_DONTNEED) // fails for locked memory
	}
}

type mapping struct{ start, end uintptr }

// unchangedMappings returns the read-only mappings of a file in which every page is the file's.
// The dynamic linker and debuggers change pages of read-only mappings, and MADV_DONTNEED would
// undo those changes.
func unchangedMappings(smaps, file string) (found []mapping) {
	var m mapping
	var candidate bool
	for line := range strings.Lines(smaps) {
		var next mapping
		var mode string
		if n, _ := fmt.Sscanf(line, "%x-%x %s", &next.start, &next.end, &mode); n == 3 {
			m, candidate = next, !strings.Contains(mode, "w") && strings.HasSuffix(line, " "+file+"\n") && file != ""
			continue
		}

		// Anonymous comes before Swap. Together they count the changed pages.
		switch name, size, _ := strings.Cut(line, ":"); name {
		case "Anonymous":
			candidate = candidate && strings.TrimSpace(size) == "0 kB"
		case "Swap":
			if candidate && strings.TrimSpace(size) == "0 kB" {
				found = append(found, m)
			}
		}
	}
	return found
}
