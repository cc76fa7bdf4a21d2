package resp

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// hungUp asks the kernel whether the peer of a socket has closed the connection. If the socket was
// closed here meanwhile, the answer means nothing; the handler learns of that by Closed.
func hungUp(fd int) bool {
	p, now := unix.PollFd{Fd: int32(fd), Events: unix.POLLRDHUP}, unix.Timespec{}
	n, _, errno := unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&p)), 1, uintptr(unsafe.Pointer(&now)), 0, 0, 0)
	return errno == 0 && n > 0 && p.Revents&(unix.POLLRDHUP|unix.POLLHUP|unix.POLLERR) != 0
}
