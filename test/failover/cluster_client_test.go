package failover

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// movedTo returns the address in a reply MOVED, and "" for any other reply.
func movedTo(r *wire.Reply) string {
	if words := strings.Fields(r.Text()); r.IsError() && len(words) == 3 && words[0] == "MOVED" {
		return words[2]
	}
	return ""
}

// router is a client of a cluster, for one goroutine and one database. It follows MOVED, and
// repeats nothing else. It learns the owner of each slot only from MOVED, so it keeps asking a
// previous owner for as long as that node answers.
type router struct {
	seeds  []string // addresses of nodes, which need not run
	db     int
	rng    *rand.Rand
	owners map[int]string // by slot
	conns  map[string]*wire.Conn

	timeout time.Duration // for a reply
}

func newRouter(seeds []string, db int, rng *rand.Rand) *router {
	return &router{seeds, db, rng, make(map[int]string), make(map[string]*wire.Conn), clientTimeout}
}

// send is a sender. If no node runs the commands, it returns a refusal of its own.
func (r *router) send(key string, commands [][]string) (*wire.Reply, error) {
	const tries = 8
	s := slot.Of([]byte(key))
	for range tries {
		if r.owners[s] == "" {
			r.owners[s] = oneOf(r.rng, r.seeds)
		}
		addr := r.owners[s]
		conn, err := r.connect(addr)
		if err != nil {
			delete(r.owners, s)
			continue
		}

		reply, err := lastReply(conn, commands)
		if err != nil {
			conn.Close()
			delete(r.conns, addr)
			delete(r.owners, s)
			return nil, err
		}
		if movedTo(reply) == "" {
			return reply, nil
		}
		r.owners[s] = movedTo(reply)
	}
	return &wire.Reply{Kind: '-', Str: []byte("TRYAGAIN the client has found no owner")}, nil
}

func (r *router) connect(addr string) (*wire.Conn, error) {
	if conn := r.conns[addr]; conn != nil {
		return conn, nil
	}
	conn, err := wire.Dial(addr)
	if err != nil {
		return nil, err
	}
	conn.Timeout = r.timeout
	if _, err := conn.Must("SELECT", strconv.Itoa(r.db)); err != nil {
		conn.Close()
		return nil, err
	}
	r.conns[addr] = conn
	return conn, nil
}

func (r *router) close() {
	for _, conn := range r.conns {
		conn.Close()
	}
}

// runClients calls step again and again for each database in dbs, with a router of its own. It
// returns the function that ends the clients.
func (w *clusterWorld) runClients(stream int, dbs []int, step func(id int, r *router)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for id, db := range dbs {
		running.Go(func() {
			r := newRouter(nil, db, newRand(stream+id))
			defer r.close()
			for ; ctx.Err() == nil; time.Sleep(time.Duration(r.rng.Int64N(int64(clientPause)))) {
				r.seeds = *w.seeds.Load()
				step(id, r)
			}
		})
	}
	stop = func() { cancel(); running.Wait() }
	w.t.Cleanup(stop)
	return stop
}

// recordCluster starts the clients of a history. Some only read, because writers wait while a slot
// is released.
func recordCluster(w *clusterWorld) *recorder {
	h := newRecorder(w.t, w, append(slices.Clip(kinds), queue))
	h.moveTo(slot.All(), newRand(99))
	h.stop = w.runClients(100, make([]int, 8), func(id int, r *router) {
		h.operate(r.send, client{id: id, writes: []float64{0.7, 0.7, 0.7, 0}[id%4]}, r.rng)
	})
	return h
}

// moveTo gives the clients new objects in the given slots. The keys of an object have one hash tag.
func (h *recorder) moveTo(slots slot.Set, rng *rand.Rand) {
	h.prefix = func() string {
		for {
			if tag := fmt.Sprintf("{%d}", rng.Uint32()); slots.HasKey([]byte(tag)) {
				return tag
			}
		}
	}
	h.freshObjects()
}
