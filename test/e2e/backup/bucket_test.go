package backup

import (
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/testkit/far"
	"github.com/kevydb/kevy/internal/testkit/proc"
	"github.com/kevydb/kevy/internal/testkit/s3"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/testkit/wait"
	"github.com/kevydb/kevy/internal/testkit/wire"
)

// randomBytes returns bytes that don't compress.
func randomBytes(seed, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, seed))).Read(b)
	return b
}

// fillRandom writes 1 KB to each key with a number in a range.
func (s *server) fillRandom(from, to int) {
	var commands [][][]byte
	for i := from; i < to; i++ {
		commands = append(commands, append(wire.Bytes("SET", fmt.Sprint("k", i)), randomBytes(i, 1000)))
	}
	_, err := s.Conn.Pipeline(commands)
	must(s.t, err)
}

func urlAt(addr string) string { return (&s3.Server{Addr: addr}).URL("kevy") }

// withReplies returns the URL of an archive in a bucket whose replies pass through a function.
func withReplies(t *testing.T, bucket *s3.Server, change func(*http.Response)) string {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: bucket.Addr})
	forward.ModifyResponse = func(reply *http.Response) error { change(reply); return nil }
	proxy := httptest.NewServer(forward)
	t.Cleanup(proxy.Close)
	return urlAt(proxy.Listener.Addr().String())
}

// isDownload reports whether a reply has the content of an object.
func isDownload(reply *http.Response) bool {
	return reply.Request.Method == http.MethodGet && reply.Request.URL.RawQuery == "" && reply.StatusCode < 300
}

// TestUnreadableBucket: a role without kms:Decrypt may write, list, and ask for an object's size.
func TestUnreadableBucket(t *testing.T) {
	var mayRead atomic.Bool
	s := start(t, newDir(t), withReplies(t, s3.Start(t), func(reply *http.Response) {
		if isDownload(reply) && !mayRead.Load() {
			reply.Body.Close()
			reply.StatusCode, reply.Header = http.StatusForbidden, http.Header{}
			reply.Body = io.NopCloser(strings.NewReader("<Error><Code>AccessDenied</Code><Message>kms</Message></Error>"))
		}
	}))
	s.Line("SET k v")
	s.archived()
	lacks(t, s.Info("archive_status"), "ok")
	wait.Match(t, "the error", "level=ERROR.*kms", s.Log)
	mayRead.Store(true)
	s.await("archive_status", "ok")
	mayRead.Store(false)
	s.await("archive_status", "err")
}

func TestErasureInABucketWithVersions(t *testing.T) {
	s := start(t, newDir(t), withReplies(t, s3.Start(t), func(reply *http.Response) {
		reply.Header.Set("X-Amz-Version-Id", "01J")
	}))
	s.Lines("SET k secret", "DEL k")
	s.archived()
	contains(t, s.Line("PAST.FORGET BEFORE latest"), "archive-versions")
	s.await("forget_pending", "archive-versions")
	contains(t, s.Info("archive_keeps_versions"), "1")
	contains(t, s.Log(), "the bucket keeps old versions")
}

// TestStopOnAThinLink: 8 MB need 13 seconds, and the stop has 10.
func TestStopOnAThinLink(t *testing.T) {
	tier.Full(t)
	bucket := s3.Start(t)
	thin := urlAt(far.New(t, bucket.Addr, far.Link{Mbit: 5}).Addr)
	s := start(t, newDir(t), thin, "--archive-interval", "1h", "--shutdown-timeout", "10")
	s.archived()
	s.fillRandom(0, 8000)
	_ = s.Stop() // it may run out of time

	out := tool(t, 0, "restore", "--from", urlAt(bucket.Addr), "--to", newDir(t))
	t.Log(out)
	lacks(t, out, "Restored 0 keys")
	if !strings.Contains(s.Log(), "stopped cleanly") {
		contains(t, tool(t, 0, "archive", "list", "--json", urlAt(bucket.Addr)), `"stopped":false`)
	}
}

func TestBacklogGoesUpEarly(t *testing.T) {
	s := start(t, newDir(t), newArchive(t), "--archive-interval", "1h")
	s.archived()
	s.fillRandom(0, 3000)
	wait.For(t, "an upload", func() bool { return s.InfoInt("archive_bytes_shipped") > 1<<20 })
}

// manySegments archives 17 MB in compressed segments of some size. It returns their digest, and a
// time after the first write.
func manySegments(t *testing.T, url, size string, flags ...string) (digest, early string) {
	s := start(t, newDir(t), url, append(flags, "--log-segment-size", size)...)
	s.Line("SET single old")
	early = moment()
	s.Line("APPEND single er")
	for i := 0; i < 17_000; i += 100 {
		s.fillRandom(i, i+100)
	}
	s.archived()
	now := time.Now().Unix()
	wait.For(t, "a whole pass", func() bool { return s.InfoInt("archive_last_success_time") > now })
	t.Logf("%s segments", s.Info("archive_segments"))
	digest = s.digest()
	must(t, s.Stop())
	return digest, early
}

