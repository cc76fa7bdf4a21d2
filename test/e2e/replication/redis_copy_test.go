package replication

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
)

var copyKeys = flag.Int("copy.keys", 10_000, "number of keys in TestCopyOfManyKeys")

// stockRedis is a redis-server that can be started again on its port.
type stockRedis struct{ *node }

func newStockRedis(t *testing.T, flags ...string) stockRedis {
	t.Helper()
	tier.Long(t)
	if _, err := proc.Redis(); err != nil {
		t.Skip(err)
	}
	port, err := proc.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	flags = append(flags, "--repl-diskless-sync-delay", "0")
	r := stockRedis{withClient(&node{t: t, name: "redis", host: proc.Loopback, port: port, flags: flags})}
	r.startIn(t.TempDir())
	t.Cleanup(func() { _ = r.Kill() }) // it may have ended
	return r
}

func (r stockRedis) startIn(dir string) {
	r.t.Helper()
	s, err := proc.StartRedisOn(r.port, dir, r.flags...)
	if err != nil {
		r.t.Fatal(err)
	}
	r.Server = s
}

// restartAfter ends the server with end, and starts it again.
func (r stockRedis) restartAfter(end func() error) {
	r.t.Helper()
	if err := end(); err != nil {
		r.t.Fatal(err)
	}
	r.startIn(r.Dir)
}

// followedBy waits until a kevy has the copy of this process, and all that it has written so far.
func (r stockRedis) followedBy(n *node) {
	r.t.Helper()
	want, _ := strconv.Atoi(r.Info("master_repl_offset"))
	wait.For(r.t, "kevy to follow Redis", func() bool {
		linked := n.Info("master_replid") == r.Info("master_replid") &&
			n.Info("master_link_status") == "up"
		got, _ := strconv.Atoi(n.Info("master_repl_offset"))
		return linked && got >= want
	})
}

// passedMoment returns a point between the changes so far and all later ones.
func passedMoment() string {
	defer time.Sleep(2 * time.Millisecond)
	return strconv.FormatInt(time.Now().UnixMilli(), 10)
}

// TestRedisComesBackEmpty: the copy is a mass deletion, which an undo takes back. A second empty
// copy does not drop the history either.
func TestRedisComesBackEmpty(t *testing.T) {
	t.Parallel()
	redis, kevy := newStockRedis(t), newNode(t, "kevy", "--notify-keyspace-events", "KEA")
	for _, line := range []string{
		"MSET a 1 b 2", "MOVE b 3", "HSET h f v", "EXPIRE h 1000", "XADD s 1-1 f v", "XGROUP CREATE s g 0",
	} {
		redis.Do(strings.Fields(line)...)
	}
	library := func(name string) {
		redis.Do("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=%s\nredis.register_function('f', function() end)", name))
	}
	library("first")
	kevy.follow(redis.node)
	redis.followedBy(kevy)
	want, before := kevy.digest(), passedMoment()

	for range 2 {
		kevy.KillAndCheck(t)
		redis.restartAfter(redis.Kill)
		library("second")
		kevy.restart()
		redis.followedBy(kevy)
	}
	if got := kevy.Do("INFO", "keyspace").Text() + kevy.Do("FUNCTION", "LIST").String(); strings.Contains(got, "keys=") ||
		strings.Contains(got, "first") || !strings.Contains(got, "second") {
		t.Errorf("after the copy kevy has %s", got)
	}
	if got := kevy.Do("PAST.LOG", "a", "TEXT"); len(got.Elems) != 1 || !strings.Contains(got.String(), "copy DEL a") {
		t.Errorf("the history of a key is %s", got)
	}
	kevy.promote()
	kevy.Do("PAST.UNDO", "SINCE", before)
	if got := kevy.digest(); got != want || !strings.HasPrefix(kevy.Info("db3"), "keys=1,") {
		t.Errorf("after the undo the digest is %s, want %s; %s", got, want, kevy.Do("INFO", "keyspace"))
	}
}

// TestReplicaOfAWrongRedis: the server, its replica and its archive keep their history.
func TestReplicaOfAWrongRedis(t *testing.T) {
	t.Parallel()
	redis, archive := newStockRedis(t), "file://"+t.TempDir()
	kevy, replica := newNode(t, "kevy", "--archive-url", archive), newNode(t, "replica")
	replica.follow(kevy)
	kevy.Do("MSET", "a", "1", "b", "2", "c", "3")
	same(t, kevy, replica)
	want, before := kevy.digest(), passedMoment()

	redis.Do("SET", "foreign", "1")
	redis.Do("MOVE", "foreign", "2")
	kevy.follow(redis.node)
	redis.followedBy(kevy)
	wait.For(t, "the replica to get the copy", func() bool { return replica.Info("db2") != "" })
	kevy.promote()
	kevy.Do("PAST.UNDO", "SINCE", before)
	same(t, kevy, replica)
	if got := replica.Do("PAST.AT", before, "GET", "b").Text(); got != "2" || replica.digest() != want {
		t.Errorf("the replica had %q; its digest is %s, want %s", got, replica.digest(), want)
	}

	if err := kevy.Stop(); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"verify", "--deep", kevy.Dir},
		{"verify", "--deep", archive},
		{"restore", "--from", archive, "--time", before, "--to", t.TempDir()},
	} {
		if code, out, errs := proc.Run(t, args...); code != 0 {
			t.Errorf("%q: %s%s", args, out, errs)
		}
	}
}

// stringFold is a consumer of FEED.FOLLOW that folds strings.
type stringFold struct {
	from     *node
	position string
	keys     map[string]string
	copied   int // events of the cause copy
}

