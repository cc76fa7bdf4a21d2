package redisstream

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/relay/sink"
)

func TestURLs(t *testing.T) {
	for text, want := range map[string]string{
		"redis://host": "host:6379 0 r {r}:position:r",
		"rediss://u:hunter2@[::1]:7/12?stream=a:b":  "[::1]:7 12 a:b {a:b}:position:r TLS ::1",
		"redis://host/?stream=x{tag}y&maxlen=10":    "x{tag}y x{tag}y:position-of:r",
		"redis://:hunter2@":                         "no host",
		"redis://:hunter2@host/orders":              "?stream=",
		"redis://:hunter2@host?stream=":             "empty",
		"redis://:hunter2@host?stream={}a":          "needs a hash tag",
		"redis://:hunter2@host?maxlen=0":            "at least 1",
		"redis://:hunter2@host?max=1":               `unknown option "max"`,
		"redis://:hunter2@host?password=hunter2%zz": "malformed",
	} {
		u, err := url.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		c, err := parseTarget(sink.Target{URL: u, Name: "r"})
		got := fmt.Sprintf("%s %d %s %s", c.server.Addr, c.db, c.stream, c.positionKey)
		if c.tls != nil {
			got += " TLS " + c.tls.ServerName
		}
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestCANeedsTLS(t *testing.T) {
	_, err := Kind.Open(sink.Target{URL: &url.URL{Scheme: "redis", Host: "host"}, Name: "r", TLS: &tls.Config{}})
	if err == nil || !strings.Contains(err.Error(), "rediss") {
		t.Errorf("got %v", err)
	}
}

func TestErrorClasses(t *testing.T) {
	for err, want := range map[error]error{
		io.ErrUnexpectedEOF: nil,
		client.Error("BUSY Redis is busy running a script"):     nil,
		client.Error("MISCONF Errors writing to the AOF file"):  nil,
		client.Error("ERR max number of clients reached"):       nil,
		client.Error("ERR Protocol error: invalid bulk length"): sink.ErrRejected,
		client.Error("MOVED 3999 127.0.0.1:6381"):               sink.ErrPermanent,
		client.Error("ERR unknown command 'EVAL'"):              sink.ErrPermanent,
	} {
		got := classify(err)
		for _, class := range []error{sink.ErrRejected, sink.ErrPermanent} {
			if errors.Is(got, class) != (class == want) {
				t.Errorf("%v: got %v, want the class %v", err, got, want)
			}
		}
	}
}
