package groupports

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/group"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// The subtests share a group. Only the last one stops a node.
func TestHandOver(t *testing.T) {
	tier.Long(t)
	g := group.Start(t, group.Options{
		Password: "secret", Flags: append([]string{"--user", "app on >pw ~app:* &news* +@all -@admin"}, steady...),
	})
	for _, sub := range []struct {
		name string
		run  func(t *testing.T, g *group.Group, old, next, third *group.Node)
	}{
		{"clients of the ordinary port", ordinaryClients}, // first: it must get no event of another handover
		{"the log has the address of the client", addressIsLogged},
		{"a skipped reply", skippedReply},
		{"the rest of a timeout", restOfTheTimeout},
		{"sessions continue", sessionsContinue},
		{"sessions that can't continue", sessionsEnd},
		{"timeouts continue", timeoutsContinue},
		{"timeouts end during a handover", timeoutsDuringHandover},
		{"maxclients", maxClients},
		{"each write runs once", eachWriteOnce},
	} {
		old := g.WaitInSync()
		others := g.Others(old)
		t.Run(sub.name, func(t *testing.T) { sub.run(t, g, old, others[0], others[1]) })
	}
}

func login(t *testing.T, addr string) *client {
	t.Helper()
	c := dial(t, addr)
	c.ask("AUTH app pw", "OK")
	return c
}

// sessions are connections in different states, all through one node's primary port.
type sessions struct{ anonymous, plain, partial, multi, watcher, subscriber, popper, reader *client }

func openSessions(t *testing.T, n *group.Node) (s sessions) {
	s.anonymous = dial(t, n.PrimaryAddr())
	s.anonymous.ask("PING", "NOAUTH")
	for _, c := range []**client{&s.plain, &s.partial, &s.multi, &s.watcher, &s.subscriber, &s.popper, &s.reader} {
		*c = login(t, n.PrimaryAddr())
	}
	s.plain.ask("HELLO 3 SETNAME worker", "master")
	s.plain.ask("SELECT 2", "OK")
	s.plain.ask("CLIENT SETINFO lib-name mine", "OK")
	s.partial.ask("PING\r\n*3\r\n$3\r\nSET\r\n$5\r\napp:p\r\n$8\r\nab", "PONG")
	s.multi.ask("MULTI", "OK")
	s.multi.ask("SET app:m "+n.Name, "QUEUED")
	s.watcher.ask("WATCH app:w", "OK")
	s.subscriber.ask("SUBSCRIBE news", "subscribe news 1")
	s.subscriber.ask("PSUBSCRIBE news*", "psubscribe news* 2")
	s.popper.send("BLPOP app:list 0")
	s.reader.send("XREAD BLOCK 0 STREAMS app:stream $")
	return s
}

func sessionsContinue(t *testing.T, g *group.Group, old, next, _ *group.Node) {
	var all []sessions
	for _, n := range g.Nodes {
		all = append(all, openSessions(t, n))
	}
	waitInfo(g, old, "blocked_clients", "6")
	handOver(g, old, next)

	// These writes may come before the blocked commands have arrived.
	next.Must("XADD", "app:stream", "*", "field", "value")
	next.Must("RPUSH", "app:list", "x", "x", "x")
	for i, s := range all {
		s.anonymous.ask("GET app:p", "NOAUTH")
		s.plain.servedBy(next)
		s.plain.ask("CLIENT INFO", " addr="+s.plain.LocalAddr().String(), " laddr="+g.Nodes[i].PrimaryAddr(),
			" name=worker ", " db=2 ", " user=app ", " resp=3 ", " lib-name=mine ")
		s.plain.ask("GET other", "NOPERM")
		s.partial.ask("cdef", "OK")
		s.partial.ask("GET app:p", "ab\r\ncdef")
		s.multi.ask("GET app:m", "QUEUED")
		s.multi.ask("EXEC", "OK "+g.Nodes[i].Name)
		s.watcher.send("MULTI", "SET app:w 1", "EXEC", "MULTI", "SET app:w 1", "EXEC")
		s.watcher.wantBytes("+OK\r\n+QUEUED\r\n*-1\r\n+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n")
		s.popper.want("app:list x")
		s.reader.want("field value")
		s.subscriber.ask("PING", "pong")
	}
	next.Must("PUBLISH", "news", "hello")
	for _, s := range all {
		s.subscriber.want("message news hello")
		s.subscriber.want("pmessage news* news hello")
	}
}

func sessionsEnd(t *testing.T, g *group.Group, old, next, third *group.Node) {
	cache := login(t, third.PrimaryAddr())
	cache.ask("HELLO 3", "master")
	cache.ask("CLIENT TRACKING on", "OK")
	redirected := dial(t, third.PrimaryAddr())
	redirected.ask("AUTH secret", "OK")
	redirected.ask("SUBSCRIBE __redis__:invalidate", "subscribe")
	ending := []*client{cache, redirected}

	// The successor does not know these users as the old primary does.
	for name, rules := range map[string][]string{
		"missing": nil, "password": {"on", ">other", "&*", "+@all"}, "disabled": {"off", ">pw", "&*", "+@all"},
		"channels": {"on", ">pw", "resetchannels", "+@all"}, "database": {"on", ">pw", "&*", "+@all", "-select"},
	} {
		old.Must("ACL", "SETUSER", name, "on", ">pw", "&*", "+@all")
		if rules != nil {
			next.Must(append([]string{"ACL", "SETUSER", name}, rules...)...)
		}
		c := dial(t, third.PrimaryAddr())
		c.ask("AUTH "+name+" pw", "OK")
		c.ask("SELECT 1", "OK")
		c.ask("SUBSCRIBE news", "subscribe")
		ending = append(ending, c)
	}
	handOver(g, old, next)
	for _, c := range ending {
		c.wantEnd()
	}
}

