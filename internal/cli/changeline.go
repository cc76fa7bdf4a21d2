package cli

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/feed/oldvalue"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/relay"
)

// change is one line in the output of kevy feed tail and kevy log dump.
type change struct {
	ReplicaGroup string `json:"replica_group,omitempty"` // only of a cluster

	Shard      int      `json:"shard"`
	Generation uint64   `json:"generation"`
	Offset     int64    `json:"offset"`
	DB         int      `json:"db,omitempty"`
	Time       int64    `json:"time"` // unix ms
	Cause      string   `json:"cause"`
	User       string   `json:"user,omitempty"`
	Client     string   `json:"client,omitempty"`
	Address    string   `json:"address,omitempty"`
	Command    string   `json:"command,omitempty"`     // that was typed; Argv is its effect
	Group      []int64  `json:"group,omitempty"`       // first and last offset
	First      *uint64  `json:"group_first,omitempty"` // in a dump: first offset of the group
	Txn        uint64   `json:"txn,omitempty"`
	Sum        int64    `json:"sum,omitempty"` // checksum, for --from
	Argv       []string `json:"argv"`
	// Raw has the arguments as base64, if one of them is not valid UTF-8.
	Raw [][]byte `json:"argv_base64,omitempty"`

	// Old is what the change has replaced, as JSON. OldOmitted is the size of a value that was too
	// large.
	Old        any   `json:"old,omitempty"`
	OldOmitted int64 `json:"old_omitted,omitempty"`
}

// setOld adds an old value, which may be nil.
func (c *change) setOld(v *oldvalue.Value) {
	if v == nil {
		return
	}
	if c.OldOmitted = v.Omitted; v.Omitted == 0 {
		c.Old = json.RawMessage(relay.AppendOld(nil, v))
	}
}

// line formats the change for people or as a JSON object.
func (c *change) line(asJSON bool) (string, error) {
	if !asJSON {
		return c.text(), nil
	}
	for _, a := range c.Argv {
		if !utf8.ValidString(a) {
			for _, a := range c.Argv {
				c.Raw = append(c.Raw, []byte(a))
			}
			break
		}
	}
	data, err := json.Marshal(c)
	return string(data), err
}

// text formats the change for people: shard, cursor, time, cause, author, database, command, effect
// and old value. The cause is left out if it is "client", the database if it is 0, a name if it is
// empty, and the command if it is the effect's verb.
func (c *change) text() string {
	var b strings.Builder
	if c.ReplicaGroup != "" {
		b.WriteString(c.ReplicaGroup + "/")
	}
	fmt.Fprintf(&b, "%d %d:%d %s", c.Shard, c.Generation, c.Offset,
		time.UnixMilli(c.Time).UTC().Format("2006-01-02T15:04:05.000Z"))
	if c.Cause != "client" {
		b.WriteString(" (" + c.Cause + ")")
	}
	if c.Address != "" {
		b.WriteString(" (address " + c.Address + ")")
	}
	if c.User != "" {
		fmt.Fprintf(&b, " (user %q)", c.User)
	}
	if c.Client != "" {
		fmt.Fprintf(&b, " (client %q)", c.Client)
	}
	if c.DB != 0 {
		fmt.Fprintf(&b, " (database %d)", c.DB)
	}
	if len(c.Argv) > 0 && history.SaysMore(c.Command, c.Argv[0]) {
		b.WriteString(" (command " + c.Command + ")")
	}
	for i, a := range c.Argv {
		if i == 0 {
			b.WriteString(" " + a)
			continue
		}
		b.WriteString(" " + strconv.Quote(a))
	}
	if c.OldOmitted > 0 {
		fmt.Fprintf(&b, " (old: %d bytes, omitted)", c.OldOmitted)
	} else if c.Old != nil {
		fmt.Fprintf(&b, " (old: %s)", printable(fmt.Sprintf("%s", c.Old)))
	}
	return b.String()
}

// printable escapes the characters of a JSON text that could control a terminal.
func printable(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strconv.IsPrint(r) {
			b.WriteRune(r)
			continue
		}
		b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
	}
	return b.String()
}
