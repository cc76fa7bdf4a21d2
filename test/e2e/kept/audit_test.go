package kept

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

func TestLogNamesWho(t *testing.T) {
	tier.Long(t)
	server := start(t)
	server.Do("ACL", "SETUSER", "app", "on", ">hunter2", "~*", "+@all")
	server.Do("AUTH", "app", "hunter2")
	before := server.write("hunter2")
	for _, line := range []string{
		"FLUSHALL", "MULTI", "FLUSHDB ASYNC", "CONFIG SET timeout 77", "EXEC", "EVAL redis.call('FLUSHALL','SYNC') 0",
		"PAST.UNDO SINCE -1h DRYRUN", "PAST.RESTORE " + before.ms() + " KEY hunter2", "PAST.FORGET BEFORE latest",
		"CONFIG SET archive-keep-time 1s masterauth hunter2", "CONFIG SET hunter2 requirepass", "ACL SETUSER x hunter2",
		"ACL DELUSER x\nforged", "REPLICAOF NO ONE", "FAILOVER", "HELLO 2 AUTH nobody\nforged hunter2",
	} {
		wire.Text(t, server.Conn, strings.Split(line, " ")...)
	}
	for range 100 {
		wire.Text(t, server.Conn, "AUTH", "app", "hunter22")
	}
	server.Do("CONFIG", "SET", "loglevel", "warning")
	must(t, server.Stop())

	const app = ` user=app addr=127\.0\.0\.1:\d+ client="" args=`
	text := server.Log()
	for _, want := range []string{
		`"ACL SETUSER" user=default .*"app on \(redacted\) ~\* \+@all" result=ok`,
		`FLUSHALL` + app + `"" result=ok`, `FLUSHDB` + app + `ASYNC`, `FLUSHALL` + app + `SYNC`,
		`PAST.UNDO` + app + `.*DRYRUN`, `PAST.RESTORE` + app, `PAST.FORGET` + app + `"BEFORE latest"`,
		`"CONFIG SET"` + app + `"timeout 77"`, `"CONFIG SET"` + app + `"archive-keep-time 1s masterauth \(redacted\)"`,
		`"CONFIG SET"` + app + `"" result=ERR`, `"CONFIG SET"` + app + `"loglevel warning"`,
		`"ACL DELUSER"` + app, `REPLICAOF` + app + `"NO ONE"`, `FAILOVER` + app,
		`"failed login" user=\(redacted\) addr=127`, `"failed login" user=\* addr=127.0.0.1 more=81`,
	} {
		if n := len(regexp.MustCompile("msg=audit event="+want).FindAllString(text, -1)); n != 1 {
			t.Errorf("%d lines match %s", n, want)
		}
	}
	if t.Failed() || strings.Contains(text, "hunter2") || strings.Contains(text, "\nforged") {
		t.Errorf("the log lacks a line, or has a secret or a forged line:\n%s", text)
	}
}
