package fromredis

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/client"
	"github.com/kevydb/kevy/internal/command"
)

// Watch reads the commands of a primary as its replica, without a copy of its data.
type Watch struct {
	// Continued says that no command is missing since the earlier Watch.
	Continued bool

	link   *link
	acks   *acker
	replid string
	offset atomic.Int64 // after the last command that was passed on
	db     int          // the selected database
	done   chan struct{}
	err    error // why the watch has ended; set before done is closed
}

// StartWatch turns a connection that is logged in into a watch. From another goroutine it calls
// each for every command that the primary runs from now on, until the link is lost or closed. The
// arguments are valid during the call. earlier is a closed watch of the same server to continue, or
// nil.
func StartWatch(ctx context.Context, c *client.Conn, earlier *Watch, each func(db int, args [][]byte)) (*Watch, error) {
	defer context.AfterFunc(ctx, c.Close)()
	w := &Watch{replid: "?", done: make(chan struct{})}
	if err := w.open(ctx, c, earlier); err != nil {
		c.Close()
		return nil, err
	}
	w.acks = &acker{nc: w.link.nc, offset: &w.offset}
	go func() {
		stop := w.acks.run()
		w.err = w.read(each)
		c.Close()
		stop()
		close(w.done)
	}()
	return w, nil
}

// open requests the stream. A full copy is read and dropped.
func (w *Watch) open(ctx context.Context, c *client.Conn, earlier *Watch) (err error) {
	// Since Redis 7.0 this makes the copy empty. Older servers reply with an error and send all keys.
	_, _ = c.Do(replyLimit, "REPLCONF", "rdb-filter-only", "")

	from := int64(-1)
	if earlier != nil {
		w.replid, w.db, from = earlier.replid, earlier.db, earlier.offset.Load()+1
	}
	if w.link, err = openLink(c, silence, "", "0", w.replid, from); err != nil {
		return err
	}
	if answer := w.link.answer; answer[0] == "CONTINUE" {
		// With another replication ID the server was a replica meanwhile, and may have lost writes.
		w.Continued = len(answer) == 1 || answer[1] == w.replid
		if !w.Continued {
			w.replid = answer[1]
		}
		w.offset.Store(from - 1)
		return nil
	}

	o := &Options{LeaveOut: true, Now: func() int64 { return 0 }}
	at, err := w.link.copy(&reading{ctx: ctx, o: o, r: newResult(), dbs: o.databases()})
	w.replid, w.db = at.Replid, at.DB
	w.offset.Store(at.Offset)
	return err
}

func (w *Watch) read(each func(db int, args [][]byte)) error {
	q, began := newRequests(w.link.in), w.offset.Load()
	for {
		args, err := q.next()
		if err != nil {
			return err
		}
		args[0] = command.OwnName(args[0])
		if len(args) != 2 || !strings.EqualFold(string(args[0]), "SELECT") {
			each(w.db, args)
		} else if w.db, err = strconv.Atoi(string(args[1])); err != nil {
			return refused(args, "no database")
		}
		w.offset.Store(began + q.at())

		// Valkey's CLUSTER SETSLOT waits for all replicas, so the answer must not wait for the ticker.
		if isGetAck(args) {
			if err := w.acks.send(); err != nil {
				return err
			}
		}
	}
}

// CatchUp waits until all commands have been passed on that the primary has run by now. info
// returns the primary's INFO replication.
func (w *Watch) CatchUp(ctx context.Context, info func() (client.Info, error)) error {
	const every = 20 * time.Millisecond
	for goal := int64(-1); ; {
		_ = w.acks.send() // the stream begins only after an acknowledgement; read notices a lost link
		fields, err := info()
		if err != nil {
			return err
		}
		now, err := replInfoOf(fields)
		if err != nil {
			return err
		}
		if goal < 0 {
			goal = now.offset
		}

		// The offsets of a kevy count frames. Only the server can convert an acknowledgement to these.
		reached := w.offset.Load() >= goal
		if now.kevy {
			reached = now.behind == 0 || now.behind > 0 && now.offset-now.behind >= goal
		}
		if err := w.Err(); err != nil || reached {
			return err
		}
		if err := retry.Sleep(ctx, every); err != nil {
			return err
		}
	}
}

// Err returns why the watch has ended, or nil while it runs.
func (w *Watch) Err() error {
	select {
	case <-w.done:
		return fmt.Errorf("the replication link is lost: %w", w.err)
	default:
		return nil
	}
}

// Close ends the watch and waits for its goroutine.
func (w *Watch) Close() {
	_ = w.link.nc.Close()
	<-w.done
}
