package server

import (
	"strconv"
	"time"
)

// timeCommand is TIME. Inside a transaction or script the time stands still.
func timeCommand(s *session, _ [][]byte) {
	us := time.Now().UnixMicro()
	if s.inGroup != nil {
		us = s.inGroup.Now * 1000
	} else if clock := s.srv.opt.Clock; clock != nil {
		us = clock().UnixMicro()
	}
	s.w.Array(2)
	s.w.BulkString(strconv.FormatInt(us/1e6, 10))
	s.w.BulkString(strconv.FormatInt(us%1e6, 10))
}
