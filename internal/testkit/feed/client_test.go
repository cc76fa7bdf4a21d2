// The tests of package feedclient are here because they start a server. In that package they would
// add the libraries of the server to the go.sum of every program that embeds kevy.

package feed_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/feed"
	"github.com/kevydb/kevy/internal/feed/feedclient"
	"github.com/kevydb/kevy/internal/testkit/wire"
	"github.com/kevydb/kevy/kevytest"
)

// written returns a client of a server with random changes of several databases and authors.
func written(t *testing.T) *feedclient.Client {
	t.Helper()
	server := kevytest.Start(t, "--shards", "2")
	c, err := wire.Dial(server.Addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	rng := rand.New(rand.NewPCG(1, 2))
	rare := []string{
		"MULTI", "EXEC", "MSET a 1 b 2 c 3", "SELECT 0", "SELECT 1", "CLIENT SETNAME x", "CLIENT SETNAME y", "FLUSHDB",
	}
	var commands [][][]byte
	for range 3000 {
		command := fmt.Sprintf("SET k%d v", rng.IntN(9))
		if rng.IntN(5) == 0 {
			command = rare[rng.IntN(len(rare))]
		}
		commands = append(commands, wire.Bytes(strings.Fields(command)...))
	}
	if _, err := c.Pipeline(commands); err != nil {
		t.Fatal(err)
	}

	s := &feedclient.Client{Dial: func(ctx context.Context) (*client.Conn, error) { return client.Dial(ctx, server.Addr) }}
	t.Cleanup(s.Close)
	return s
}

// TestShortMeta: a reply with SHORTMETA has the events of WITHMETA, without their checksums.
func TestShortMeta(t *testing.T) {
	s := written(t)
	req := feed.FollowRequest{Count: 4096, AllDBs: true, Position: feed.AtTime(0), WithMeta: true}
	want, _, err := s.Follow(t.Context(), &req)
	if err != nil || len(want) < 2000 {
		t.Fatal(len(want), err)
	}
	req.ShortMeta = true
	got, _, err := s.Follow(t.Context(), &req)
	if err != nil || len(got) != len(want) {
		t.Fatal(len(got), err)
	}
	for i := range want {
		if want[i].Sum = 0; !reflect.DeepEqual(got[i], want[i]) {
			t.Fatalf("event %d is %+v, want %+v", i, got[i], want[i])
		}
	}

	// The server really leaves metadata out.
	err = s.Exchange(t.Context(), func(c *client.Conn) error {
		reply, err := c.Do(feedclient.ReplyLimit, "FEED.FOLLOW", "@0", "COUNT", "4096", "ALLDBS", "SHORTMETA")
		if n := strings.Count(fmt.Sprint(reply), "generation"); n >= len(want) {
			t.Errorf("%d of %d events have all metadata", n, len(want))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestFollowAhead: the replies are those of Follow, also if other requests come in between.
func TestFollowAhead(t *testing.T) {
	s, plain := written(t), new(feedclient.Client)
	plain.Dial = s.Dial
	defer plain.Close()

	req := feed.FollowRequest{Count: 50, AllDBs: true, Position: feed.AtTime(0), WithMeta: true}
	var reply feedclient.Reply
	for i := 0; i == 0 || len(reply.Events) > 0; i++ {
		want, next, err := plain.Follow(t.Context(), &req)
		if err == nil {
			err = s.FollowAhead(t.Context(), &req, &reply)
		}
		if err != nil || reply.Position != next || len(want) > 0 && !reflect.DeepEqual(reply.Events, want) {
			t.Fatalf("reply %d: %v", i, err)
		}
		if req.Position = next; i%3 == 0 {
			if n, err := s.Shards(t.Context()); n != 2 || err != nil {
				t.Fatalf("after reply %d: %d shards, %v", i, n, err)
			}
		}
	}
}