func newStringFold(from *node) *stringFold {
	return &stringFold{from: from, position: from.Do("FEED.FOLLOW", "$").Elems[0].Text(), keys: map[string]string{}}
}

// read folds the events so far. Any event but a SET or a DEL fails the test.
func (f *stringFold) read() {
	const count = 4096
	for more := true; more; {
		r := f.from.Do("FEED.FOLLOW", f.position, "WITHMETA", "COUNT", strconv.Itoa(count))
		f.position, more = r.Elems[0].Text(), len(r.Elems[1].Elems) > count/2
		for _, e := range r.Elems[1].Elems {
			switch cmd, ok := e.Field("cmd"); {
			case ok && len(cmd.Elems) == 3 && cmd.Elems[0].Text() == "SET":
				f.keys[cmd.Elems[1].Text()] = cmd.Elems[2].Text()
			case ok && len(cmd.Elems) == 2 && cmd.Elems[0].Text() == "DEL":
				delete(f.keys, cmd.Elems[1].Text())
			default:
				f.from.t.Fatalf("the consumer of %s gets %s", f.from.name, e.String())
			}
			if cause, _ := e.Field("cause"); cause.Text() == "copy" {
				f.copied++
			}
		}
	}
}

// churn increments and deletes keys until ctx ends, and connects again after each error.
func churn(ctx context.Context, to *node) {
	for i := 0; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		c, err := to.dialFrom(proc.Loopback)
		if err != nil {
			continue
		}
		for ; err == nil && ctx.Err() == nil; i++ {
			_, err = c.Do([]string{"INCR", "INCR", "DEL"}[i%3], "k"+strconv.Itoa(i%500))
			time.Sleep(time.Millisecond)
		}
		c.Close()
	}
}

// TestRedisRestartsUnderLoad: consumers on kevy and on its replica get no gap, and end with the
// keys of Redis. Redis restarts from its AOF or empty, and now and then kevy is killed too.
func TestRedisRestartsUnderLoad(t *testing.T) {
	t.Parallel()
	redis := newStockRedis(t, "--appendonly", "yes")
	kevy, replica := newNode(t, "kevy"), newNode(t, "replica")
	kevy.follow(redis.node)
	redis.followedBy(kevy)
	replica.follow(kevy)
	wait.For(t, "the replica", func() bool { return replica.Info("master_link_status") == "up" })
	wait.For(t, "its cursors", func() bool { return replica.cursors() == kevy.cursors() })
	folds := []*stringFold{newStringFold(kevy), newStringFold(replica)}
	redis.Do("SET", "first", "1")
	redis.followedBy(kevy)

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var writer sync.WaitGroup
	writer.Go(func() { churn(ctx, redis.node) })
	for i := range 20 {
		switch i % 5 {
		case 0:
			redis.restartAfter(func() error { return errors.Join(redis.Kill(), os.RemoveAll(redis.Dir+"/appendonlydir")) })
		case 1:
			kevy.KillAndCheck(t)
			redis.restartAfter(redis.Kill)
			kevy.restart()
		default:
			redis.restartAfter(redis.Stop)
		}
		redis.followedBy(kevy)
		for _, f := range folds {
			f.read()
		}
	}
	stop()
	writer.Wait()

	want := map[string]string{}
	for _, key := range redis.Do("KEYS", "*").Elems {
		want[key.Text()] = redis.Do("GET", key.Text()).Text()
	}
	for _, f := range folds {
		wait.For(t, "the fold of "+f.from.name+" to equal Redis", func() bool {
			f.read()
			return f.copied > 0 && maps.Equal(f.keys, want)
		})
	}
}

// TestCopyOfManyKeys changes 1% of the keys, and wants only those in the log. In format 5 the copy
// replaces the log. With -v the test shows what both ways cost.
func TestCopyOfManyKeys(t *testing.T) {
	redis := newStockRedis(t)
	redis.Do("DEBUG", "POPULATE", strconv.Itoa(*copyKeys), "key", "100")
	for _, format := range []string{"5", "6"} {
		kevy := newNode(t, "kevy", "--data-format", format)
		kevy.follow(redis.node)
		redis.followedBy(kevy)
		fold := newStringFold(kevy)
		kevy.promote()
		redis.Do("EVAL", "for i = 0, ARGV[1] - 1, 100 do redis.call('APPEND', 'key:' .. i, 'x') end", "0",
			strconv.Itoa(*copyKeys))

		began, cpu := time.Now(), cpuSeconds(kevy)
		kevy.follow(redis.node)
		redis.followedBy(kevy)
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", kevy.Pid())) // only Linux has it
		t.Logf("format %s: %v, %.2f s of CPU, %s", format, time.Since(began), cpuSeconds(kevy)-cpu,
			regexp.MustCompile(`VmHWM.*`).Find(status))

		if got := kevy.Do("GET", "key:0").Text(); got != redis.Do("GET", "key:0").Text() {
			t.Errorf("format %s: kevy has %q", format, got)
		}
		if format == "6" {
			if fold.read(); fold.copied != *copyKeys/100 {
				t.Errorf("%d of %d keys are logged", fold.copied, *copyKeys)
			}
		} else if got := kevy.Info("data_format"); got != format {
			t.Errorf("the copy has changed the format to %s", got)
		}
		kevy.KillAndCheck(t)
	}
}

func cpuSeconds(n *node) float64 {
	user, _ := strconv.ParseFloat(n.Info("used_cpu_user"), 64)
	system, _ := strconv.ParseFloat(n.Info("used_cpu_sys"), 64)
	return user + system
}
