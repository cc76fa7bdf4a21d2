package cache

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

var drivers = []string{
	"./driver", "node driver.mjs", "python3 driver.py threads", "python3 driver.py asyncio", "python3 driver.py gevent",
}

// driver is a process with a cache.
type driver struct {
	name    string
	in      io.Writer
	ended   chan struct{}
	lastID  atomic.Int64
	pending sync.Map // channels for its lines, by id

	reads, hits atomic.Int64
	invalidated sync.Map // by key: when the last finished invalidate had begun
	violation   atomic.Pointer[string]
}

func startDriver(t *testing.T, host proc.Host, dir, command, url string) *driver {
	var log proc.Output
	ctx, stop := context.WithCancel(context.Background())
	cmd := shell(ctx, dir, fmt.Sprint("exec ", command, " ", url, " ", limit.Milliseconds()))
	cmd.Stderr = &log
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, host.Do(cmd.Start))

	d := &driver{name: command, in: in, ended: make(chan struct{})}
	go func() {
		defer close(d.ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			words := strings.SplitN(lines.Text(), " ", 3)
			waiting, _ := d.pending.Load(words[1])
			waiting.(chan []string) <- words
		}
	}()
	t.Cleanup(func() {
		_ = in.Close() // a driver's forked child ends with its input
		stop()
		_ = cmd.Wait()
		t.Logf("%s: %d reads, %d hits", d.name, d.reads.Load(), d.hits.Load())
		if text := log.String(); t.Failed() {
			t.Log(text[max(0, len(text)-1000):])
		}
	})
	return d
}

// call runs a verb, and returns the result.
func (d *driver) call(verb, key string, load func(keys string) string) string {
	id, lines := fmt.Sprint(d.lastID.Add(1)), make(chan []string, 1)
	d.pending.Store(id, lines)
	defer d.pending.Delete(id)
	fmt.Fprintln(d.in, verb, id, key)
	for {
		select {
		case <-d.ended:
			return "the driver has ended"
		case words := <-lines:
			if words[0] == "done" {
				return words[2]
			}
			fmt.Fprintln(d.in, "loaded", id, load(words[2]))
		}
	}
}

// await reads a key until the result, such as "hit first" or "load second", matches want.
func (d *driver) await(t *testing.T, loaded, want string) {
	t.Helper()
	wait.Match(t, d.name, want, func() string {
		how := "hit "
		got := d.call("get", "user:1", func(string) string { how = "load "; return loaded })
		return how + got
	})
}

// startDrivers starts all drivers, and returns await for all of them.
func startDrivers(t *testing.T, addr string) (await func(loaded, want string)) {
	var all []*driver
	for _, command := range drivers {
		all = append(all, startDriver(t, proc.Loopback, app, command, "redis://"+addr))
	}
	return func(loaded, want string) {
		t.Helper()
		for _, d := range all {
			d.await(t, loaded, want)
		}
	}
}

// convict keeps the first violation.
func (d *driver) convict(format string, args ...any) {
	d.violation.CompareAndSwap(nil, new(d.name+": "+fmt.Sprintf(format, args...)))
}
