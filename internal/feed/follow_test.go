package feed

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/log/effect"
	"github.com/kevydb/kevy/resp"
)

// shardsBed is a directory with three shards and its feed.
type shardsBed struct {
	*bed

	txn uint64
}

func newShardsBed(t testing.TB, o log.Options) *shardsBed {
	o.Shards = 3
	b := &shardsBed{bed: newBed(t, o, true)}
	b.f.flusher = flushFunc(func(shard int) error { return b.dir.Log(shard).Flush() })
	return b
}

// commit appends one group. Each part has the lines of a shard, separated by commas, or is empty.
func (b *shardsBed) commit(parts ...string) {
	var mask log.ShardSet
	for i, part := range parts {
		if part != "" {
			mask.Add(i)
		}
	}
	txn := uint64(0)
	if mask.Several() {
		b.txn++
		txn = b.txn
	}
	for i := range mask.Each() {
		b.part(b.dir.Log(i), txn, mask, strings.Split(parts[i], ", ")...)
	}
}

// lines takes events as text.
type lines []string

func (l *lines) Add(e *Event) {
	argv, _ := effect.DecodeArgv(e.Payload, nil)
	*l = append(*l, strings.TrimSpace(fmt.Sprintf("%s %s", e.Reason, argv))+map[bool]string{true: " more"}[e.More])
}

