package undo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/base/jsonfield"
	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/past"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// sessionText is the part of a session that no save changes.
var sessionText = func() string {
	var b strings.Builder
	for r := rand.New(rand.NewPCG(1, 1)); b.Len() < 2000; {
		fmt.Fprintf(&b, "%x", r.Uint64())
	}
	return b.String()
}()

// session returns a JSON object whose first and last member change with each save.
func session(role string, n int) string {
	return fmt.Sprintf(`{"hits":%d,"role":%q,"text":%q,"seen":%d}`, n, role, sessionText, 7*n)
}

// undoBad takes back the changes of the client "bad". It returns the memory that the undo has
// counted for its timelines and their plans when it began to write.
func (s *store) undoBad(req Request) (bytes int64) {
	since := history.Empty()
	req.Since, req.DB = &since, history.AllDatabases
	req.Clients = []string{"bad"}
	admit := func(context.Context, bool, *engine.Ticket) error {
		timelines := &s.running.Load().replays[0].databases[0].timelines
		bytes = max(bytes, timelines.longBytes+timelines.longCount*changeBytes)
		return nil
	}
	host := Host{Past: &past.Past{
		Engine: s.Engine, Fits: func(int64) error { return nil }, Admit: admit,
	}}
	if _, err := s.Undo(s.t.Context(), host, req, new(engine.Ticket)); err != nil {
		s.t.Fatal(err)
	}
	return bytes
}

// TestSavesTakeFewBytes: a key of 2 KB that is saved again and again costs an undo a few bytes for
// each save.
func TestSavesTakeFewBytes(t *testing.T) {
	tier.Long(t)
	const saves, maxBytesPerSave = 2000, 160
	set := func(role string, n int) []string { return []string{"SET s " + session(role, n)} }
	setEx := func(role string, n int) []string { return []string{fmt.Sprint(set(role, n)[0], " EX ", 9000+n)} }
	expire := func(role string, n int) []string { return append(set(role, n), fmt.Sprint("EXPIRE s ", 9000+n)) }
	hash := func(role string, n int) []string {
		return []string{fmt.Sprint("HSET s hits ", n, " role ", role, " text ", sessionText), "EXPIRE s 9000"}
	}
	plain, byField := Request{OnConflict: Merge}, Request{ByField: true}
	onlyField := Request{OnlyFields: []jsonfield.Path{{"role"}}}

	for name, c := range map[string]struct {
		save     func(role string, n int) []string
		badEvery int // the first save is selected, and then each one after so many
		req      Request
		want     string // the role afterwards
	}{
		"selected":               {set, 1, Request{}, "user"},
		"selected, by field":     {setEx, 1, byField, "user"},
		"selected, one field":    {set, 1, onlyField, "user"},
		"selected hashes":        {hash, 1, Request{}, "user"},
		"later, with EXPIRE":     {expire, saves, plain, "none"},
		"later hashes":           {hash, saves, plain, "none"},
		"later, by field":        {set, saves, byField, "user"},
		"later hashes, by field": {hash, saves, byField, "user"},
		"later, one field":       {setEx, saves, onlyField, "user"},
		"in turns":               {set, 2, plain, "none"},
		"in turns, by field":     {expire, 2, byField, "user"},
	} {
		t.Run(name, func(t *testing.T) {
			s := openStore(t, vfs.NewMem())
			s.do(c.save("user", 0)...)
			for n := range saves {
				s.author = log.NewAuthor("default", map[bool]string{true: "bad", false: "shop"}[n%c.badEvery == 0])
				s.do(c.save("none", n+1)...)
			}
			bytes := s.undoBad(c.req)
			if bytes == 0 || bytes > saves*maxBytesPerSave {
				t.Errorf("%d saves take %d bytes", saves, bytes)
			}
			if got := s.do("GET s") + s.do("HGET s role"); !strings.Contains(got, c.want) {
				t.Errorf("the role is not %s: %.100s", c.want, got)
			}
		})
	}
}

// TestSavesAfterTransactionAndUndo: later saves stay small if the selected change is in a
// transaction, and if a plain merge has taken it back already.
func TestSavesAfterTransactionAndUndo(t *testing.T) {
	const saves = 2000
	s := openStore(t, vfs.NewMem())
	s.do("SET s "+session("user", 0), "SET t 1")
	s.author = log.NewAuthor("default", "bad")
	s.do("MSET t 2 s " + session("none", 0))
	s.author = log.NewAuthor("default", "shop")
	for n := range saves {
		s.do("SET s "+session("none", n), "EXPIRE s 9000")
	}

	for _, req := range []Request{{}, {OnConflict: Merge, Partial: true}, {ByField: true}} {
		if bytes := s.undoBad(req); bytes > saves*100 {
			t.Errorf("%+v: %d saves take %d bytes", req, saves, bytes)
		}
	}
	if got := s.do("MGET s t"); !strings.Contains(got, session("user", saves-1)+" $1 1") {
		t.Errorf("the keys are %.100s", got)
	}
}

// TestGrowthCountsWholeSaves: the fields that come back may be far larger than their series.
func TestGrowthCountsWholeSaves(t *testing.T) {
	s := openStore(t, vfs.NewMem())
	s.policy = Merge
	s.do("HSET h a 1", "DEL h")
	s.fill("HSET h %d " + sessionText)
	s.do("DEL h")

	var bytes int64
	_, err := s.undo(history.Empty(), "DEL", func(int) error {
		bytes = s.running.Load().replays[0].databases[0].timelines.expandedBytes()
		return nil
	})
	if want := int64(1000 * len(sessionText)); err != nil || bytes < want || s.do("HLEN h") != ":1001" {
		t.Errorf("%d bytes of fields count as %d, %v", want, bytes, err)
	}
}
