package sinktest

import (
	"errors"
	"fmt"
	"strings"

	"github.com/kevydb/kevy/internal/relay/sink"
)

var cases = []struct {
	name  string
	emits func(sink.Kind) []sink.Emit
	run   func(*fixture)
}{
	{"Position", everyEmit, testPosition},
	{"LongPosition", firstEmit, testLongPosition},
	{"Order", everyEmit, testOrder},
	{"Bytes", everyEmit, testBytes},
	{"Reset", everyEmit, testReset},
	{"Rejected", everyEmit, testRejected},
	{"Types", only(sink.Documents), testTypes},
	{"Sweep", only(sink.Documents), testSweep},
	{"GapAndRollback", only(sink.Changes, sink.Keys, sink.Outbox), testGapAndRollback},
	{"Messages", only(sink.Outbox), testMessages},
	{"TwoNames", firstEmit, testTwoNames},
	{"Refused", everyEmit, testRefused},
	{"Fence", everyEmit, testFence},
	{"HeldCommit", firstEmit, testHeldCommit},
	{"AbandonedCommit", firstEmit, testAbandonedCommit},
	{"LostReply", firstEmit, testLostReply},
	{"Outage", firstEmit, testOutage},
	{"LostPosition", everyEmit, testLostPosition},
	{"Restored", firstEmit, testRestored},
	{"WrongSetup", everyEmit, testWrongSetup},
	{"LargeCommit", firstEmit, testLargeCommit},
	{"Unique", only(sink.Documents), testUnique},
	{"Secrets", firstEmit, testSecrets},
}

// testPosition follows a destination from its first check to a restart of the relay.
func testPosition(f *fixture) {
	// Check returns no position, and does not claim.
	checker := f.open()
	f.wantPosition("Check")(checker.Check(f.ctx()))
	s := f.start()
	f.wantPosition("Check")(checker.Check(f.ctx()))
	f.verify()

	// A relay commits its starting position without events.
	f.commit(s)
	f.verify()
	f.commit(s, f.batch()...)
	f.wantPosition("Check")(checker.Check(f.ctx()))

	// An idle relay repeats its position, and one whose prefix matches nothing moves it.
	f.commitAt(s, f.position, nil)
	f.verify()
	f.commit(s)
	f.wantPosition("the second Claim")(s.Claim(f.ctx()))
	f.commit(s, f.batch()...)
	if err := s.Close(); err != nil {
		f.Fatalf("Close: %v", err)
	}

	// A relay that ends before its first commit leaves the position.
	_ = f.start().Close()
	f.commit(f.start(), f.batch()...)
	f.verify()
}

func testLongPosition(f *fixture) {
	var printable []byte
	for c := byte(' '); c <= '~'; c++ {
		printable = append(printable, c)
	}
	s := f.start()
	for _, position := range []string{" " + strings.Repeat(string(printable), 1000) + " ", "0"} {
		f.commitAt(s, position, f.batch())
		f.verify()
		s = f.start()
	}
}

// testOrder commits as many events as a relay does at most. Each key is in a commit many times.
func testOrder(f *fixture) {
	s := f.start()
	most := 8192
	if limit := f.system.Kind.MaxEvents; limit > 0 {
		most = min(most, limit)
	}
	for _, size := range []int{1, most, 2, min(most, 300)} {
		events := make([]sink.Event, size)
		for i := range events {
			if db, key := i%3, fmt.Sprint("key:", i%101); i%7 == 6 {
				events[i] = f.Delete(db, key)
			} else {
				events[i] = f.Set(db, key, fmt.Sprint(f.made))
			}
		}
		f.commit(s, events...)

		// The relay uses its buffers again.
		for _, e := range events {
			clear(e.JSON)
		}
	}
	f.verify()
}

// awkward has keys and values that mean something in some sink, or that some sink can't store as
// they are. Some differ only in a way that a collation, an escape or a cut would hide.
var awkward = []string{
	"", " ", "a", "A", "a ", "\x00", "a\x00b", "a\x00c", "\xff\xfe", "\xff\xfd", "//4=", `{"base64":"//4="}`,
	"\u00e9", "e\u0301", "日本語🙂", "\u2028\ufffd", "\x01\x7f", "a\nb", "a\r\nb: c", "a\tb", `"`, `\`, `\u0000`, `\N`, `\.`,
	`'); DROP TABLE t; --`, "$1", "%s%00", "../../x", "a/b?c#d", "a.b.*.>", "{a}b", "_id", "null", "0:a", "1e400",
	`{"op":"position"}`, "\n{\"op\":\"position\",\"position\":\"x\"}\n",
	noise(10_000) + "1", noise(10_000) + "2",
}

// noise returns n letters that do not compress well.
func noise(n int) string {
	b, x := make([]byte, n), uint32(1)
	for i := range b {
		x = x*1664525 + 1013904223
		b[i] = 'a' + byte(x>>24)%26
	}
	return string(b)
}

func testBytes(f *fixture) {
	s := f.start()
	var sets, deletes []sink.Event
	for i, text := range awkward {
		sets = append(sets, f.Set(0, text, fmt.Sprint(i)), f.Set(15, fmt.Sprint("value:", i), text))
	}
	f.commit(s, sets...)
	f.commit(s, f.Set(0, "large", noise(900_000)), f.Set(0, "small", "v"))
	f.verify()

	for i := 0; i < len(awkward); i += 2 {
		deletes = append(deletes, f.Delete(0, awkward[i]))
	}
	f.commit(s, deletes...)
	f.verify()
}

