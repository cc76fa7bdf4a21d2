package listen

import "errors"

// mostHandles is how many handles a process can have on Windows. The limit can't be changed.
const mostHandles = 1 << 24

var systemFiles = fileLimit{
	get: func() (rlimit, error) { return rlimit{mostHandles, mostHandles}, nil },
	set: func(rlimit) error { return errors.ErrUnsupported },
}
