package acl

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/kevydb/kevy/internal/base/ascii"
	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/resp"
)

// The subcommands of ACL that change no user. Each appends its reply to w.

const msgNotInteger = "ERR value is not an integer or out of range"

// Cat is ACL CAT [category]. It lists the categories, or the commands of one.
func Cat(w *resp.Writer, args [][]byte) {
	if len(args) > 3 {
		w.Error(command.SubcommandArgsError(args))
		return
	}
	names := Categories
	if len(args) == 3 {
		name := ascii.Lower(args[2])
		if !slices.Contains(Categories, name) {
			w.Error(fmt.Sprintf("ERR Unknown category '%.128s'", args[2]))
			return
		}
		names = nil
		for _, row := range command.All() {
			if row.HasCategory(name) {
				names = append(names, row.Name)
			}
		}
	}
	w.Array(len(names))
	for _, name := range names {
		w.BulkString(name)
	}
}

// GetUser is ACL GETUSER name. The passwords in the reply are SHA-256 hashes.
func (us *Users) GetUser(w *resp.Writer, args [][]byte) {
	account := us.Find(string(args[2]))
	if account == nil {
		w.Null()
		return
	}

	u := account.User()
	w.Map(6)
	w.BulkString("flags")
	flags := u.Flags()
	w.Set(len(flags))
	for _, f := range flags {
		w.BulkString(f)
	}

	w.BulkString("passwords")
	w.Array(len(u.Passwords))
	for _, p := range u.Passwords {
		w.BulkString(p)
	}

	// The first selector has the user's own rules. Its three fields are part of the outer map.
	selectors := u.Selectors()
	writePermissions(w, selectors[0])
	w.BulkString("selectors")
	w.Array(len(selectors) - 1)
	for _, p := range selectors[1:] {
		w.Map(3)
		writePermissions(w, p)
	}
}

func writePermissions(w *resp.Writer, p Permissions) {
	w.BulkString("commands")
	w.BulkString(p.Commands)
	w.BulkString("keys")
	w.BulkString(p.Keys)
	w.BulkString("channels")
	w.BulkString(p.Channels)
}

// GenPass is ACL GENPASS [bits].
func GenPass(w *resp.Writer, args [][]byte) {
	bits := int64(256)
	if len(args) > 3 {
		w.Error(command.SubcommandArgsError(args))
		return
	}
	if len(args) == 3 {
		n, ok := command.ParseInt(args[2])
		if !ok {
			w.Error(msgNotInteger)
			return
		}
		bits = n
	}
	if bits <= 0 || bits > 4096 {
		w.Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")
		return
	}

	chars := (bits + 3) / 4
	raw := make([]byte, (chars+1)/2)
	_, _ = rand.Read(raw) // never fails
	w.BulkString(hex.EncodeToString(raw)[:chars])
}

// DryRun is ACL DRYRUN user command [arg ...]. It checks permissions and runs nothing.
func (us *Users) DryRun(w *resp.Writer, args [][]byte) {
	account := us.Find(string(args[2]))
	if account == nil {
		w.Error(fmt.Sprintf("ERR User '%s' not found", args[2]))
		return
	}

	request := args[3:]
	row := command.Lookup(request[0])
	if row != nil && len(row.Sub) > 0 && len(request) > 1 {
		row = row.Subcommand(request[1])
	}
	if row == nil {
		w.Error(fmt.Sprintf("ERR Command '%s' not found", request[0]))
		return
	}
	if !row.ArityOK(len(request)) {
		w.Error(command.ArityError(row))
		return
	}

	// A denial is the answer to the question, so it is a string and no error. It is not logged.
	u := account.User()
	if why, at := u.Check(row, request); why != Granted {
		w.BulkString(u.Explain(why, row, request, at, true))
		return
	}
	w.OK()
}

// Command is ACL LOG [count | RESET]. It replies the newest denials first. now is in unix ms.
func (l *Log) Command(w *resp.Writer, args [][]byte, now int64) {
	count := int64(10)
	switch {
	case len(args) > 3:
		w.Error(command.SubcommandArgsError(args))
		return
	case len(args) == 3 && ascii.Lower(args[2]) == "reset":
		l.Reset()
		w.OK()
		return
	case len(args) == 3:
		n, ok := command.ParseInt(args[2])
		if !ok {
			w.Error(msgNotInteger)
			return
		}
		count = max(0, n) // as in Redis, a negative count is no error
	}

	// An entry stands for repeated denials of one kind, and its age is that of the last one.
	entries := l.Last(int(min(count, 1<<30)))
	w.Array(len(entries))
	for i := range entries {
		e := &entries[i]
		w.Map(10)
		w.BulkString("count")
		w.Int(int64(e.Count))
		for _, f := range [][2]string{
			{"reason", e.Reason.String()}, {"context", string(e.Context)}, {"object", e.Object}, {"username", e.Username},
		} {
			w.BulkString(f[0])
			w.BulkString(f[1])
		}
		w.BulkString("age-seconds")
		w.Double(float64(now-e.Updated) / 1000)
		w.BulkString("client-info")
		w.BulkString(e.Client)
		w.BulkString("entry-id")
		w.Int(e.ID)
		w.BulkString("timestamp-created")
		w.Int(e.Created)
		w.BulkString("timestamp-last-updated")
		w.Int(e.Updated)
	}
}
