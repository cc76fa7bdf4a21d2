package server

import "testing"

// loggedIn returns a client of a new user with these rules.
func (s *testServer) loggedIn(rules string) *client {
	s.t.Helper()
	c := s.client()
	c.want("ACL SETUSER u reset on >pw "+rules, "+OK")
	c.want("AUTH u pw", "+OK")
	return c
}

// TestKeywordsAreASCII sends PREFIX with a dotless i, which Unicode's upper case makes an I.
func TestKeywordsAreASCII(t *testing.T) {
	s := start(t, testOptions{history: true})
	s.client().want("SET other:1 secret", "+OK")
	c := s.loggedIn("~app:* +@all")
	for _, request := range []string{"FEED.FOLLOW @0", "FEED.READ 0 1 0", "FEED.SCAN 0 a", "PAST.DIFF empty latest"} {
		c.want(request+" PREFIX app: prefıx other:", "-ERR syntax error*")
		c.want(request+" PREFIX app: pReFiX other:", "-NOPERM*")
		c.want(request+" COUNT x PREFIX app:", "-ERR invalid COUNT")
	}
}
