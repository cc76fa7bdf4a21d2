package sentinel

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/server/acl"
	"github.com/kevydb/kevy/internal/server/audit"
	"github.com/kevydb/kevy/internal/server/clientinfo"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// fake is node b of a group of a, b and c. It implements Group, Server and replgroup.Network. Its
// network leads back to the node itself.
type fake struct {
	t        *testing.T
	sentinel *Sentinel
	addr     string
	users    *acl.Users
	services map[string]func(net.Conn)
	finish   chan uint64 // AwaitHandOver waits until its epoch is taken from here

	room      atomic.Int64
	protected atomic.Bool
	handOvers atomic.Int64

	mu      sync.Mutex
	status  replgroup.Status
	changed chan struct{}
	denials []string
}

func start(t *testing.T, patience time.Duration) *fake {
	f := &fake{t: t, users: acl.NewUsers(), changed: make(chan struct{})}
	f.services, f.finish = make(map[string]func(net.Conn)), make(chan uint64)
	f.room.Store(100)
	f.status = replgroup.Status{
		Name: "kevy", Self: replgroup.Member{ID: "idb"}, Serving: true,
		Record: &replgroup.Record{Epoch: 4, Copies: 2, FailoverTime: time.Second},
	}
	for _, host := range []string{"a", "b", "c"} {
		f.status.Nodes = append(f.status.Nodes, replgroup.NodeStatus{
			ID: "id" + host, Host: host, Port: 6379, SentinelPort: 26379, Priority: 100,
			Primary: host == "a", InSync: true, Reachable: true, Silent: 7 * time.Millisecond, Frames: 9,
		})
	}

	var err error
	f.sentinel, err = New(Options{
		Group: f, Network: f, Server: f, RedisVersion: "8.8.0", Logger: slog.New(slog.DiscardHandler), Patience: patience,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.sentinel.Close(context.Background()) })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err == nil {
		err = f.sentinel.Listen(l, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	f.addr = l.Addr().String()
	return f
}

// change changes a copy of the status, and makes it the node's.
func (f *fake) change(edit func(*replgroup.Status)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	record := *f.status.Record
	f.status.Record, f.status.Nodes = &record, slices.Clone(f.status.Nodes)
	edit(&f.status)
	close(f.changed)
	f.changed = make(chan struct{})
}

// failOver makes c the primary in place of a.
func failOver(s *replgroup.Status) {
	s.Record.Epoch++
	s.Nodes[0].Primary, s.Nodes[2].Primary, s.Serving = false, true, true
}

func (f *fake) Status() replgroup.Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.status
}

func (f *fake) Changed() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.changed
}

func (f *fake) HandOver(context.Context, string) error {
	if f.handOvers.Add(1) > 1 {
		return errors.New("no member is in sync")
	}
	return nil
}

func (f *fake) AwaitHandOver(_ context.Context, epoch uint64) { f.finish <- epoch }

func (f *fake) Handle(service string, serve func(net.Conn)) { f.services[service] = serve }

func (f *fake) Dial(_ context.Context, _, service string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		f.services[service](far)
	}()
	return near, nil
}

func (f *fake) Reserve() bool {
	if f.room.Add(-1) < 0 {
		f.Unreserve()
		return false
	}
	return true
}

func (f *fake) Unreserve()        { f.room.Add(1) }
func (f *fake) Users() *acl.Users { return f.users }

func (f *fake) Denied(_, _ string) string {
	if f.protected.Load() {
		return "DENIED protected mode"
	}
	return ""
}

func (f *fake) Audit() *audit.Log { return audit.New(slog.New(slog.DiscardHandler)) }

func (f *fake) NoteDenied(_ acl.Reason, user, object string, _ *clientinfo.Info) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.denials = append(f.denials, user+" "+object)
}

func (f *fake) addUser(name string, rules ...string) {
	if _, _, err := f.users.Set(name, rules); err != nil {
		f.t.Fatal(err)
	}
}

