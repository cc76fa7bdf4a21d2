package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/command"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/testkit/forms"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/writes"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/resp"
)

// stockSource is a primary with three shards, or as many as a test wants.
type stockSource struct {
	t  *testing.T
	fs vfs.FS
	e  *engine.Engine
	s  *Primary
	n  int // number of markers written

	shards int

	old    bool // replicas don't know PSYNC2
	fields Fields
	deaf   bool // replicas don't acknowledge a copy
	warn   func(string)
}

func newStockSource(t *testing.T) *stockSource { return newStockSourceOf(t, 3) }

func newStockSourceOf(t *testing.T, shards int) *stockSource {
	t.Helper()
	x := &stockSource{t: t, fs: vfs.NewMem(), shards: shards}
	x.open()
	t.Cleanup(func() { _ = x.e.Close(false) })
	return x
}

func (x *stockSource) open() {
	x.t.Helper()
	var err error
	if x.e, _, err = engine.Open(engine.Options{
		Databases: 4, Log: log.Options{FS: x.fs, Dir: "data", Shards: x.shards},
	}); err != nil {
		x.t.Fatal(err)
	}
	x.s = NewPrimary(x.e, x.fs, func() string { return strings.Repeat("a", 40) }, nil)
	if err := x.s.LoadStreams(); err != nil {
		x.t.Error(err)
	}
}

// restart stops the primary, cleanly or not, and starts it again.
func (x *stockSource) restart(clean bool) {
	x.t.Helper()
	if clean {
		if err := x.s.SaveStreams(); err != nil {
			x.t.Error(err)
		}
	}
	if err := x.e.Close(clean); err != nil {
		x.t.Fatal(err)
	}
	x.open()
}

// write writes groups of all kinds in several databases. The last one lies on all shards.
func (x *stockSource) write(r *rand.Rand) {
	x.t.Helper()
	for range 60 {
		switch k := fmt.Sprint("k", r.IntN(20)); r.IntN(12) {
		case 0:
			run(x.t, x.e, "FLUSHALL")
		case 8, 9, 10, 11:
			x.transact(r)
		case 1, 2:
			run(x.t, x.e, "MSET", k, "1", k+"x", "2", k+"y", "3")
		default:
			run(x.t, x.e, "SET", k, strings.Repeat("v", r.IntN(200)))
		}
	}
	x.n++
	args := []string{"MSET"}
	for i := range 40 {
		args = append(args, fmt.Sprint("end", i), fmt.Sprint("marker", x.n))
	}
	run(x.t, x.e, args...)
}

// stockWrites has no TTL that ends during a test. It leaves out the producers of streams, because a
// Redis replica does not get them.
var stockWrites = writes.New(writes.Options{
	Key: writes.Keys(3),
	Vars: forms.Vars{
		"s": forms.Number("k", 0, 19), "db": forms.Number("", 0, 3),
		"ms": forms.OneOf("9000000"), "ttl": forms.Phrases("PXAT 4000000000000"),
	},
	Favored: []string{
		"MSET s 1 s 2 s 3", "MOVE s 1", "COPY s s DB 2 REPLACE", "SWAPDB db db", "FLUSHDB", "HSETEX h ttl FIELDS 1 m v",
	},
	Without: []string{"IDMP", "IDMPAUTO", "XIDMPRECORD", "XCFGSET"},
})

// transact runs a transaction that uses several databases.
func (x *stockSource) transact(r *rand.Rand) {
	x.t.Helper()
	var queue []engine.Queued
	for range 1 + r.IntN(6) {
		for _, args := range [][]string{stockWrites.Spell(r, "SELECT db"), stockWrites.Next(r)} {
			q := engine.Queued{Args: argv(args)}
			q.Cmd, _ = command.Resolve(q.Args)
			queue = append(queue, q)
		}
	}
	c, w, ticket := x.e.NewCtx(), new(resp.Writer), new(engine.Ticket)
	c.W = w
	x.e.Exec(c, queue, nil, ticket, func(c *command.Ctx) { // SELECT
		c.Select(int(c.Args[1][0] - '0'))
		c.W.OK()
	})
	if err := x.e.Await(ticket); err != nil {
		x.t.Fatal(err)
	}
}

