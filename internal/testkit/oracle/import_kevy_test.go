package oracle

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/migrate/fromredis"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

// TestImportFromKevy: an import from a kevy ends, however many frames that has, and one that
// follows knows how far behind it is: a kevy's offset counts frames, and not the bytes of the
// stream.
func TestImportFromKevy(t *testing.T) {
	tier.Long(t)
	s := proc.ForTest(t, "--shards", "2")
	c, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for i := range 500 {
		if _, err := c.Must("SET", fmt.Sprint("k", i), "v"); err != nil {
			t.Fatal(err)
		}
	}
	ctx, stop := context.WithTimeout(t.Context(), 30*time.Second)
	defer stop()
	r, err := fromredis.Run(ctx, fromredis.Options{
		From: &fromredis.Source{Addr: s.Addr},
		To:   filepath.Join(t.TempDir(), "once"), Shards: 1,
	})
	if err != nil || ctx.Err() != nil || r.Keys != 500 {
		t.Fatalf("%+v %v %v", r, err, ctx.Err())
	}

	src := &fromredis.Source{Addr: s.Addr}
	ctx, stop = context.WithCancel(t.Context())
	defer stop()
	based, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		r, err := fromredis.Run(ctx, fromredis.Options{
			From: src, To: filepath.Join(t.TempDir(), "followed"), Shards: 1, Follow: true, Based: func(*fromredis.Result) {
				close(based)
			},
		})
		if err == nil && r.Keys != 1000 {
			err = fmt.Errorf("%d keys are imported, want 1000", r.Keys)
		}
		ended <- err
	}()
	<-based
	for i := 500; i < 1000; i++ {
		if _, err := c.Must("SET", fmt.Sprint("k", i), "v"); err != nil {
			t.Fatal(err)
		}
	}
	await(t, src, ended)
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// TestReplicaIsNotReady: while the copy of a redis-server is on its way, kevy's offset is not the
// server's, which may be 0, and the server counts no acknowledgement.
func TestReplicaIsNotReady(t *testing.T) {
	redis := proc.RedisForTest(t, "--rdb-key-save-delay", "2000", "--repl-diskless-sync-delay", "0")
	c, err := redis.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Must("DEBUG", "POPULATE", "1000"); err != nil {
		t.Fatal(err)
	}
	m := move(t, redis)
	m.follow()
	seen := 0
	wait.NoComplaint(t, "the copy", func() string {
		at, theirs := m.field("slave_repl_offset"), field(t, c, "master_repl_offset")
		state := m.field("master_link_status") // the last look: if the link is down now, it was down before
		if state == "up" {
			return ""
		}
		if seen++; at == theirs {
			t.Errorf("offset %s is the server's while the link is %s", at, state)
		}
		return "the link is " + state
	})
	if keys, err := strconv.Atoi(m.do("DBSIZE").Text()); err != nil || keys != 1000 || seen == 0 {
		t.Errorf("%d keys, %d looks before that; %v", keys, seen, err)
	}
}
