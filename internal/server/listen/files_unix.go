//go:build unix

package listen

import "golang.org/x/sys/unix"

// convert stores a number in a field of another integer type.
func convert[To, From int64 | uint64](to *To, from From) { *to = To(from) }

var systemFiles = fileLimit{
	get: func() (r rlimit, err error) {
		var sys unix.Rlimit
		err = unix.Getrlimit(unix.RLIMIT_NOFILE, &sys)
		convert(&r.Cur, sys.Cur)
		convert(&r.Max, sys.Max)
		return r, err
	},
	set: func(r rlimit) error {
		var sys unix.Rlimit
		convert(&sys.Cur, r.Cur)
		convert(&sys.Max, r.Max)
		return unix.Setrlimit(unix.RLIMIT_NOFILE, &sys)
	},
}