type client struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func (f *fake) connect() *client {
	nc, err := net.Dial("tcp", f.addr)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(time.Minute))
	return &client{nc, f.t, bufio.NewReader(nc)}
}

func (c *client) send(request string) {
	c.t.Helper()
	if _, err := io.WriteString(c, request+"\r\n"); err != nil {
		c.t.Fatal(err)
	}
}

// want reads a reply. In the argument | stands for the end of a line, and \| for itself.
func (c *client) want(reply string) {
	c.t.Helper()
	reply = strings.NewReplacer(`\|`, "|", "|", "\r\n").Replace(reply + "|")
	got := make([]byte, len(reply))
	if n, err := io.ReadFull(c.in, got); err != nil || string(got) != reply {
		c.t.Fatalf("got %q, %v\nwant %q", got[:n], err, reply)
	}
}

func (c *client) ask(request, reply string) {
	c.t.Helper()
	c.send(request)
	c.want(reply)
}

func (c *client) wantEnd() {
	c.t.Helper()
	if rest, err := io.ReadAll(c.in); len(rest) > 0 || err != nil {
		c.t.Fatalf("got %q, %v; want the end of the connection", rest, err)
	}
}

// bulks returns a header and bulk strings, for want.
func bulks(header string, words ...string) string {
	for _, w := range words {
		header += "|$" + strconv.Itoa(len(w)) + "|" + w
	}
	return header
}

