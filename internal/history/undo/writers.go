package undo

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/log"
)

// senderOf returns the sender of a frame. A frame without an author is of the user "default".
func senderOf(f *log.Frame) history.Sender {
	by := history.SenderOf(f)
	by.User = cmp.Or(by.User, "default")
	return by
}

// namesWriters reports whether the request says whose changes it means.
func (q *Request) namesWriters() bool {
	return len(q.Clients)+len(q.Users)+len(q.Addrs) > 0 || q.Unnamed
}

// selects reports whether the request means a sender.
func (q *Request) selects(by history.Sender) bool {
	anyClient := len(q.Clients) == 0 && !q.Unnamed
	client := anyClient || (q.Unnamed && by.Client == "") || hasName(q.Clients, by.Client)
	return client && (len(q.Users) == 0 || hasName(q.Users, by.User)) && (len(q.Addrs) == 0 || hasAddr(q.Addrs, by))
}

func hasName(wanted []string, logged string) bool {
	return slices.ContainsFunc(wanted, func(name string) bool { return sameName(name, logged) })
}

// sameName reports whether a frame has the wanted name, or one that it matches as a glob pattern.
// Frames keep only the beginning of a long name, in whole characters.
func sameName(wanted, logged string) bool {
	shortened := len(wanted) > log.MaxName && len(logged) > log.MaxName-utf8.UTFMax
	return wanted == logged || (shortened && strings.HasPrefix(wanted, logged)) ||
		command.Match([]byte(wanted), []byte(logged))
}

// Addr selects writers by their address.
type Addr struct {
	text    string
	network netip.Prefix // invalid if the text is a pattern or NoAddr
	port    uint16       // 0: any
}

// NoAddr selects the writers without an address, such as the clients of a Unix socket.
const NoAddr = "none"

// ParseAddr reads a host, a connection, a network, a glob pattern or NoAddr.
func ParseAddr(text string) (Addr, error) {
	if strings.EqualFold(text, NoAddr) {
		return Addr{text: NoAddr}, nil
	}

	only := func(ip netip.Addr) netip.Prefix { return netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen()) }
	if conn, err := netip.ParseAddrPort(text); err == nil {
		return Addr{text, only(conn.Addr()), conn.Port()}, nil
	}
	if ip, err := netip.ParseAddr(strings.Trim(text, "[]")); err == nil {
		return Addr{text: text, network: only(ip)}, nil
	}
	network, err := netip.ParsePrefix(text)
	if err != nil && !strings.ContainsAny(text, "*?[") {
		return Addr{}, fmt.Errorf("address %.64q: want one like 10.0.3.7, 10.0.3.7:51422, 10.0.3.0/24 or 10.0.3.*", text)
	}
	return Addr{text: text, network: network}, nil
}

func (a Addr) matches(by history.Sender) bool {
	if a.text == NoAddr {
		return !by.Addr.IsValid()
	}
	if a.network.IsValid() {
		return a.network.Contains(by.Addr.Addr()) && (a.port == 0 || a.port == by.Addr.Port())
	}
	return by.Addr.IsValid() && (sameName(a.text, by.Address()) || sameName(a.text, by.Host().Address()))
}

func hasAddr(wanted []Addr, by history.Sender) bool {
	return slices.ContainsFunc(wanted, func(a Addr) bool { return a.matches(by) })
}

// connection counts the frames of one sender in the span of an undo.
type connection struct {
	meant    bool  // the request selects the sender
	wrote    bool  // it has frames on the request's keys
	covered  int64 // the number of these; exact only in the sum of a host
	others   int64 // frames that are not selected
	selected []commandCount
}

// commandCount counts the selected changes of one typed command.
type commandCount struct {
	command log.Command
	changes int64
}

// addSelected moves frames from the others to the selected ones.
func (c *connection) addSelected(n commandCount, frames int) {
	c.others -= int64(frames)
	if i := slices.IndexFunc(c.selected, func(k commandCount) bool { return k.command == n.command }); i >= 0 {
		c.selected[i].changes += n.changes
	} else {
		c.selected = append(c.selected, n)
	}
}

// writers has the senders in the span of an undo.
type writers map[history.Sender]*connection

