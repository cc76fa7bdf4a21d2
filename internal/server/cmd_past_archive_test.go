package server

import (
	"strings"
	"testing"

	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

// archivedServer is a server with an archive-url. Its archiver runs only when the test says so.
type archivedServer struct {
	*client
	server   *testServer
	archiver *archive.Archiver
}

func startArchived(t *testing.T, url string, fsys vfs.FS) *archivedServer {
	t.Helper()
	store, err := archive.OpenStore(url)
	if err != nil {
		t.Fatal(err)
	}
	s := start(t, testOptions{fs: fsys, set: map[string]string{"archive-url": url}})
	src := archive.Source{FS: fsys, Dir: s.eng.DirAfter, ConsistentPoint: s.eng.ConsistentPoint, Now: s.eng.Now}
	return &archivedServer{s.client(), s, archive.New(src, archive.Options{Store: store})}
}

// pass brings the archive up to date.
func (a *archivedServer) pass() {
	a.t.Helper()
	if err := a.archiver.Pass(a.t.Context()); err != nil {
		a.t.Fatal(err)
	}
}

// restoreFrom makes a data directory from the newest state in an archive, as kevy restore does.
func restoreFrom(t *testing.T, url string) vfs.FS {
	t.Helper()
	src, done, err := source.Open(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer done()
	fsys := vfs.NewMem()
	if _, err := history.Restore(history.RestoreOptions{From: src, FS: fsys, To: "data"}); err != nil {
		t.Fatal(err)
	}
	return fsys
}

// TestPastRefusesArchiveOfAnotherStore: a server that was given the archive-url of another one by
// mistake neither shows nor restores that server's values.
func TestPastRefusesArchiveOfAnotherStore(t *testing.T) {
	url := "file://" + t.TempDir()
	a := startArchived(t, url, vfs.NewMem())
	a.all("SET k of-a", "HSET h f of-a")
	then := moment()
	a.all("SET later 1")
	cursor := log.Cursor{}
	if versions, err := a.server.past().Log(t.Context(), 0, []byte("k"), cursor, 1); err == nil {
		cursor = versions[0].Cursor
		cursor.Offset++
	}
	a.pass()

	b := startArchived(t, url, vfs.NewMem())
	b.all("SET k of-b")
	refusals := func() {
		t.Helper()
		for _, line := range []string{
			"PAST.AT " + then + " GET k", "PAST.AT " + then + " KEYS *", "PAST.AT before:HSET GET k", "PAST.POINT " + then,
			"PAST.RESTORE " + then + " KEY k", "PAST.RESTORE " + then + " PREFIX k DRYRUN", "PAST.DIFF " + then + " latest",
			"PAST.LOG k BEFORE " + cursor.String(), "PAST.FORGET BEFORE " + then,
		} {
			b.has(line, "-ERR ", "belongs to another store: check archive-url")
		}
		b.want("PAST.UNDO COMMAND HSET", "-ERR *")
		if got := b.do("PAST.LOG k") + b.do("PAST.UNDO SINCE "+then+" DRYRUN"); strings.Contains(got, "of-a") {
			t.Errorf("a value of the other store is shown: %s", got)
		}
		b.want("MGET k later", "*[of-b nil]")
	}
	refusals()
	b.pass() // now the archive has both histories
	refusals()

	// An undo asks the archive only if the directory lacks the beginning of the log.
	other := "file://" + t.TempDir()
	c := startArchived(t, other, vfs.NewMem())
	c.pass()
	restored := startArchived(t, other, restoreFrom(t, url+"?history=1"))
	restored.has("PAST.UNDO SINCE "+then, "-ERR ", "belongs to another store: check archive-url")
}

// TestPastReadsOwnHistoryInArchive: a restored directory reads the archive that it was made from,
// also if the archive's current history is that of another store.
func TestPastReadsOwnHistoryInArchive(t *testing.T) {
	for name, shared := range map[string]bool{"alone": false, "beside another store": true} {
		t.Run(name, func(t *testing.T) {
			url, query := "file://"+t.TempDir(), ""
			if shared {
				stranger := startArchived(t, url, vfs.NewMem())
				stranger.all("SET k of-stranger")
				stranger.pass()
				query = "?history=2"
			}
			first := startArchived(t, url, vfs.NewMem())
			first.all("SET k good")
			then := moment()
			first.all("SET k bad")
			first.pass()

			restored := startArchived(t, url, restoreFrom(t, url+query))
			for range 2 { // before and after the restored directory has a history of its own in the archive
				restored.all("SET k worse")
				restored.want("PAST.AT "+then+" GET k", "good")
				restored.want("PAST.RESTORE "+then+" KEY k", ":1")
				restored.want("GET k", "good")
				restored.pass()
			}
		})
	}
}

// TestPastAfterASecondRestore: the last state of a history is not that of a time at which a
// restored copy has run in its place.
func TestPastAfterASecondRestore(t *testing.T) {
	url := "file://" + t.TempDir()
	first := startArchived(t, url, vfs.NewMem())
	first.all("SET k early")
	early := moment()
	first.all("SET k last")
	first.pass()

	second := startArchived(t, url, restoreFrom(t, url))
	second.all("SET k between")
	second.pass()
	between := moment()

	third := startArchived(t, url, restoreFrom(t, url+"?history=1"))
	third.pass()
	third.want("PAST.AT "+early+" GET k", "early")
	third.has("PAST.AT "+between+" GET k", "-ERR ", "restored from an earlier history")
}

// TestPastIgnoresARestoredCopy: a staging server has started from the archive of production, and
// has become its current history.
func TestPastIgnoresARestoredCopy(t *testing.T) {
	url := "file://" + t.TempDir()
	first := startArchived(t, url, vfs.NewMem())
	first.all("SET k early")
	early := moment()
	first.all("SET k of-production")
	first.pass()
	production := startArchived(t, url, restoreFrom(t, url))
	production.all("INCR n")
	production.pass()

	staging := startArchived(t, url, restoreFrom(t, url))
	staging.all("SET k of-staging", "HSET h f v")
	staging.pass()

	production.want("PAST.RESTORE before:HSET KEY k", "-ERR *")
	production.want("GET k", "of-production")
	production.want("PAST.AT "+early+" GET k", "early")
}
