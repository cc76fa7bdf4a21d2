package identity

import (
	"io/fs"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// BootID returns a text that changes whenever the kernel starts, or "" if the system has none.
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // only Linux has the file
	// failpoint: boot-id
	return strings.TrimSpace(string(id))
}

func inodeOf(path string) (uint64, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return 0, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return st.Ino, nil
}
