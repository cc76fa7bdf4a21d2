package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/client"
)

// answering returns an endpoint whose server sends reply to the first request. The channel gets
// the dialed address and that request, when the client has closed the connection.
func answering(reply string) (client.Endpoint, <-chan string) {
	seen := make(chan string, 1)
	dial := func(_ context.Context, addr string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			request := make([]byte, 100)
			n, _ := far.Read(request)
			_, _ = io.WriteString(far, reply)
			_, _ = io.Copy(io.Discard, far)
			seen <- addr + " " + strings.Join(strings.Fields(string(request[:n])), " ")
		}()
		return near, nil
	}
	return client.Endpoint{Addr: "one:1", Password: "pw", Dial: dial}, seen
}

func TestConnectLogsIn(t *testing.T) {
	e, seen := answering("+OK\r\n")
	c, err := e.ConnectTo(t.Context(), "two:2")
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	if got := <-seen; got != "two:2 *3 $4 AUTH $7 default $2 pw" {
		t.Errorf("the server got %q", got)
	}
}

func TestConnectClosesAfterARefusal(t *testing.T) {
	e, seen := answering("-WRONGPASS no\r\n")
	_, err := e.Connect(t.Context())
	want := "one:1: logging in: WRONGPASS no (no user is named, so the login was that of the user default)"
	if !errors.Is(err, client.Error("WRONGPASS no")) || err.Error() != want {
		t.Errorf("got %v", err)
	}
	<-seen
}

func TestConnectEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		e, seen := answering("")
		began := time.Now()
		if _, err := e.Connect(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Second {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
		<-seen
	})
}