// The replies are those of Redis Sentinel 8.8.
//
// size: one table
func TestReplies(t *testing.T) {
	c := start(t, time.Minute).connect()
	const link = " link-pending-commands 0 link-refcount 1 last-ping-sent 0 last-ok-ping-reply 7 last-ping-reply 7 " +
		"down-after-milliseconds 1000 "
	master := strings.Fields("name kevy ip a port 6379 runid ida flags master" + link + "info-refresh 7 " +
		"role-reported master role-reported-time 7 config-epoch 4 num-slaves 2 num-other-sentinels 2 quorum 2 " +
		"failover-timeout 180000 parallel-syncs 1")
	replica := func(h string) string {
		return bulks("*42", strings.Fields("name "+h+":6379 ip "+h+" port 6379 runid id"+h+" flags slave"+link+
			"info-refresh 7 role-reported slave role-reported-time 7 master-link-down-time 0 master-link-status ok "+
			"master-host a master-port 6379 slave-priority 100 slave-repl-offset 9 replica-announced 1")...)
	}
	other := func(h string) string {
		return bulks("*28", strings.Fields("name id"+h+" ip "+h+" port 26379 runid id"+h+" flags sentinel"+link+
			"last-hello-message 7 voted-leader ? voted-leader-epoch 0")...)
	}
	const ofSentinelMasters = "*10|$16|sentinel\\|masters|:2|*1|+admin|:0|:0|:0|*3|+@admin|+@slow|+@dangerous|*0|*0|*0"
	const hello = "|$6|server|$5|redis|$7|version|$5|8.8.0|$5|proto|:2|$2|id|:1|$4|mode|$8|sentinel|$7|modules|*0"

	for _, step := range [][2]string{
		{"PING", "+PONG"},
		{"PING a b", "-ERR wrong number of arguments for 'ping' command"},
		{"HELLO", "*12" + hello},
		{"HELLO 4", "-NOPROTO unsupported protocol version"},
		{"ROLE", "*2|$8|sentinel|*1|$4|kevy"},
		{"SENTINEL get-master-addr-by-name kevy", "*2|$1|a|$4|6379"},
		{"SENTINEL GET-MASTER-ADDR-BY-NAME x", "*-1"},
		{"SENTINEL MASTER kevy", bulks("*40", master...)},
		{"SENTINEL MASTERS", bulks("*1|*40", master...)},
		{"SENTINEL REPLICAS kevy", "*2|" + replica("b") + "|" + replica("c")},
		{"SENTINEL SLAVES kevy", "*2|" + replica("b") + "|" + replica("c")},
		{"SENTINEL SENTINELS kevy", "*2|" + other("a") + "|" + other("c")},
		{"SENTINEL GET-PRIMARY-ADDR-BY-NAME kevy", "*2|$1|a|$4|6379"},
		{"SENTINEL PRIMARY kevy", bulks("*40", master...)},
		{"SENTINEL PRIMARIES", bulks("*1|*40", master...)},
		{"SENTINEL FLUSHCONFIG", "+OK"},
		{"SENTINEL RESET k*", ":1"},
		{"SENTINEL RESET x", ":0"},
		{"SENTINEL PENDING-SCRIPTS", "*0"},
		{"SENTINEL INFO-CACHE x", "*0"},
		{"SENTINEL INFO-CACHE kevy", "*2|$4|kevy|*3" + strings.Repeat("|*2|:0|$-1", 3)},
		{"SENTINEL IS-MASTER-DOWN-BY-ADDR a 6379 0 *", "*3|:0|$1|*|:0"},
		{"SENTINEL IS-MASTER-DOWN-BY-ADDR a x 0 *", "-ERR value is not an integer or out of range"},
		{"SENTINEL CONFIG GET announce-ip *port", bulks("*4", "announce-ip", "b", "announce-port", "26379")},
		{"SENTINEL CONFIG GET foo", "*0"},
		{"SENTINEL FAILOVER kevy x", "-ERR Unknown failover option specified"},
		{"SENTINEL FAILOVER kevy COORDINATED", "+OK"},
		{"SENTINEL REMOVE kevy", "-ERR SENTINEL REMOVE is not supported on the Sentinel port: " + ofGroup},
		{"ACL WHOAMI", "$7|default"},
		{"ACL USERS", "*1|$7|default"},
		{"COMMAND COUNT", ":15"},
		{`COMMAND INFO get SENTINEL|masters`, "*2|$-1|" + ofSentinelMasters},
		{"COMMAND LIST FILTERBY PATTERN p*e", bulks("*2", "psubscribe", "punsubscribe")},
		{"COMMAND DOCS get", "*0"},
		{"COMMAND GETKEYS ping", "-ERR The command has no key arguments"},
		{"COMMAND GETKEYS get k", "-ERR Invalid command specified"},
		{"CLIENT TRACKING ON OPTIN", "+OK"},
		{"CLIENT NO-EVICT maybe", "-ERR syntax error"},
		{"SENTINEL MYID", "$3|idb"},
		{"SENTINEL CKQUORUM kevy", "+OK 3 usable Sentinels. Quorum and failover authorization can be reached"},
		{"SENTINEL MASTER x", "-ERR No such master with that name"},
		{"SENTINEL FAILOVER x", "-ERR No such master with that name"},
		{"SENTINEL MASTER", `-ERR wrong number of arguments for 'sentinel\|master' command`},
		{"SENTINEL", "-ERR wrong number of arguments for 'sentinel' command"},
		{"SENTINEL foo", "-ERR unknown subcommand 'foo'. Try SENTINEL HELP."},
		{"GET a b", "-ERR unknown command 'GET', with args beginning with: 'a' 'b' "},
		{"PUBLISH +switch-master x", "-ERR Only HELLO messages are accepted by Sentinel instances."},
		{"INFO foo", "$0|"},
		{"INFO sentinel", "$265|# Sentinel|sentinel_masters:1|sentinel_tilt:0|sentinel_tilt_since_seconds:-1|" +
			"sentinel_total_tilt:0|sentinel_running_scripts:0|sentinel_scripts_queue_length:0|" +
			"sentinel_simulate_failure_flags:0|master0:name=kevy,status=ok,address=a:6379,slaves=2,sentinels=3|"},
		{"CLIENT GETNAME", "$-1"},
		{`CLIENT SETNAME "a b"`, "-" + clientinfo.MsgBadName},
		{"CLIENT SETNAME n", "+OK"},
		{"CLIENT GETNAME", "$1|n"},
		{"CLIENT SETINFO lib-name x", "+OK"},
		{"CLIENT SETINFO foo x", "-ERR Unrecognized option 'foo'"},
		{"UNSUBSCRIBE", "*3|$11|unsubscribe|$-1|:0"},
		{"SUBSCRIBE a", "*3|$9|subscribe|$1|a|:1"},
		{"PSUBSCRIBE *", "*3|$10|psubscribe|$1|*|:2"},
		{"PING", "*2|$4|pong|$0|"},
		{"ROLE", `-ERR Can't execute 'role': only (P\|S)SUBSCRIBE / (P\|S)UNSUBSCRIBE / PING / QUIT / RESET are ` +
			"allowed in this context"},
		{"PUNSUBSCRIBE", "*3|$12|punsubscribe|$1|*|:1"},
		{"UNSUBSCRIBE a", "*3|$11|unsubscribe|$1|a|:0"},
		{"HELLO 3", "%6" + strings.Replace(hello, ":2", ":3", 1)},
		{"SENTINEL GET-MASTER-ADDR-BY-NAME x", "_"},
		{"SENTINEL MASTERS", bulks("*1|%20", master...)},
	} {
		c.ask(step[0], step[1])
	}
}