func TestRoundTripsOfManySegments(t *testing.T) {
	tier.Full(t)
	bucket := s3.Start(t)
	digest, early := manySegments(t, urlAt(bucket.Addr), "128kb")
	link := far.New(t, bucket.Addr, far.Link{RTT: 300 * time.Millisecond})
	restores(t, digest, urlAt(link.Addr))
	t.Logf("the restore: %+v", link.Counts())
	if link.Counts().Trips > 40 {
		t.Error("the restore makes more than 40 requests in a row")
	}

	// The plan of an undo and the undo itself download each object once.
	link.Set(far.Link{})
	s := start(t, newDir(t), urlAt(link.Addr), "--archive-restore-on-start", "yes")
	s.await("archive_status", "ok")
	before := link.Counts()
	tool(t, 0, "undo", "--addr", s.Addr, "--since", early, "--yes")
	if down := link.Since(before).Down; down > 25<<20 {
		t.Errorf("an undo of 17 MB downloads %d MB", down>>20)
	}
}

func TestSmallUploadsOverlap(t *testing.T) {
	var uploads atomic.Int32
	together := make(chan struct{})
	s := start(t, newDir(t), s3.Start(t).Through(t, "kevy", func(r *http.Request) bool {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/shard-") {
			if uploads.Add(1) == 2 {
				close(together)
			}
			select {
			case <-together:
			case <-time.After(30 * time.Second): // after a minute, a retry would count as the second upload
				t.Error("an upload was alone")
			case <-t.Context().Done():
			}
		}
		return true
	}))
	s.await("archive_status", "ok")
}

// TestRequestsWithAKey: a question about one key makes at most twice the requests.
func TestRequestsWithAKey(t *testing.T) {
	tier.Full(t)
	var counts []int32
	for _, flags := range [][]string{nil, {keyFlag, newKey(t)}} {
		var downloads atomic.Int32
		url := withReplies(t, s3.Start(t), func(reply *http.Response) {
			if isDownload(reply) {
				downloads.Add(1)
			}
		})
		manySegments(t, url, "4mb", flags...)
		then := moment()
		s := start(t, restores(t, "", url, flags...), url, append(flags, "--archive-interval", "1h")...)
		s.await("archive_status", "ok")
		downloads.Store(0)
		contains(t, s.Line("PAST.AT "+then+" GET single"), "older")
		counts = append(counts, downloads.Load())
	}
	t.Logf("%d requests without a key, and %d with one", counts[0], counts[1])
	if counts[0] == 0 || counts[1] > 2*counts[0] {
		t.Fail()
	}
}

// TestMemoryWithAnArchive: the chart gives a server with this maxmemory 128 MiB.
func TestMemoryWithAnArchive(t *testing.T) {
	tier.Full(t)
	tier.NoRace(t, "the race detector multiplies the memory")
	for _, name := range []string{"plain", "encrypted"} {
		t.Run(name, func(t *testing.T) {
			flags := []string{"--maxmemory", "23mb", "--maxmemory-policy", "allkeys-lru", "--archive-interval", "1s"}
			if name == "encrypted" {
				flags = append(flags, keyFlag, newKey(t))
			}
			s := start(t, newDir(t), s3.Start(t).URL("kevy"), flags...)
			for i := 0; i < 150_000; i += 100 {
				s.fillRandom(i, i+100)
			}
			s.archived()
			now := time.Now().Unix()
			wait.For(t, "a whole pass", func() bool { return s.InfoInt("archive_last_success_time") > now })

			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Pid()))
			if err != nil {
				t.Skip(err)
			}
			_, rest, _ := strings.Cut(string(status), "VmHWM:")
			peak, _ := strconv.Atoi(strings.Fields(rest)[0])
			t.Logf("the peak is %d MiB", peak>>10)
			if peak == 0 || peak > 128<<10 {
				t.Fail()
			}
		})
	}
}

// TestRestoreOfATimeWithoutLink: the archive of a follower warns as its directory does.
func TestRestoreOfATimeWithoutLink(t *testing.T) {
	archive := newArchive(t)
	redis := proc.RedisForTest(t, "--repl-diskless-sync-delay", "0")
	wire.DialT(t, redis.Addr).For(t).Line("SET k v")
	p, err := proc.Follow(t, "redis://"+redis.Addr, newDir(t), archiveFlags(archive)...)
	must(t, err)
	s := &server{p, wire.DialT(t, p.Addr).For(t), t}
	s.await("master_link_status", "up")
	s.await("archive_status", "ok")
	up := moment()
	must(t, redis.Kill())
	s.await("master_link_status", "down")

	restore := func(at string) string {
		return tool(t, 0, "restore", "--from", archive, "--to", newDir(t), "--time", at)
	}
	contains(t, restore(moment()), "was not recording")
	lacks(t, restore(up), "was not recording")
}
