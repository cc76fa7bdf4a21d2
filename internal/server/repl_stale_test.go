package server

import (
	"strings"
	"testing"
)

// TestStaleReplica checks that neither transactions nor scripts show the data of a replica that has
// no link, if replica-serve-stale-data is no.
func TestStaleReplica(t *testing.T) {
	primary, replica := start(t, testOptions{}), start(t, testOptions{})
	primary.client().want("CONFIG SET requirepass unknown", "+OK")
	c, admin := replica.client(), replica.client()
	c.want("MULTI", "+OK")
	c.want("GET k", "+QUEUED")
	admin.want("CONFIG SET replica-serve-stale-data no", "+OK")
	admin.want("REPLICAOF 127.0.0.1 "+primary.port(), "+OK")
	c.want("EXEC", "-EXECABORT Transaction discarded because of: "+msgStale)

	const allowed = "#!lua flags=no-writes,allow-stale\n"
	for script, want := range map[string]string{
		"return redis.call('get', 'k')":                msgStale,
		"#!lua flags=no-writes\nreturn 1":              msgStale,
		allowed + "return redis.call('get', 'k')":      "ERR Can not execute the command on a stale replica",
		allowed + "return redis.call('echo', 'hello')": "hello",
	} {
		if r, err := c.Do("EVAL", script, "0"); err != nil || !strings.HasPrefix(r.Text(), want) {
			t.Errorf("%q: %s, %v; want %s", script, show(&r), err, want)
		}
	}
}
