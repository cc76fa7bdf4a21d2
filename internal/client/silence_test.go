package client

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestLimitCountsSilence has a server that sends a byte a second. A dot is a second without one.
func TestLimitCountsSilence(t *testing.T) {
	for script, want := range map[string]error{
		"+hello\r\n+done\r\n":             nil,
		"+hello\r\n\n\n\n\n\n\n+done\r\n": nil,
		"-ERR syntax\r\n.......+done\r\n": nil,
		"+hello\r\n\n\n........+done\r\n": os.ErrDeadlineExceeded,
		"........":                        os.ErrDeadlineExceeded,
	} {
		synctest.Test(t, func(t *testing.T) {
			near, server := net.Pipe()
			go func() { // it takes the long request slowly too
				for err := error(nil); err == nil; time.Sleep(time.Second) {
					_, err = io.CopyN(io.Discard, server, bufferSize)
				}
			}()
			go func() {
				for _, b := range []byte(script) {
					if time.Sleep(time.Second); b != '.' {
						_, _ = server.Write([]byte{b})
					}
				}
			}()
			arg := "short"
			if want == nil {
				arg = strings.Repeat("x", 5*bufferSize)
			}
			if got, err := New(near).DoLong(3*time.Second, "WORK", arg); !errors.Is(err, want) || (err == nil && got != "done") {
				t.Errorf("%q: %v, %v", script, got, err)
			}
			_ = near.Close()
			time.Sleep(time.Minute)
		})
	}
}