// follow makes one request, and moves the position.
func (b *shardsBed) follow(position *string, options string) (events lines) {
	b.t.Helper()
	req, err := parseFollow(*position, words(options))
	if err == nil {
		*position, err = b.f.Events(b.t.Context(), &req, Caller{}, &events)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return events
}

func (b *shardsBed) now() string {
	position := Now
	b.follow(&position, "")
	return position
}

// wantEvents makes a request for each of the replies.
func (b *shardsBed) wantEvents(position *string, options string, replies ...string) {
	b.t.Helper()
	for _, want := range replies {
		if got := strings.Join(b.follow(position, options), " "); got != want {
			b.t.Fatalf("FEED.FOLLOW %s:\n got %.300s\nwant %s", options, got, want)
		}
	}
}

func words(line string) (args [][]byte) {
	for w := range strings.FieldsSeq(line) {
		args = append(args, []byte(w))
	}
	return args
}

// TestFollowOnTheWire checks the bytes of replies.
func TestFollowOnTheWire(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	at := b.now()
	b.commit("MSET a 1 b 2")
	b.commit("FUNCTION FLUSH")
	b.commit("@3 FLUSHDB", "@3 FLUSHDB", "@3 FLUSHDB")
	const a = "$2 op $6 change $3 key $1 a"
	meta := fmt.Sprintf("$5 shard :0 $10 generation :%d $6 offset :0 $4 time :1800000000000 $5 cause $6 client "+
		"$5 group *2 :0 :0 $3 sum :", b.gen)
	for request, want := range map[string]string{
		at + " PREFIX a":                   "*1 *6 " + a + " $3 cmd *3 $3 SET $1 a $1 1 ",
		at + " PREFIX a KEYSONLY":          "*1 *4 " + a + " ",
		at + " PREFIX a KEYSONLY WITHMETA": "*1 *18 " + a + " " + meta,
		at + " prefix a keysonly alldbs":   "*2 *6 " + a + " $2 db :0 *6 $2 op $5 reset $6 reason $5 flush $2 db :3 ",
		at + " PREFIX c WITHFUNCTIONS":     "*1 *4 $2 op $8 function $3 cmd *2 $8 FUNCTION $5 FLUSH ",
		"$":                                "*0 ",
		"@1800000000000 PREFIX a KEYSONLY": "*1 *4 " + a + " ",
		"@1800000000001":                   "*0 ",
		at[:len(at)-1]:                     "-ERR invalid position",
		"0":                                "-ERR invalid position",
		"@-1":                              "-ERR invalid position",
		"$ COUNT x":                        "-ERR invalid COUNT",
		"$ BLOCK":                          "-ERR invalid BLOCK",
		"$ PREFIX":                         "-ERR PREFIX requires a value",
		"$ LINEAGE":                        "-ERR syntax error",
	} {
		var w resp.Writer
		b.f.Follow(t.Context(), words("FEED.FOLLOW "+request), &w, Caller{})
		got := strings.ReplaceAll(string(w.Buf), "\r\n", " ")
		if got[0] == '*' {
			got = strings.SplitN(got, " ", 4)[3] // without the position
		}
		if open := want[0] == '-' || strings.HasSuffix(want, ":"); got != want && !(open && strings.HasPrefix(got, want)) {
			t.Errorf("FEED.FOLLOW %s:\n got %s\nwant %s", request, got, want)
		}
	}
}

// TestPositionText checks that a stored position stays readable, and that no other text is one.
func TestPositionText(t *testing.T) {
	p := position{first: 1, open: 2, shards: []shardPosition{
		{next: checkpoint{log.Cursor{Generation: 7, Offset: 300}, 1}},
		{checkpoint{log.Cursor{Generation: 8, Offset: 2}, 2}, checkpoint{log.Cursor{Generation: 8, Offset: 9}, 3}, 4},
	}}
	const text = "k1AgECB6wCAQAAAAgCAgAAAAkDAAAABNfQhDE"
	got, err := parsePosition(text)
	if p.String() != text || err != nil || got.String() != text {
		t.Errorf("the text is %s; read %+v, %v", p.String(), got, err)
	}
	for i := range text {
		if _, err := parsePosition(text[:i]); err == nil {
			t.Errorf("%q is accepted", text[:i])
		}
	}
}

func TestFollowEndsBetweenTransactions(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	at := b.now()
	b.commit("", "SET b 0")
	b.commit("SET a 1, @1 FLUSHDB, SET a 2", "@1 FLUSHDB, SET b 2", "SET c 1, @1 FLUSHDB")
	b.commit("", "", "DEL c d")
	b.wantEvents(&at, "COUNT 2 ALLDBS",
		"[SET b 0]", "[SET a 1] [SET c 1] flush [] [SET a 2] [SET b 2]", "[DEL c] [DEL d]", "")
}

// TestFollowWaitsForAllParts hides the part of a transaction on one shard, as the engine does for a
// moment.
func TestFollowWaitsForAllParts(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	at := b.now()
	b.commit("SET a 0")
	b.dir.Log(2).SetCap(0)
	b.commit("SET a 1", "", "SET c 1")
	b.wantEvents(&at, "", "[SET a 0]", "")
	b.dir.Log(2).SetCap(^uint64(0))
	b.wantEvents(&at, "", "[SET a 1] [SET c 1]", "")
}

// TestFollowIsFair checks that a shard which always has changes keeps out neither another shard nor
// a transaction that needs a reply of its own.
func TestFollowIsFair(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	at := b.now()
	b.commit("", "MSET b 1 c 1 d 1")
	b.commit("", "", "SET e 1")
	var got lines
	for range 4 {
		b.commit("SET a 1")
		got = append(got, b.follow(&at, "COUNT 2")...)
	}
	if !slices.Contains(got, "[SET d 1]") || !slices.Contains(got, "[SET e 1]") {
		t.Errorf("after four replies: %s", got)
	}
}

// TestFollowSplitsLargeTransactions splits by the number of events, within an MSET, and by bytes.
func TestFollowSplitsLargeTransactions(t *testing.T) {
	b := newShardsBed(t, log.Options{})
	at := b.now()
	mset := "MSET"
	for i := range maxCount + 10 {
		mset += fmt.Sprintf(" k%d v", i)
	}
	large := "SET big " + strings.Repeat("x", replyBytes)
	b.commit(mset+", SET last v", large+", "+large)

	first := b.follow(&at, "COUNT 1")
	if len(first) != maxCount || first[maxCount-1] != "[SET k4095 v] more" {
		t.Fatalf("%d events, the last is %s", len(first), first[len(first)-1])
	}
	inside := at
	b.wantEvents(&inside, "PREFIX k4105 PREFIX last", "[SET k4105 v] [SET last v]", "")
	second := b.follow(&at, "COUNT 1")
	if len(second) != 12 || second[0] != "[SET k4096 v]" || !strings.HasSuffix(second[11], "x] more") {
		t.Fatalf("%d events, the first is %.40s", len(second), second[0])
	}
	if third := b.follow(&at, "COUNT 1"); len(third) != 1 || !strings.HasSuffix(third[0], "x]") {
		t.Fatalf("%d events", len(third))
	}
	b.wantEvents(&at, "", "")
}

// TestFollowOtherHistory sends positions to a directory that has the same generations, but other
// frames or fewer.
func TestFollowOtherHistory(t *testing.T) {
	o := log.Options{Rand: func() uint64 { return 7 }}
	b, other := newShardsBed(t, o), newShardsBed(t, o)
	start := b.now()
	b.commit("", "MSET"+strings.Repeat(" k v", maxCount+1))
	inside, after := start, b.now()
	b.follow(&inside, "")

	for _, lacks := range []bool{true, false} {
		if !lacks {
			other.commit("", "SET k other")
		}
		for _, at := range []string{inside, after} {
			other.wantEvents(&at, "", "gap []", "")
		}
	}
	other.wantEvents(&start, "", "[SET k other]")

	fewerShards := (&position{shards: make([]shardPosition, 2)}).String()
	b.wantEvents(&fewerShards, "", "gap []", "")
}

// TestFollowOnALaggingReplica checks that a position after the end of the log is no gap while the
// frames may still come.
func TestFollowOnALaggingReplica(t *testing.T) {
	o := log.Options{Rand: func() uint64 { return 7 }}
	primary, replica := newShardsBed(t, o), newShardsBed(t, o)
	primary.commit("SET a 1")
	req := FollowRequest{Count: 1, Position: primary.now(), Block: -1}
	asked := 0
	by := Caller{MayBlock: true, MayLack: func(time.Time) bool {
		if asked++; asked == 3 {
			replica.commit("SET a 1")
			replica.commit("SET a 2")
		}
		return asked < 3
	}}
	var got lines
	if _, err := replica.f.Events(t.Context(), &req, by, &got); err != nil || !slices.Equal(got, lines{"[SET a 2]"}) {
		t.Errorf("%s, %v", got, err)
	}
}

// TestFollowSealed reads sealed segments, where a reader with prefixes skips parts of transactions.
func TestFollowSealed(t *testing.T) {
	b := newShardsBed(t, log.Options{SegmentBytes: 64 << 10})
	start := b.now()
	for i := 0; b.dir.Log(2).Segments() < 3; i++ {
		filler := fmt.Sprintf("SET filler:%d %s", i, strings.Repeat("x", 100))
		b.commit(filler, filler, filler)
		b.commit(fmt.Sprintf("%s, SET t:%d 1", filler, i), filler, fmt.Sprintf("SET t:%d 2, %s", i, filler))
		if i%50 == 0 {
			b.commit("FLUSHDB", "FLUSHDB", "FLUSHDB")
		}
		for shard := range 3 {
			if err := b.dir.Log(shard).Sync(); err != nil {
				t.Fatal(err)
			}
		}
	}
	read := func() (replies []string) {
		for at := start; ; {
			events := b.follow(&at, "PREFIX t: COUNT 1")
			if len(events) == 0 {
				return replies
			}
			replies = append(replies, strings.Join(events, " "))
		}
	}
	raw := read()
	if n, err := b.dir.Seal(); n == 0 || err != nil {
		t.Fatalf("sealed %d: %v", n, err)
	}
	if sealed := read(); raw[0] != "[SET t:0 1] [SET t:0 2]" || !slices.Equal(raw, sealed) {
		t.Errorf("raw:\n%.300s\nsealed:\n%.300s", fmt.Sprint(raw), fmt.Sprint(sealed))
	}
}

// TestFollowReadsTheHistory: FEED.FOLLOW reads before the window, and FEED.READ does not.
func TestFollowReadsTheHistory(t *testing.T) {
	for history, want := range map[bool]string{true: "[SET a 1]", false: "gap []"} {
		b := newShardsBed(t, log.Options{Window: 100, ServeHistory: history, Ephemeral: true})
		start := b.now()
		b.commit("SET a 1")
		if err := b.dir.EndSegments(); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			b.commit("SET filler 1")
		}
		for _, at := range []string{start, "@0"} {
			b.wantEvents(&at, "PREFIX a", want, "")
		}
		_, err := b.l.NewReader(log.Cursor{Generation: b.gen}, log.ReaderOptions{Feed: true})
		if !isLost(err) {
			t.Errorf("FEED.READ before the window: %v", err)
		}

		// A consumer keeps no segment from being dropped.
		if n, err := b.dir.DropUnneeded(); n == 0 || err != nil {
			t.Fatalf("%d segments dropped: %v", n, err)
		}
		b.wantEvents(&start, "PREFIX a", "gap []", "")
	}
}