func TestEvents(t *testing.T) {
	f := start(t, time.Minute)
	all, switches := f.connect(), f.connect()
	all.ask("PSUBSCRIBE *", "*3|$10|psubscribe|$1|*|:1")
	switches.send("HELLO 3")
	for line := ""; line != "*0\r\n"; {
		line, _ = switches.in.ReadString('\n')
	}
	switches.ask("SUBSCRIBE +switch-master", ">3|$9|subscribe|$14|+switch-master|:1")
	want := func(channel, text string) {
		t.Helper()
		all.want(bulks("*4", "pmessage", "*", channel, text))
	}

	f.change(func(s *replgroup.Status) { s.Nodes[0].Reachable, s.Serving = false, false })
	want("+sdown", "master kevy a 6379")
	want("+sdown", "sentinel ida a 26379 @ kevy a 6379")

	f.change(failOver)
	switches.want(bulks(">3", "message", "+switch-master", "kevy a 6379 c 6379"))
	want("+switch-master", "kevy a 6379 c 6379")
	want("+slave", "slave a:6379 a 6379 @ kevy c 6379")
	want("+sdown", "slave a:6379 a 6379 @ kevy c 6379")
	want("+slave", "slave b:6379 b 6379 @ kevy c 6379")
	f.connect().ask("SENTINEL REPLICAS kevy", bulks("*2|*44",
		"name", "a:6379", "ip", "a", "port", "6379", "runid", "ida", "flags", "s_down,slave,disconnected"))

	f.change(func(s *replgroup.Status) { s.Nodes[0].Reachable = true })
	want("-sdown", "slave a:6379 a 6379 @ kevy c 6379")
	want("-sdown", "sentinel ida a 26379 @ kevy c 6379")
}

func TestQuestionsWaitForTheNewPrimary(t *testing.T) {
	f := start(t, time.Minute)
	f.change(func(s *replgroup.Status) { s.Serving = false })
	c := f.connect()
	c.ask("PING\r\nSENTINEL GET-MASTER-ADDR-BY-NAME kevy\r\nPING", "+PONG")
	f.change(failOver)
	c.want("*2|$1|c|$4|6379|+PONG")
}

func TestSuccessorIsNamedAfterTheLastReplies(t *testing.T) {
	f := start(t, time.Hour)
	c, subscriber := f.connect(), f.connect()
	subscriber.ask("SUBSCRIBE +switch-master", "*3|$9|subscribe|$14|+switch-master|:1")
	f.change(func(s *replgroup.Status) {
		failOver(s)
		s.Record.HandedOver = true
	})

	// An answer that did not wait would name c.
	c.ask("PING\r\nSENTINEL GET-MASTER-ADDR-BY-NAME kevy", "+PONG")
	subscriber.ask("PING", "*2|$4|pong|$0|")
	f.change(func(s *replgroup.Status) { s.Nodes[2].Host = "d" })
	if epoch := <-f.finish; epoch != 5 {
		t.Errorf("the old primary waits for epoch %d", epoch)
	}
	c.want("*2|$1|d|$4|6379")
	subscriber.want(bulks("*3", "message", "+switch-master"))
}