func argv(args []string) (out [][]byte) {
	for _, a := range args {
		out = append(out, []byte(a))
	}
	return out
}

// stockPeer receives what is sent to a Redis replica.
type stockPeer struct {
	*RedisReplica
	cancel context.CancelFunc
	err    chan error

	mu   sync.Mutex
	sent []byte
}

// serve begins to serve a replica that asks to continue a stream. The replica acknowledges a copy
// when it has received it.
func (x *stockSource) serve(id, port, replid string, offset int64) *stockPeer {
	ctx, cancel := context.WithCancel(x.t.Context())
	p := &stockPeer{cancel: cancel, err: make(chan error, 1)}
	deaf := x.deaf
	p.RedisReplica = x.s.NewRedisReplica(RedisReplicaOptions{
		Fields: x.fields, Warn: x.warn,
		EOF: true, Host: "10.0.0.1", Port: port, ID: id, Replid: replid, Offset: offset, PSync2: !x.old, Timeout: time.Minute,
		Backlog: 1 << 20, Ping: time.Hour,
		Send: func(b []byte) error {
			p.mu.Lock()
			p.sent = append(p.sent, b...)
			ended := bytes.Equal(b, endMark(p.sent))
			p.mu.Unlock()
			if ended && !deaf {
				p.Ack(0)
			}
			return ctx.Err()
		},
	})
	x.t.Cleanup(p.end)
	go func() { p.err <- p.Serve(ctx, nil) }()
	return p
}

// end closes the connection, and returns when the replica is no longer served.
func (p *stockPeer) end() {
	p.cancel()
	<-p.done
	p.Link().Close()
}

// until waits until enough returns true for the bytes sent, and returns them.
func (p *stockPeer) until(t *testing.T, enough func(sent []byte) bool) []byte {
	t.Helper()
	var sent []byte
	wait.NoError(t, "enough bytes", func() error {
		p.mu.Lock()
		sent = bytes.Clone(p.sent)
		p.mu.Unlock()
		if !enough(sent) {
			return fmt.Errorf("only %d bytes were sent: %.300q", len(sent), sent)
		}
		return nil
	})
	return sent
}

// online reports whether sent has the whole copy, and the primary counts the replica as online.
func (p *stockPeer) online(sent []byte) bool {
	p.link.primary.mu.Lock()
	defer p.link.primary.mu.Unlock()
	return p.link.online && bytes.HasSuffix(sent, endMark(sent))
}

// afterCopy returns what was sent after the mark that ends the copy.
func (p *stockPeer) afterCopy(sent []byte) []byte {
	mark := endMark(sent)
	return sent[bytes.LastIndex(sent, mark)+len(mark):]
}

// endMark returns the mark that a copy has announced as its end.
func endMark(sent []byte) []byte {
	_, rest, announced := bytes.Cut(sent, []byte("$EOF:"))
	if !announced {
		return []byte("no copy has begun")
	}
	return rest[:40]
}

// marked reports whether all values of the last marker were sent.
func (x *stockSource) marked(sent []byte) bool {
	want := fmt.Sprintf("marker%d\r\n", x.n)
	return bytes.Count(sent, []byte(want)) == 40 && bytes.HasSuffix(sent, []byte("EXEC\r\n"))
}

var stockID = strings.Repeat("1", 40)

// TestRedisContinues checks that a Redis replica gets the same stream from any offset, including
// what was written while it was away.
func TestRedisContinues(t *testing.T) {
	x, r := newStockSource(t), rand.New(rand.NewPCG(1, 2)) // a test
	p := x.serve(stockID, "7000", "?", -2)
	p.until(t, p.online)
	for range 5 { // takes several turns
		x.write(r)
		p.until(t, x.marked)
	}
	p.end()
	line := p.afterCopy(p.sent)
	marks := len(x.s.streams[stockID].marks)
	for n := range 4 {
		for range 100 {
			at := r.IntN(len(line) + 1)
			want := append([]byte("+CONTINUE "+stockID+"\r\n"), line[at:]...)
			p := x.serve(id(n), "7000", stockID, int64(at))
			got := p.until(t, func(sent []byte) bool { return len(sent) >= len(want) })
			p.end()
			if !bytes.Equal(got, want) {
				t.Fatalf("from %d of %d on: %d bytes\n%.400q, want\n%.400q", at, len(line), len(got), got, want)
			}
		}
		x.write(r)
		p := x.serve(strings.Repeat("2", 40), "7000", stockID, int64(len(line)))
		got := p.until(t, x.marked)
		p.end()
		line = append(line, bytes.TrimPrefix(got, []byte("+CONTINUE "+stockID+"\r\n"))...)
		x.s.streams[stockID].join()
	}
	if n := len(x.s.streams[stockID].marks); n >= marks {
		t.Errorf("%d marks after they were joined, %d before", n, marks)
	}
	if full, resumed, refused := x.s.Counters(); full != 1 || resumed != 404 || refused != 0 {
		t.Errorf("%d copies, %d went on, %d could not", full, resumed, refused)
	}
	replay(t, line, x.e)
}

