package clientinfo

import (
	"bytes"
	"fmt"
	"testing"
	"time"
)

func TestFilters(t *testing.T) {
	now := time.Now()
	clients := []Info{
		{ID: 1, Addr: "10.0.0.1:5", Name: "web", User: "app", Queued: -1, Created: now.Add(-2 * time.Hour), Active: now},
		{ID: 2, Addr: "10.0.0.1:6", User: "default", DB: 1, Subs: [3]int{0, 1, 0}, Created: now, Active: now},
		{ID: 3, Addr: "10.0.0.2:5", User: "default", Queued: -1, Replica: true, Created: now, Active: now},
	}
	p := Parser{Databases: 2, HasUser: func(name string) bool { return name == "app" || name == "default" }}
	for line, want := range map[string]string{
		"id 3 1 not-type slave":    "[1]",
		"ip 10.0.0.1 not-user app": "[2]",
		"db 0 db 1":                "[2]", // the last one counts
		"flags xP":                 "[2]",
		"maxage 3600":              "[1]",
		"name ":                    "[]", // an empty name is not that of the unnamed clients
		"name web not-name web":    "[]",
		"user nobody":              "ERR No such user 'nobody'",
		"not-db 2":                 "ERR NOT-DB number should be between 0 and 1",
		"type other":               "ERR Unknown client type 'other'",
		"not-idle 1":               msgSyntax,
		"skipme maybe":             msgSyntax,
		"id 1 name":                msgSyntax,
	} {
		f, got := p.Parse(bytes.Split([]byte(line), []byte(" ")))
		if got == "" {
			var ids []uint64
			for i := range clients {
				if f.Matches(&clients[i]) {
					ids = append(ids, clients[i].ID)
				}
			}
			got = fmt.Sprint(ids)
		}
		if got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}