// The successor disconnects clients when it begins to lead, so nobody may be sent there earlier.
func TestSwitchIsPublishedWhenTheSuccessorServes(t *testing.T) {
	f := start(t, time.Hour)
	subscriber := f.connect()
	subscriber.ask("SUBSCRIBE +switch-master", "*3|$9|subscribe|$14|+switch-master|:1")
	f.change(func(s *replgroup.Status) {
		failOver(s)
		s.Serving = false
	})
	for range 20 {
		subscriber.ask("PING", "*2|$4|pong|$0|")
	}
	f.change(func(s *replgroup.Status) { s.Nodes[2].Host, s.Serving = "d", true })
	subscriber.want(bulks("*3", "message", "+switch-master", "kevy a 6379 d 6379"))
}

// A node that is cut off ends its connections without a reply, so that clients ask the next node.
func TestNodeThatIsCutOff(t *testing.T) {
	f := start(t, 30*time.Millisecond)
	asks, listens := f.connect(), f.connect()
	listens.ask("SUBSCRIBE +switch-master", "*3|$9|subscribe|$14|+switch-master|:1")
	f.change(func(s *replgroup.Status) { s.StoreError = "timeout" })
	asks.ask("SENTINEL GET-MASTER-ADDR-BY-NAME kevy", "*2|$1|a|$4|6379")

	f.change(func(s *replgroup.Status) { s.Serving = false })
	_, _ = io.WriteString(asks, "SENTINEL GET-MASTER-ADDR-BY-NAME kevy\r\n") // it may be closed already
	if reply, _ := io.ReadAll(asks.in); len(reply) > 0 {
		t.Errorf("the question got %q", reply)
	}
	listens.wantEnd()
	f.connect().wantEnd()

	f.change(func(s *replgroup.Status) { s.Serving = true })
	f.connect().ask("SENTINEL GET-MASTER-ADDR-BY-NAME kevy", "*2|$1|a|$4|6379")
	f.change(func(s *replgroup.Status) { s.Record, s.Nodes = nil, nil })
	f.connect().wantEnd()
}

func TestClientListAndKill(t *testing.T) {
	f := start(t, time.Minute)
	c, subscriber := f.connect(), f.connect()
	subscriber.ask("CLIENT SETNAME s\r\nSUBSCRIBE a\r\nPING", "+OK|*3|$9|subscribe|$1|a|:1|*2|$4|pong|$0|")
	c.send("CLIENT LIST TYPE pubsub")
	list, err := wire.ReadReply(c.in)
	if text := list.Text(); err != nil || strings.Count(text, "\n") != 1 || !strings.Contains(text, " name=s ") {
		t.Errorf("CLIENT LIST: %q, %v", text, err)
	}
	c.ask("CLIENT KILL TYPE normal", ":0")
	c.ask("CLIENT KILL TYPE pubsub", ":1")
	subscriber.wantEnd()
	c.ask("CLIENT KILL 127.0.0.1:1", "-ERR No such client")
	c.ask("CLIENT KILL "+c.LocalAddr().String(), "+OK")
	c.wantEnd()
}