// replay applies a stream to an empty store, which must then be equal to the primary.
func replay(t *testing.T, line []byte, from *engine.Engine) {
	t.Helper()
	e, _, err := engine.Open(engine.Options{Databases: 4, Log: log.Options{FS: vfs.NewMem(), Dir: "data", Shards: 1}})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close(false) //nolint:errcheck // in memory
	db := 0
	for _, args := range requests(t, line) {
		switch args[0] {
		case "MULTI", "EXEC", "PING":
		case "SELECT":
			db = int(args[1][0] - '0')
		default:
			runIn(t, e, db, args...)
		}
	}
	n, got := e.Digest()
	if m, want := from.Digest(); n != m || got != want {
		t.Errorf("the stream makes %d keys, %s; the source has %d, %s", n, got, m, want)
	}
}

// runIn runs a command in a database.
func runIn(t *testing.T, e *engine.Engine, db int, args ...string) {
	t.Helper()
	c, w := e.NewCtx(), new(resp.Writer)
	c.Select(db)
	c.Args, c.W = argv(args), w
	c.Cmd, _ = command.Resolve(c.Args)
	var ticket engine.Ticket
	e.Run(c, &ticket)
	if err := e.Await(&ticket); err != nil || w.Buf[0] == '-' {
		t.Fatalf("%v in database %d: %q, %v", args, db, w.Buf, err)
	}
}

// requests splits a stream into commands.
func requests(t *testing.T, line []byte) (all [][]string) {
	t.Helper()
	in := resp.NewReader(new(resp.Limits))
	for len(line) > 0 || in.Buffered() > 0 {
		n := copy(in.Space(), line)
		in.Advance(n)
		line = line[n:]
		for {
			args, err := in.Next()
			if errors.Is(err, resp.ErrIncomplete) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			var own []string
			for _, a := range args {
				own = append(own, string(a))
			}
			all = append(all, own)
		}
		if n == 0 {
			break
		}
	}
	return all
}

func id(n int) string { return fmt.Sprintf("%040d", n) }

// copied waits until the replica has a copy.
func (p *stockPeer) copied(t *testing.T, what string) {
	t.Helper()
	sent := p.until(t, p.online)
	if !bytes.HasPrefix(sent, []byte("+FULLRESYNC "+p.o.ID+" 0\r\n")) {
		t.Errorf("%s: %.100q", what, sent)
	}
}

// goesOn waits until the replica may continue the stream that it asked for.
func (p *stockPeer) goesOn(t *testing.T, what string) {
	t.Helper()
	sent := p.until(t, func(sent []byte) bool { return len(sent) > 0 })
	if !bytes.HasPrefix(sent, []byte("+CONTINUE "+p.o.Replid+"\r\n")) {
		t.Errorf("%s: %.100q", what, sent)
	}
}

