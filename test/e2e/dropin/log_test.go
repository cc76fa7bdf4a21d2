package dropin

import (
	"strings"
	"testing"
)

func TestLogOfANewServer(t *testing.T) {
	v := newVolume(t)
	v.start(kevyAs(t, "redis-server"))
	runClient(t, kevyAs(t, "redis-cli"), v.port, "",
		"SET k v\nCLIENT KILL ID 999\nCLIENT PAUSE 0\nFUNCTION DELETE lib\nSHUTDOWN\n")
	<-v.ended
	for _, command := range []string{"CLIENT KILL", "CLIENT PAUSE", "FUNCTION DELETE", "SHUTDOWN"} {
		v.wantLog(command + `" user=default`)
	}
	if strings.Contains(v.log.String(), "older versions") {
		t.Error(v.log)
	}
}