// The port knows each command of a real Sentinel, and describes each of its own.
func TestCommandsOfSentinel(t *testing.T) {
	const ofRedisAndValkey = `acl:cat,deluser,dryrun,genpass,getuser,help,list,load,log,save,setuser,users,whoami
		client:caching,getname,getredir,help,id,info,kill,list,no-evict,pause,reply,setinfo,setname,tracking
		client:trackinginfo,unblock,unpause command:count,docs,getkeys,getkeysandflags,help,info,list
		sentinel:ckquorum,config,debug,failover,flushconfig,get-master-addr-by-name,get-primary-addr-by-name,help
		sentinel:info-cache,is-master-down-by-addr,is-primary-down-by-addr,master,masters,monitor,myid,pending-scripts
		sentinel:primaries,primary,remove,replicas,reset,sentinels,set,simulate-failure,slaves`
	c := start(t, time.Minute).connect()
	for group := range strings.FieldsSeq(ofRedisAndValkey) {
		container, subs, _ := strings.Cut(group, ":")
		for sub := range strings.SplitSeq(subs, ",") {
			arity := commands[container+"|"+sub].arity
			c.send(container + " " + sub + strings.Repeat(" x", max(arity, -arity, 2)-2))
			if r, err := wire.ReadReply(c.in); err != nil || strings.HasPrefix(r.Text(), "ERR unknown") {
				t.Fatalf("%s %s: %s, %v", container, sub, r.Text(), err)
			}
		}
	}
	for request, want := range map[string]int{"COMMAND": 15, "COMMAND DOCS": 30, "COMMAND LIST": len(commands)} {
		c.send(request)
		if r, err := wire.ReadReply(c.in); err != nil || len(r.Elems) != want {
			t.Errorf("%s has %d elements, want %d; %v", request, len(r.Elems), want, err)
		}
	}
}

func TestAccess(t *testing.T) {
	f := start(t, time.Minute)
	f.users.SetPassword("secret")
	f.addUser("app", "on", ">pw", "+@all", "-@admin", "~*")
	f.addUser("off", "off", ">pw", "+@all")

	c := f.connect()
	for _, request := range []string{
		"PING", "INFO", "ROLE", "SENTINEL MASTERS", "SENTINEL MYID", "SENTINEL FAILOVER kevy", "PSUBSCRIBE *", "CLIENT INFO",
	} {
		c.ask(request, "-NOAUTH Authentication required.")
	}
	const wrong = "-WRONGPASS invalid username-password pair or user is disabled."
	c.ask("HELLO 3", "-"+clientinfo.MsgHelloAuth)
	c.ask("AUTH pw", wrong)
	c.ask("HELLO 3 AUTH off pw", wrong)

	// Every user may read. A failover needs the permission for FAILOVER.
	c.ask("AUTH app pw", "+OK")
	c.ask("SENTINEL GET-MASTER-ADDR-BY-NAME kevy", "*2|$1|a|$4|6379")
	c.ask("SENTINEL FAILOVER kevy", `-NOPERM User app has no permissions to run the 'sentinel\|failover' command`)
	c.ask("CLIENT LIST", `-NOPERM User app has no permissions to run the 'client\|list' command`)
	c.ask("ACL LIST", `-NOPERM User app has no permissions to run the 'acl\|list' command`)
	c.ask("ACL WHOAMI", "$3|app")
	if n := f.handOvers.Load(); n != 0 {
		t.Errorf("%d handovers", n)
	}
	admin := f.connect()
	admin.ask("AUTH secret", "+OK")
	admin.ask("SENTINEL FAILOVER kevy", "+OK")
	admin.ask("SENTINEL FAILOVER kevy", "-NOGOODSLAVE No suitable replica to promote: no member is in sync")

	// A deleted user gets neither replies nor messages.
	subscriber := f.connect()
	subscriber.ask("AUTH app pw\r\nPSUBSCRIBE *", "+OK|*3|$10|psubscribe|$1|*|:1")
	f.users.Delete("app")
	c.send("SENTINEL MASTERS")
	c.wantEnd()
	f.change(failOver)
	subscriber.wantEnd()

	f.mu.Lock()
	defer f.mu.Unlock()
	want := []string{"default AUTH", "off HELLO", "app sentinel|failover", "app client|list", "app acl|list"}
	if !slices.Equal(f.denials, want) {
		t.Errorf("denials: %q", f.denials)
	}
}

func TestRefusedConnections(t *testing.T) {
	f := start(t, time.Minute)
	f.room.Store(1)
	f.connect().ask("PING", "+PONG")
	f.connect().ask("PING", "-ERR max number of clients reached")
	f.protected.Store(true)
	c := f.connect()
	c.ask("SENTINEL MASTERS", "-DENIED protected mode")
	c.wantEnd()
}