// TestRedisStartsAgain checks that a replica gets a copy if it cannot continue its stream.
func TestRedisStartsAgain(t *testing.T) {
	x, r := newStockSource(t), rand.New(rand.NewPCG(3, 4)) // a test
	p := x.serve(id(1), "7000", "?", -2)
	p.copied(t, "a new one")
	x.write(r)
	p.until(t, x.marked)
	end := x.s.streams[id(1)].end()
	other := x.serve(id(2), "7001", id(1), end)
	other.copied(t, "another one while the stream is served")
	other.end()
	again := x.serve(id(3), "7000", id(1), end)
	again.goesOn(t, "the same one, whose old connection nobody has seen end")
	if err := <-p.err; !errors.Is(err, context.Canceled) {
		t.Errorf("the old connection: %v", err)
	}
	again.end()
	p = x.serve(id(4), "7000", id(9), 0)
	p.copied(t, "an unknown stream")
	p.end()
	if x.s.streams[id(1)] != nil {
		t.Error("a copied replica's former stream is remembered")
	}
	for i, at := range []int64{-1, x.s.streams[id(4)].end() + 1} {
		p := x.serve(id(5+i), "7000", id(4+i), at)
		p.copied(t, fmt.Sprint("at ", at))
		p.end()
	}
	x.s.streams[id(6)].dir = nil
	p = x.serve(id(7), "7000", id(6), 0)
	p.copied(t, "when the log is another one")
}

// TestRedisIsForgotten checks that the streams of disconnected replicas are kept only for a while,
// and that their number is limited.
func TestRedisIsForgotten(t *testing.T) {
	x := newStockSource(t)
	p := x.serve(id(1), "7000", "?", -2)
	p.copied(t, "a new one")
	p.end()
	x.s.ForgetStreams(time.Hour)
	p = x.serve(id(2), "7000", id(1), 0)
	p.goesOn(t, "away for less than an hour")
	x.s.ForgetStreams(0) // this replica is connected
	p.end()
	p = x.serve(id(3), "7000", id(1), 0)
	p.goesOn(t, "away once more")
	p.end()
	x.s.ForgetStreams(0)
	p = x.serve(id(4), "7000", id(1), 0)
	p.copied(t, "away for long")
	p.end()
	for i := range 2 * maxParked {
		p := x.serve(id(100+i), fmt.Sprint(8000+i), "?", -2)
		p.copied(t, "one of many")
		p.end()
	}
	if n := len(x.s.streams); n != maxParked {
		t.Errorf("%d streams are remembered of replicas that are away", n)
	}
}

// TestRedisOverRestart checks that a replica continues its stream after a clean restart of the
// primary. From there on the stream has another id.
func TestRedisOverRestart(t *testing.T) {
	x, r := newStockSource(t), rand.New(rand.NewPCG(5, 6)) // a test
	p := x.serve(id(1), "7000", "?", -2)
	p.copied(t, "a new one")
	for range 400 {
		run(t, x.e, "INCR", fmt.Sprint("n", r.IntN(9))) // many marks
	}
	x.write(r)
	p.until(t, x.marked)
	p.end()
	line := p.afterCopy(p.sent)
	for n := range 3 {
		x.restart(true)
		x.write(r)
		at := len(line) - r.IntN(2000)
		p = x.serve(id(2+n), "7000", id(1+n), int64(at))
		sent := p.until(t, x.marked)
		p.end()
		want := append([]byte("+CONTINUE "+id(2+n)+"\r\n"), line[at:]...)
		if !bytes.HasPrefix(sent, want) {
			t.Fatalf("%.300q, want %.300q", sent, want)
		}
		line = append(line, sent[len(want):]...)
	}
	replay(t, line, x.e)
	x.restart(true)
	x.restart(false)
	p = x.serve(id(6), "7000", id(4), int64(len(line)))
	p.copied(t, "after a stop that was not clean")
	p.end()
	x.restart(true)
	rec, err := vfs.ReadFile(x.fs, "data/"+streamsFile, maxStreams)
	if err == nil {
		t.Errorf("the record of the streams is left: %s", rec)
	}
	p = x.serve(id(7), "7000", id(4), 0)
	p.copied(t, "a stream that is not recorded")
}