// testReset checks that a reset removes what came before it, also in its own commit, and no more.
func testReset(f *fixture) {
	s := f.start()
	f.commit(s, f.Reset(sink.NoDB), f.Set(0, "a", "1"), f.Set(1, "a", "2"), f.Set(1, "b", "3"), f.Set(10, "a", "4"))
	f.commit(s, f.Set(1, "c", "5"), f.Set(0, "c", "6"), f.Reset(1), f.Set(1, "b", "7"))
	f.verify()
	f.commit(s, f.Set(2, "d", "8"), f.Reset(sink.NoDB), f.Set(0, "a", "9"), f.Set(3, "e", "10"), f.Reset(3))
	f.verify()
	f.commit(s, f.Reset(0))
	f.verify()
}

func testRejected(f *fixture) {
	s := f.start()
	f.commit(s, f.Set(0, "a", "1"), f.Set(0, "b", "2"), f.Set(1, "a", "3"))
	f.commit(s, f.Rejected(0, "a"), f.Set(0, "c", "4"), f.Rejected(0, "c"), f.Rejected(0, "b"), f.Set(0, "b", "5"),
		f.Rejected(0, "\x00\xff"))
	f.verify()
	f.commit(s, f.Rejected(0, "c"), f.Set(0, "a", "6"))
	f.verify()
}

// testTypes gives each key each type in turn. One expiry is long past, and the document stays.
func testTypes(f *fixture) {
	// The values have what could confuse a sink with a schema: bytes, dates, dots and empty names.
	docs := []sink.Document{
		{Type: "hash", Value: []byte(`{"n":"6","name":"x"}`), ExpiresMS: 1001},
		{Type: "string", Value: []byte(`"text"`), ExpiresMS: 4102444800123},
		{Type: "hash", Value: []byte(`{"n":{"base64":"/w=="},"name":"2026-01-01"}`)},
		{Type: "list", Value: []byte(`["b","a","b",{"base64":"AA=="}]`)},
		{Type: "hash", Value: []byte(`{"":"1","a":"2","a.b":"3",".":"4","_id":"5"}`)},
		{Type: "hash", Value: []byte(`[[{"base64":"/w=="},"v"],["f","w"]]`)},
		{Type: "set", Value: []byte(`["a","b"]`), ExpiresMS: 1 << 46},
		{Type: "zset", Value: []byte(`{"a":"1.5","b":"inf"}`)},
		{Type: "string", Value: []byte(`{"base64":"/w=="}`)},
	}
	s := f.start()
	for turn := range 3 {
		var events []sink.Event
		for i := range docs {
			events = append(events, f.Put(0, fmt.Sprint("key:", i), docs[(i+turn)%len(docs)]))
		}
		f.commit(s, events...)
		f.verify()
	}
}

func testSweep(f *fixture) {
	s := f.start()
	f.Epoch = 1798282777486
	f.commit(s, f.Set(0, "stays", "1"), f.Set(0, "goes", "2"), f.Set(5, "goes", "3"), f.Set(0, "returns", "4"), f.Sweep())
	f.verify()

	// A second copy leaves the old documents until it ends. Its epoch need not be higher.
	f.commit(s, f.Set(0, "late", "5"))
	f.Epoch = 7
	f.commit(s, f.Set(0, "stays", "1"))
	f.verify()
	f.commit(s, f.Set(0, "new", "6"), f.Sweep(), f.Set(0, "returns", "7"))
	f.verify()

	f.Epoch++
	f.commit(s, f.Sweep())
	f.verify()
}

func testGapAndRollback(f *fixture) {
	s := f.start()
	f.commit(s, f.Set(0, "a", "1"), f.Gap(), f.Set(0, "b", "2"))
	f.commit(s, f.Rollback())
	f.verify()
}

func testMessages(f *fixture) {
	headers := []sink.Header{
		{Name: []byte("trace"), Value: []byte("00-4bf9-01")}, {Name: []byte("Kind"), Value: []byte("order paid")},
	}
	f.commit(f.start(),
		f.Message(0, sink.Message{Key: []byte("1"), Value: []byte(`{"paid":true}`), Headers: headers}),
		f.Message(0, sink.Message{Value: []byte("no key")}),
		f.Message(3, sink.Message{Key: []byte("1")}),
		f.Message(0, sink.Message{Headers: headers[:1]}),
		f.Message(0, sink.Message{}))
	f.verify()
}

func testTwoNames(f *fixture) {
	// Relays of two names, each with its destination, do not notice each other.
	g := newFixture(f.T, f.system, f.Emit)
	g.made, g.commits = 1000, 1000
	a := f.start()
	f.commit(a, f.batch()...)
	b := g.start()
	f.commit(a, f.batch()...)
	g.commit(b, g.batch()...)
	g.verify()

	// With the same URL a second name is refused, or does not get the first one's position.
	other := *f
	other.target.Name = NewName()
	position, err := other.claim(other.open())
	if position != "" && position != sink.Lost || err != nil && !errors.Is(err, sink.ErrPermanent) {
		f.Fatalf("Claim under a second name returned %q, %v; want no position, or ErrPermanent", position, err)
	}
	f.commit(a, f.batch()...)
	f.verify()
}
