package unread

import (
	"time"

	"golang.org/x/sys/unix"
)

// queueOf asks the kernel about a socket. If the socket has been closed meanwhile, the answer means
// nothing, and its client is gone anyway.
func queueOf(fd int) socketQueue {
	bytes, err := unix.IoctlGetInt(fd, unix.SIOCOUTQ)
	if err != nil {
		return socketQueue{}
	}
	if bytes == 0 { // the client has taken everything, and waits for the server
		return socketQueue{timed: true}
	}
	q := socketQueue{bytes: int64(bytes)}
	if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
		q.idle, q.timed = time.Duration(info.Last_data_sent)*time.Millisecond, true
	}
	return q
}

// discardOnClose makes close reset the connection. After an error it closes as usual.
func discardOnClose(fd int) {
	_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
}