func ordinaryClients(t *testing.T, g *group.Group, old, next, third *group.Node) {
	events := login(t, third.SentinelAddr())
	events.ask("SUBSCRIBE +switch-master", "subscribe")

	promoted := login(t, next.Addr())
	promoted.ask("HELLO 2", "role replica")

	// CLIENT PAUSE keeps a write of each client from running until the handover.
	old.Must("CLIENT", "PAUSE", "100000", "WRITE")
	defer old.Must("CLIENT", "UNPAUSE")
	connect := func(lib string, requests ...string) *client {
		c := login(t, old.Addr())
		c.ask("CLIENT SETINFO lib-name "+lib, "OK")
		c.send(requests...)
		return c
	}
	repeats := connect("go-redis", "INCR app:n")
	python := connect("redis-py", "INCR app:python")
	transaction := connect("go-redis", "MULTI", "INCR app:go", "EXEC")
	waitInfo(g, old, "blocked_clients", "3")
	login(t, third.SentinelAddr()).ask("SENTINEL FAILOVER kevy", "NOPERM")
	handOver(g, old, next)

	promoted.wantEnd()
	repeats.wantEnd()
	python.wantBytes(":1\r\n")
	python.wantEnd()
	transaction.wantBytes("+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")
	transaction.wantEnd()
	transaction.Close()
	if n, _ := next.Must("EXISTS", "app:n").Int(); n != 0 {
		t.Error("a command without a reply has run")
	}
	events.want(fmt.Sprintf("+switch-master kevy 127.0.0.1 %d 127.0.0.1 %d", old.Port, next.Port))
	for _, n := range g.Nodes {
		for _, name := range []string{"GET-MASTER-ADDR-BY-NAME", "GET-PRIMARY-ADDR-BY-NAME"} {
			login(t, n.SentinelAddr()).ask("SENTINEL "+name+" kevy", "127.0.0.1 "+strconv.Itoa(next.Port))
		}
	}
}

// The connections of all of a node's ports count towards its maxclients.
func maxClients(t *testing.T, _ *group.Group, _, relay, _ *group.Node) {
	admin := dial(t, relay.Addr())
	admin.ask("AUTH secret", "OK")
	login(t, relay.PrimaryAddr())
	login(t, relay.SentinelAddr())
	admin.ask("CONFIG SET maxclients 3", "OK")
	for _, addr := range []string{relay.Addr(), relay.PrimaryAddr(), relay.SentinelAddr()} {
		dial(t, addr).want("max number of clients reached")
	}
	admin.ask("CONFIG SET maxclients 1000", "OK")
}

// incrementAll sends pipelines of INCR until stop is closed or the connection ends. It returns the
// number of replies, which must count up without a gap.
func incrementAll(c *client, key string, stop <-chan struct{}) (replies int, err error) {
	const depth = 20
	for {
		select {
		case <-stop:
			return replies, nil
		default:
		}
		if _, err := c.Write([]byte(strings.Repeat("INCR "+key+"\r\n", depth))); err != nil {
			return replies, err
		}
		for range depth {
			r, err := wire.ReadReply(c.in)
			if err != nil {
				return replies, err
			}
			if replies++; r.Text() != strconv.Itoa(replies) {
				return replies, fmt.Errorf("reply %d is %s", replies, &r)
			}
		}
	}
}

// The primary is stopped under load. The connections to that node end after whole pipelines.
func eachWriteOnce(t *testing.T, g *group.Group, old, next, third *group.Node) {
	type result struct {
		key     string
		ends    bool
		replies int
		err     error
	}
	addrs := []string{next.PrimaryAddr(), third.PrimaryAddr(), old.PrimaryAddr(), old.Addr()}
	stop, results := make(chan struct{}), make(chan result, len(addrs))
	for i, addr := range addrs {
		c := login(t, addr)
		go func() {
			r := result{key: "app:counter" + strconv.Itoa(i), ends: i >= 2}
			r.replies, r.err = incrementAll(c, r.key, stop)
			c.Close()
			results <- r
		}()
	}
	progress := func(primary *group.Node, clients int) {
		for i := range clients {
			key := "app:counter" + strconv.Itoa(i)
			before := primary.Must("GET", key).Text()
			g.Wait("more increments of "+key, func() error {
				if primary.Must("GET", key).Text() == before {
					return fmt.Errorf("it is still %s", before)
				}
				return nil
			})
		}
	}
	progress(old, len(addrs))
	old.Stop()
	primary := g.WaitPrimary()
	progress(primary, 2)
	close(stop)

	for range addrs {
		r := <-results
		if (r.err != nil) != r.ends || r.err != nil && !wire.IsConnError(r.err) {
			t.Errorf("%s: %v", r.key, r.err)
		}
		if got := primary.Must("GET", r.key).Text(); got != strconv.Itoa(r.replies) || r.replies%20 != 0 {
			t.Errorf("%s is %s after %d replies", r.key, got, r.replies)
		}
	}
}
