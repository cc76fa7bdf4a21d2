package resp

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// hungUp asks the kernel whether the peer of a socket has closed the connection. If the socket was
// closed here meanwhile, the answer means nothing; the handler learns of that by Closed.
func hungUp(fd int) bool {
	// While another thread is writing to the socket, TCP sets arriving packets aside, and poll does
	// not see them. A client can read that very reply and close while the writer is preempted.
	// SIOCINQ takes the socket's lock, so it returns only after those packets have been processed.
	_, _ = unix.IoctlGetInt(fd, unix.SIOCINQ)

	p, now := unix.PollFd{Fd: int32(fd), Events: unix.POLLRDHUP}, unix.Timespec{}
	n, _, errno := unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&p)), 1, uintptr(unsafe.Pointer(&now)), 0, 0, 0)
	return errno == 0 && n > 0 && p.Revents&(unix.POLLRDHUP|unix.POLLHUP|unix.POLLERR) != 0
}
