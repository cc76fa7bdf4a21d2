//go:build unix

package safefile

import (
	"os"
	"syscall"
)

// keepOwner gives f the owner of another file. Only root may; for others both are the same already.
func keepOwner(f *os.File, old os.FileInfo) {
	if st, ok := old.Sys().(*syscall.Stat_t); ok {
		_ = f.Chown(int(st.Uid), int(st.Gid))
	}
}
