package server

import (
	"math"
	"time"

	"golang.org/x/sys/unix"
)

// socketStalled returns for how long the peer of a TCP socket has taken none of the bytes that wait
// for it. The loop can't tell, because the kernel wakes it only when a third of the socket's buffer
// is free. The result for another kind of socket is the longest duration.
func socketStalled(fd int) time.Duration {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	switch {
	case err != nil:
		return math.MaxInt64
	case info.Unacked == 0 && info.Notsent_bytes == 0: // the peer waits for the server
		return 0
	}
	return time.Duration(info.Last_data_sent) * time.Millisecond
}
