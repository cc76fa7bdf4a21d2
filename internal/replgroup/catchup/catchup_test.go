package catchup

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kevydb/kevy/internal/replgroup"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// node is a node whose every connection leads to primary.
type node struct {
	leading, leased bool
	primary         *node
	serve           func(net.Conn)
}

func (n *node) Leased() bool { return n.leased }

func (n *node) Status() replgroup.Status {
	return replgroup.Status{Leading: n.leading, Record: &replgroup.Record{
		Primary: "a",
		Nodes:   []replgroup.Peer{{ID: "a"}},
	}}
}

func (n *node) Handle(_ string, serve func(net.Conn)) { n.serve = serve }

func (n *node) Dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	go func() { n.primary.serve(far); _ = far.Close() }()
	return near, nil
}

// open returns a directory. All of them begin with the same generation.
func open(t *testing.T) *log.Dir {
	t.Helper()
	dir, _, err := log.Open(log.Options{FS: vfs.NewMem(), Dir: "data", Shards: 2, Rand: func() uint64 { return 7 }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close(false) })
	return dir
}

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		theirs, own := open(t), open(t)
		a := &node{leading: true, leased: true}
		b := &node{leased: true, primary: a}
		a.primary = a
		primary := New(a, a, func() *log.Dir { return theirs })
		replica := New(b, b, func() *log.Dir { return own })
		want := func(s *Service, limit time.Duration, want bool, when string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			if s.Await(ctx) != want {
				t.Errorf("%s: want %t", when, want)
			}
			synctest.Wait()
		}
		want(primary, 0, true, "the primary needs no time")
		want(replica, time.Second, true, "the logs are equal")

		if err := theirs.NewGeneration(log.CausePromotion); err != nil {
			t.Fatal(err)
		}
		want(replica, time.Second, false, "the replica lacks an empty generation")
		own = theirs
		want(replica, time.Second, true, "the replica has caught up")

		a.leased = false
		want(primary, time.Second, false, "the primary has no lease")
		want(replica, time.Second, false, "the replica's primary has no lease")
	})
}
