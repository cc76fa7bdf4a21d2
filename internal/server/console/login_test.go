package console

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestHiddenTabIsNoUse: the requests of a hidden tab don't prolong a login, and other requests do.
func TestHiddenTabIsNoUse(t *testing.T) {
	for value, stays := range map[string]bool{"1": true, background: false} {
		synctest.Test(t, func(t *testing.T) {
			var ls logins
			r := httptest.NewRequest(http.MethodPost, "/run", http.NoBody)
			r.Header.Set(header, value)
			r.AddCookie(&http.Cookie{Name: cookieName(r), Value: ls.add("ada", "secret")})
			known := false
			for range 2 {
				time.Sleep(unusedTime * 2 / 3)
				_, _, known = ls.of(r)
			}
			if known != stays {
				t.Errorf("with the header %q the login stays: %t", value, known)
			}
		})
	}
}

// TestOnlyARefusalEndsALogin: each request sends AUTH, which can also fail with the right password.
func TestOnlyARefusalEndsALogin(t *testing.T) {
	for name, tc := range map[string]struct {
		reply string // to AUTH; without one, the browser cancels the request
		stays bool
	}{
		"the page is reloaded":     {"", true},
		"the server is full":       {"-ERR max number of clients reached\r\n", true},
		"the password has changed": {"-WRONGPASS invalid username-password pair\r\n", false},
		"protected mode":           {"-DENIED protected mode\r\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			near, far := net.Pipe()
			defer far.Close()
			if tc.reply == "" {
				cancel()
			} else {
				go func() { _, _ = io.WriteString(far, tc.reply) }()
			}

			c := New(func(_, _ net.Addr) net.Conn { return near }, nil)
			r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/run", strings.NewReader(`{"commands":[["INFO"]]}`))
			r.Header.Set(header, "1")
			r.AddCookie(&http.Cookie{Name: cookieName(r), Value: c.logins.add("ada", "secret")})
			w := httptest.NewRecorder()
			c.ServeHTTP(w, r)

			want := http.StatusUnauthorized // the page opens the login form
			if tc.stays {
				want = http.StatusBadGateway
			}
			if _, _, known := c.logins.of(r); known != tc.stays || w.Code != want {
				t.Errorf("the login stays: %t, with status %d; want %t and %d", known, w.Code, tc.stays, want)
			}
		})
	}
}