// Bounds of the senders that are counted, and of those that a result lists. Some programs open a
// connection for each request, or give each connection a name of its own.
const (
	mostCounted = 10_000
	mostListed  = 100
)

// of returns the counts of a sender. Once there are many senders, it counts only further ones that
// q names, and then the rest by host.
func (w writers) of(q *Request, by history.Sender) *connection {
	if c := w[by]; c != nil {
		return c
	}
	meant := q.selects(by)
	named := hasName(q.Users, by.User) || hasName(q.Clients, by.Client) || hasAddr(q.Addrs, by)
	switch {
	case len(w) < mostCounted, named && len(w) < 2*mostCounted:
		// There is room.
	case !meant:
		return new(connection)
	case len(w) < 3*mostCounted:
		by = by.Host()
	default:
		by = history.ManySenders
	}
	if w[by] == nil {
		w[by] = &connection{meant: meant}
	}
	return w[by]
}

// add adds the counts of another shard or leg.
func (w writers) add(other writers) {
	for by, c := range other {
		sum := w[by]
		if sum == nil {
			w[by] = c
			continue
		}
		sum.wrote = sum.wrote || c.wrote
		sum.covered += c.covered
		sum.others += c.others
		for _, n := range c.selected {
			sum.addSelected(n, 0)
		}
	}
}

// explain tells in a result whose changes are selected. It also tells which of the request's names
// match nobody, and then who has written.
func (w writers) explain(q *Request, r *Result) {
	// The caller learns only about those who have written the keys of the request.
	maps.DeleteFunc(w, func(_ history.Sender, c *connection) bool { return !c.wrote })
	r.Selected = w.selected()

	senders := slices.Collect(maps.Keys(w))
	check := func(name string, matches func(history.Sender) bool) {
		if !slices.ContainsFunc(senders, matches) {
			r.UnknownNames = append(r.UnknownNames, name)
		}
	}
	for _, name := range q.Clients {
		check(name, func(by history.Sender) bool { return sameName(name, by.Client) })
	}
	for _, name := range q.Users {
		check(name, func(by history.Sender) bool { return sameName(name, by.User) })
	}
	for _, addr := range q.Addrs {
		check(addr.text, addr.matches)
	}
	if len(r.UnknownNames) == 0 {
		return
	}
	for by, c := range w {
		r.Writers = append(r.Writers, Writer{by.User, by.Client, c.covered, by.Host().Address()})
	}
	r.Writers = SumWriters(r.Writers)
}

// SumWriters adds up the entries of each writer. It returns the busiest writers.
func SumWriters(list []Writer) []Writer {
	sums := map[Writer]int64{}
	for _, w := range list {
		sums[Writer{User: w.User, Client: w.Client, Address: w.Address}] += w.Changes
	}
	list = list[:0]
	for w, changes := range sums {
		w.Changes = changes
		list = append(list, w)
	}
	slices.SortFunc(list, func(a, b Writer) int {
		return cmp.Or(cmp.Compare(b.Changes, a.Changes), strings.Compare(a.User, b.User),
			strings.Compare(a.Client, b.Client), strings.Compare(a.Address, b.Address))
	})
	return list[:min(len(list), mostListed)]
}

// selected returns the selected changes by host, author and command, the most first.
func (w writers) selected() []Selected {
	sums := map[Selected]Selected{}
	for by, c := range w {
		for _, n := range c.selected {
			id := Selected{
				Command: n.command.String(), WroteMore: c.others > 0 && by.IsConnection(),
				User: by.User, Client: by.Client, Address: by.Host().Address(),
			}

			before, several := sums[id]
			sum := id
			sum.Changes, sum.Connections = before.Changes+n.changes, before.Connections+1
			if !several {
				sum.Address = by.Address()
			}
			sums[id] = sum
		}
	}
	list := slices.SortedFunc(maps.Values(sums), func(a, b Selected) int {
		return cmp.Or(cmp.Compare(b.Changes, a.Changes), strings.Compare(a.Command, b.Command),
			strings.Compare(a.Address, b.Address), strings.Compare(a.Client, b.Client))
	})
	return list[:min(len(list), mostListed)]
}