// TestRedisIsAsked checks that a Redis replica is asked for an acknowledgement when somebody waits
// for one. The question comes once, after the frames that it must confirm.
func TestRedisIsAsked(t *testing.T) {
	x, r := newStockSource(t), rand.New(rand.NewPCG(7, 8)) // a test
	p := x.serve(id(1), "7000", "?", -2)
	p.copied(t, "a new one")
	for n := range 3 {
		x.write(r)
		reached := make(chan int, 1)
		w := x.s.BeginWait(Goal{Replicas: 1}, 20*time.Second, x.s.Dismissed(), func(n int, _ bool) { reached <- n })
		count := func(sent []byte) int { return bytes.Count(sent, []byte(words[sayGetAck])) }
		sent := p.until(t, func(sent []byte) bool { return count(sent) == n+1 })
		before, _ := bytes.CutSuffix(sent, []byte(words[sayGetAck]))
		if !x.marked(before) {
			t.Errorf("it is asked before it has all: %.300q", before)
		}
		end := int64(len(p.afterCopy(before)))
		p.Ack(end - 1) // not yet
		p.Ack(1 << 40) // beyond the end of the stream
		if n := x.s.Reached(x.s.Tails(), false); n != 0 {
			t.Errorf("%d replicas are said to have all", n)
		}
		run(t, x.e, "SET", "later", "1")
		p.until(t, func(sent []byte) bool { return bytes.HasSuffix(sent, []byte("later\r\n$1\r\n1\r\n")) })
		p.Ack(end)
		if got := <-reached; got != 1 {
			t.Errorf("%d replicas have all", got)
		}
		w.End()
		if p.mu.Lock(); count(p.sent) != n+1 {
			t.Errorf("asked %d times", count(p.sent)-n)
		}
		p.mu.Unlock()
	}
}

// TestStreamRecords checks three cases in which a recorded stream cannot be continued: the replica
// does not accept another id, the log has other frames, or another version has written the record.
func TestStreamRecords(t *testing.T) {
	x := newStockSource(t)
	p := x.serve(id(6), "7000", "?", -2)
	p.copied(t, "a new one")
	run(t, x.e, "SET", "x", "1")
	p.until(t, func(sent []byte) bool { return bytes.Contains(sent, []byte("SET")) })
	p.end()
	x.restart(true)
	x.old = true
	p = x.serve(id(8), "7000", id(6), 0)
	p.copied(t, "that can't be told of another id")
	run(t, x.e, "SET", "y", "1")
	p.until(t, func(sent []byte) bool { return bytes.Contains(sent, []byte("SET")) })
	p.end()
	if err := x.s.SaveStreams(); err != nil {
		t.Error(err)
	}
	all, err := vfs.TakeRecord[[]streamRecord](x.fs, "data/"+streamsFile, maxStreams)
	if err != nil || len(all) != 1 {
		t.Fatal(err, len(all))
	}
	strange := all[0]
	strange.ID, strange.Addr, strange.Way = id(20), "10.0.0.1:7001", &formRecord{
		Apart: true, Marks: slices.Clone(strange.Way.Marks),
	}
	strange.Way.Marks[len(strange.Way.Marks)-1].Order = []byte{0, 99} // of another version
	all = append(all, strange)
	all[0].Sums = []int64{1, 2, 3} // the log has other frames
	if err := errors.Join(vfs.WriteRecord(x.fs, "data/"+streamsFile, all), x.e.Close(true)); err != nil {
		t.Error(err)
	}
	x.open()
	x.old = false
	p = x.serve(id(9), "7000", id(8), 0)
	p.copied(t, "whose frames are not those of the log")
	p.end()
	p = x.serve(id(21), "7001", id(20), 0)
	if err := <-p.err; err == nil || x.s.streams[id(21)] != nil {
		t.Errorf("a stream with words that are not known: %v", err)
	}
}

// TestRedisCopyWithinATurn checks a copy that begins when an effect is applied but not yet in the
// log's file.
func TestRedisCopyWithinATurn(t *testing.T) {
	x := newStockSource(t)
	begin(t, x.e, "SET", "new", "value")
	p := x.serve(stockID, "7000", "?", -2)
	sent := p.until(t, p.online)
	if !strings.Contains(string(sent), "new") {
		t.Errorf("%q", sent)
	}
}

// TestSyncNeedNotSpeak checks that a client of SYNC is not disconnected because it is silent.
func TestSyncNeedNotSpeak(t *testing.T) {
	long := &Link{primary: newStockSource(t).s, acked: time.Now().Add(-time.Hour)}
	for sync, gone := range map[bool]bool{false: true, true: false} {
		k := &RedisReplica{o: RedisReplicaOptions{Sync: sync}, link: long}
		if got := k.silent() > time.Minute; got != gone {
			t.Errorf("sync %v: silent for %s", sync, k.silent())
		}
	}
}
