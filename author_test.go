package kevy_test

import (
	"context"
	"errors"
	"testing"

	"github.com/kevydb/kevy"
	"github.com/kevydb/kevy/log"
	"github.com/kevydb/kevy/mirror"
)

// TestAuthors: an embedded replica and a mirror show who has made a change on the server.
func TestAuthors(t *testing.T) {
	src := startSource(t, "--shards", "1")
	r := open(t, kevy.DefaultConfig().WithDir(t.TempDir()).WithFeed(0).WithReplicaOf(src.Addr))
	src.do("CLIENT", "SETNAME", "web")
	src.do("SET", "k", "1")
	src.inStep(r)
	from := src.tail()
	src.do("SET", "k", "2")
	src.inStep(r)

	b, err := r.ChangesSince(from, 1)
	if err != nil || len(b.Changes) != 1 || b.Changes[0].User != "default" || b.Changes[0].Client != "web" {
		t.Errorf("changes: %+v, %v", b, err)
	}
	list, err := r.Versions("k", log.Cursor{}, 1)
	if err != nil || len(list) != 1 || list[0].User != "default" || list[0].Client != "web" {
		t.Errorf("versions: %+v, %v", list, err)
	}

	// A mirror begins with a copy of the keys. Only later changes have an author.
	var got log.Change
	done := errors.New("done")
	m := &mirror.Mirror{Addr: src.Addr, Apply: func(_ context.Context, b *mirror.Batch) error {
		if b.Reset == nil && len(b.Changes) > 0 {
			got = b.Changes[0]
			return done
		}
		_, err := src.conn.Must("INCR", "k")
		return err
	}}
	if err := m.Run(t.Context()); !errors.Is(err, done) || got.User != "default" || got.Client != "web" {
		t.Errorf("mirror: %+v, %v", got, err)
	}
}
