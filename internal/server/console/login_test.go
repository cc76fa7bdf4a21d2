package console

import (
	"net/http"
	"net/http/httptest"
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
