package identity

import "golang.org/x/sys/unix"

// birthOf returns when a file was created, in unix nanoseconds, or 0 if that is not known.
func birthOf(path string) int64 {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &st) != nil || st.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return st.Btime.Sec*1e9 + int64(st.Btime.Nsec)
}
