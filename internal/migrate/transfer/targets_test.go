package transfer

import (
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidwall/redcon"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/resp"
)

// TestKeptConnections checks which calls share a connection, and what happens if a kept one fails.
// Only a new connection sends SELECT.
func TestKeptConnections(t *testing.T) {
	var mu sync.Mutex
	var seen []string
	var fault string // what the target does with the next request
	addr := serve(t, func(c redcon.Conn, cmd redcon.Command) {
		mu.Lock()
		defer mu.Unlock()
		seen = append(seen, string(cmd.Args[0]))
		switch fault {
		case "":
			c.WriteString("OK")
		case "refuse":
			c.WriteError("NO")
		case "close":
			_ = c.Close()
		}
		fault = ""
	})
	eng := newEngine(t)
	var targets Targets
	defer targets.Close()

	const refused = "-ERR Target instance replied with error: NO"
	for i, step := range []struct {
		db                               int64
		password, fault, requests, reply string
		idle                             int
	}{
		{0, "p", "", "AUTH SELECT RESTORE", "+OK", 1},
		{0, "p", "", "AUTH RESTORE", "+OK", 1},
		{0, "", "", "SELECT RESTORE", "+OK", 2},
		{1, "", "", "SELECT RESTORE", "+OK", 3},
		{0, "", "refuse", "RESTORE", refused, 3},
		{0, "", "close", "RESTORE SELECT RESTORE", "+OK", 3},
		{0, "p", "close", "AUTH AUTH SELECT RESTORE", "+OK", 3},
		{0, "p", "refuse", "AUTH", refused, 2},
		{0, "", "silence", "", "-" + msgIO, 1},
	} {
		mu.Lock()
		seen, fault = nil, step.fault
		mu.Unlock()
		r := Request{Keys: [][]byte{{'a'}}, ToDB: step.db, Copy: true}
		r.Addr, r.Password = addr, step.password
		if r.Timeout = time.Minute; step.fault == "silence" {
			r.Timeout = time.Millisecond
		}
		var w resp.Writer
		targets.Run(t.Context(), eng, r, &w, new(engine.Ticket))

		mu.Lock()
		requests, reply := strings.Join(seen, " "), strings.TrimSpace(string(w.Buf))
		mu.Unlock()
		if reply != step.reply || step.requests != "" && requests != step.requests || targets.Len() != step.idle {
			t.Fatalf("step %d: %q after %q, %d idle; want %+v", i, reply, requests, targets.Len(), step)
		}
	}
}

// TestIdleLimits checks that the number of idle connections and their time are limited.
func TestIdleLimits(t *testing.T) {
	var targets Targets
	began := time.Now()
	for db := range int64(maxIdle + 1) {
		near, _ := net.Pipe()
		targets.put(route{db: db}, client.New(near))
	}
	targets.Expire(began)
	if targets.Len() != maxIdle || targets.take(route{db: 0}) != nil {
		t.Errorf("%d idle connections, or the oldest one stayed", targets.Len())
	}
	if targets.Expire(time.Now().Add(maxIdleTime)); targets.Len() != 0 {
		t.Errorf("%d connections did not expire", targets.Len())
	}
}
