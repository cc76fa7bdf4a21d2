package archive_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kevydb/kevy/internal/engine"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/source"
	"github.com/kevydb/kevy/internal/testkit/crashfs"
	"github.com/kevydb/kevy/internal/testkit/gate"
	"github.com/kevydb/kevy/internal/testkit/tier"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/log"
)

var (
	stormSteps = flag.Int("archive.steps", 120, "steps of TestStorm")
	stormSeed  = flag.Uint64("archive.seed", 1, "seed of TestStorm")
)

// stormServer is a single server, or the primary of a replica group.
type stormServer struct {
	*life
	group, running bool
	putBack        bool    // its directory is an older copy, which has had no write since
	writes         []int64 // the times of the writes that its state has
}

// storm lets several servers share one archive in a bucket.
type storm struct {
	t       *testing.T
	rng     *rand.Rand
	url     string
	store   archive.Store
	bare    archive.Store   // the same without a key
	keys    []string        // the texts of the keys so far; nil for a plain archive
	ctx     context.Context // has the key
	clock   *gate.Clock
	servers []*stormServer
	limits  *limits      // nil if the bucket has none
	breaks  atomic.Int32 // so many of the next requests lose their connection
	hurried *hurried     // nil unless stops time out

	states    map[string][]int64 // stormServer.writes by digest
	archived  map[int64]bool     // writes that have reached the archive
	decidedMS int64              // when a person last chose: by a restore, a promotion, a copy or use
	damagedMS int64
	seen      map[string]int // how often the judge has met each case
}

// TestStorm starts, stops, loses, restores, imports and promotes servers, erases, damages objects
// and pages, and breaks connections. After each step a judge restores.
func TestStorm(t *testing.T) {
	tier.Long(t)
	runStorm(t, *stormSteps, new(storm), false)
}

// TestStormWithKey has an encrypted archive, which gets a second key in the middle.
func TestStormWithKey(t *testing.T) {
	tier.Full(t)
	runStorm(t, max(*stormSteps, 300), new(storm), true)
}

// addKey adds a key to the key file. Each server uses it from its next start on.
func (s *storm) addKey() {
	s.keys = append(s.keys, newKey(s.t))
	s.ctx = withKeys(s.t, s.keys...)
	var err error
	s.store, err = archive.Open(s.ctx, s.url)
	must(s.t, err)
	for _, x := range s.servers {
		x.store = s.store
	}
}

// manifest returns the head of the manifest.
func (s *storm) manifest() []byte {
	b, _, err := s.store.Load(s.ctx, "ARCHIVE", 1<<30)
	must(s.t, err)
	return b
}

// TestStormWithLimits has a bucket that limits rates, is slow, and often refuses deletions.
func TestStormWithLimits(t *testing.T) {
	tier.Full(t)
	l := newLimits(20 * time.Millisecond)
	archive.ShortenS3Second(t, l.second)
	runStorm(t, max(*stormSteps, 300), &storm{limits: l}, false)
	t.Log(l.met)
	if len(l.met) < 5 {
		t.Error("the storm has not met all limits")
	}
}

// runStorm runs a storm that has only its limits, or is hurried.
func runStorm(t *testing.T, steps int, s *storm, encrypted bool) {
	archive.SmallPages(t)
	s.t, s.rng = t, rand.New(rand.NewPCG(*stormSeed, 9))
	s.clock = &gate.Clock{MS: 1_800_000_000_000}
	s.states, s.archived = make(map[string][]int64), make(map[int64]bool)
	s.seen = make(map[string]int)
	s.url = "s3://bucket/kevy?region=r&endpoint=" + provider(t, func(w http.ResponseWriter, r *http.Request) bool {
		if s.breaks.Add(-1) < 0 {
			return (s.limits != nil && s.limits.apply(w, r)) || (s.hurried != nil && s.hurried.apply(w, r))
		}
		if r.Method == http.MethodGet {
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			_ = http.NewResponseController(w).Flush()
		}
		panic(http.ErrAbortHandler)
	})
	s.store = openStore(t, s.url)
	s.bare, s.ctx = s.store, t.Context()
	if encrypted {
		s.addKey()
	}
	defer func() {
		for _, x := range s.servers {
			s.kill(x)
		}
	}()

	s.write(s.add(crashfs.New(), nil))
	s.passes()
	for step := range steps {
		if encrypted && step == steps/2 {
			s.addKey()
		}
		s.clock.Advance(1 + s.rng.Int64N(40*time.Minute.Milliseconds()))
		x := s.servers[s.rng.IntN(len(s.servers))]
		t.Logf("step %d, %s: %s", step, x.o.Writer, s.step(x))
		s.passesWithoutDeletions()
		s.passes()
		s.judge()
	}
	t.Log(s.seen)
	if s.seen["ok"] == 0 || s.seen["ambiguous"] == 0 {
		t.Error("the storm has not met both an archive that is ok and an ambiguous one")
	}
}

// add starts a server on a directory. The oldest of too many servers is lost.
func (s *storm) add(fs *crashfs.FS, writes []int64) *stormServer {
	if len(s.servers) == 3 {
		s.kill(s.servers[0])
		s.servers = s.servers[1:]
	}
	s.seen["servers"]++
	x := &stormServer{writes: slices.Clone(writes), life: &life{
		t: s.t, rng: s.rng, fs: fs, store: s.store, s: &gate.Store{Clock: s.clock},
		o:        archive.Options{Writer: fmt.Sprint("server", s.seen["servers"])},
		budgeted: s.rng.IntN(2) == 0,
	}}
	if s.rng.IntN(2) == 0 {
		x.o.KeepTime = 6 * time.Hour
	}
	if s.limits != nil {
		x.o.Interval = s.limits.second // so the log overtakes the slow uploads
	}
	s.servers = append(s.servers, x)
	s.boot(x)
	s.states[digestOf(x.life)] = x.writes
	return x
}

// boot starts a server. The primary of a group begins as a replica, and is then promoted.
func (s *storm) boot(x *stormServer) {
	s.clock.Advance(5)
	if s.hurried != nil {
		s.prepareForStops(x)
	}
	x.open()
	x.running = true
	if x.group {
		s.promote(x)
		var leads atomic.Bool
		leads.Store(true)
		x.asNode(&leads)
	}
	s.clock.Advance(5)
}

func (s *storm) promote(x *stormServer) {
	must(s.t, x.s.E.BecomeReplica())
	must(s.t, x.s.E.Promote())
}

func (s *storm) kill(x *stormServer) {
	if x.running {
		left := x.fs.KillClone()
		x.fs.Freeze()
		_ = x.s.E.Close(false)
		x.fs, x.running = left, false
	}
}

func digestOf(l *life) string {
	_, digest := l.s.E.Digest()
	return digest
}

func (s *storm) write(x *stormServer) {
	s.clock.Advance(5)
	now := s.clock.Now()
	x.s.Do(fmt.Sprintf("MSET k%d %0*d", s.rng.IntN(9), 1+s.rng.IntN(50_000), now) + onAllShards(int(now)))
	_, err := x.s.E.ConsistentPoint()
	must(s.t, err)
	x.writes = append(slices.Clone(x.writes), now)
	s.states[digestOf(x.life)] = x.writes
	if x.putBack {
		s.decidedMS, x.putBack = now, false
	}
	s.clock.Advance(5)
}

// step does something to a server or to the archive, and says what.
func (s *storm) step(x *stormServer) string {
	if !x.running {
		s.boot(x)
		return "boots without clients"
	}
	if s.hurried != nil && s.rng.IntN(5) == 0 {
		return s.hurry(x)
	}
	switch s.rng.IntN(30) {
	case 0:
		must(s.t, x.a.Finish(s.t.Context()))
		x.s.Close()
		x.running = false
		return "stops"
	case 1:
		s.write(x)
		s.kill(x)
		return "is killed before its upload"
	case 2:
		s.kill(x)
		s.add(crashfs.New(), nil)
		return "is replaced by an empty directory"
	case 3, 4:
		return s.failOver(x)
	case 5:
		s.kill(x)
		x.group = true
		s.boot(x)
		return "restarts as a group"
	case 6:
		fs := crashfs.New()
		r, err := restoreTo(s.ctx, s.clock, fs, fmt.Sprint(s.url, "&history=", x.a.Status().History), history.Latest())
		if err != nil {
			return "can't be restored" // the judge says whether that is right
		}
		s.kill(x)
		s.add(fs, s.states[r.Digest])
		s.decidedMS = s.clock.Now() + 1
		return "is replaced by a restored copy"
	case 7, 8, 9:
		if st := x.a.Status(); st.Ends != nil {
			must(s.t, archive.Use(s.t.Context(), s.store, st.History, s.clock.Now()))
			s.decidedMS = s.clock.Now()
		}
		return "is chosen"
	case 10, 11, 12, 13:
		if s.hurried != nil {
			break // --before-damage keeps what each shard has, which need not be one state
		}
		return s.damage(x)
	case 14, 15:
		x.save()
		return "saves"
	case 16:
		s.write(x)
		s.breaks.Store(1 + s.rng.Int32N(6))
		_ = x.a.Pass(s.t.Context()) // may fail
		s.breaks.Store(0)
		return "loses connections"
	case 17:
		return s.replaceByImport(x)
	case 18:
		return s.restoreTwice(x)
	case 19, 20:
		return s.replaceContainer(x)
	case 21:
		return s.erase(x)
	case 22, 23:
		return s.damagePage()
	case 24, 25:
		for range 3 {
			s.write(x)
			must(s.t, x.s.E.Dir().EndSegments())
		}
		x.save()
		return "fills a page"
	}
	s.write(x)
	return "writes"
}

// replaceByImport replaces a server by one that was filled from Redis: by kevy import, or as a
// follower, which is promoted at the cutover.
func (s *storm) replaceByImport(x *stormServer) string {
	s.kill(x)
	fs, seed := crashfs.New(), s.rng.Uint64()
	_, err := engine.Create(engine.Options{Now: s.clock.Now, Log: log.Options{
		FS: fs, Dir: gate.Dir, HashSeed: seed, RestoredFrom: slices.Repeat([]log.Cursor{{Generation: 1}}, shards),
	}}, history.NewBuilt(seed, shards).Shards)
	must(s.t, err)
	next, kind := s.add(fs, nil), "imports"
	s.write(next)
	if s.rng.IntN(2) == 0 {
		s.passes()
		s.promote(next)
		kind = "followers"
	}
	s.seen[kind]++
	return "is replaced by one of the " + kind
}

// restoreTwice replaces a server by a copy of a restored copy, which is never archived itself.
func (s *storm) restoreTwice(x *stormServer) string {
	between, fs := vfs.NewMem(), crashfs.New()
	url := fmt.Sprint(s.url, "&history=", x.a.Status().History)
	if _, err := restoreTo(s.ctx, s.clock, between, url, history.Latest()); err != nil {
		return "can't be restored"
	}
	must(s.t, between.Rename(gate.Dir, "between"))
	r, err := history.Restore(history.RestoreOptions{
		From: history.Source{FS: between, Dir: "between"}, FS: fs, To: gate.Dir, Now: s.clock.Now,
	})
	must(s.t, err)
	s.kill(x)
	s.add(fs, s.states[r.Digest])
	s.decidedMS = s.clock.Now() + 1
	s.seen["restores of restores"]++
	return "is replaced by a restore of a restore"
}

// replaceContainer replaces a server by one that restores at its start. That gives no write up.
func (s *storm) replaceContainer(x *stormServer) string {
	fs := crashfs.New()
	r, err := restoreOnStart(s.ctx, s.clock, fs, s.url)
	if err != nil {
		return "has a successor that refuses to start"
	}
	s.kill(x)
	s.write(s.add(fs, s.states[r.Digest]))
	s.seen["restores on start"]++
	return "is replaced by a new container"
}

// erase archives a secret, and forgets it. The histories of other stores must stay.
func (s *storm) erase(x *stormServer) string {
	if x.group {
		return "can't erase here" // asNode knows nothing of PAST.FORGET
	}
	hidden := fmt.Sprint(secret, s.clock.Now())
	x.s.Do("MULTI ; SET hidden " + hidden + " ; DEL hidden")
	s.write(x)
	x.pass()
	before := s.strangersOf(x)
	x.forget()
	x.pass()
	s.decidedMS = s.clock.Now()

	if after := s.strangersOf(x); !slices.Equal(before, after) {
		s.t.Fatalf("other stores had the histories %v, and now have %v", before, after)
	}
	for _, name := range namesWith(s.t, s.store, ".seg.") {
		b, _, err := s.store.Load(s.ctx, name, 1<<30)
		if !errors.Is(err, archive.ErrCorrupt) { // an encrypted object that the storm has cut
			must(s.t, err)
		}
		if bytes.Contains(b, []byte(hidden)) {
			s.t.Fatalf("%s has the secret: %+v", name, x.a.Status())
		}
	}
	s.seen["erasures"]++
	return "erases its past"
}

// recorded is what the judge reads of a history in the manifest.
type recorded struct {
	ID        int
	Seed      uint64 `json:"hash_seed"`
	Forgotten struct {
		AtMS int64 `json:"at_ms"`
	}
}

func (s *storm) histories() []recorded {
	var m struct{ Histories []recorded }
	must(s.t, json.NewDecoder(bytes.NewReader(s.manifest())).Decode(&m))
	return m.Histories
}

// strangersOf returns the histories with another hash seed than a server's.
func (s *storm) strangersOf(x *stormServer) (ids []int) {
	for _, h := range s.histories() {
		if h.Seed != x.s.E.Seed() {
			ids = append(ids, h.ID)
		}
	}
	return ids
}

// damagePage gives the servers no time to notice, because their newest states need no page.
func (s *storm) damagePage() string {
	pages := namesWith(s.t, s.store, "pages/")
	if len(pages) == 0 {
		return "finds no page"
	}
	name, how := pages[s.rng.IntN(len(pages))], damages[s.rng.IntN(len(damages))]
	spoil(s.t, s.bare, name, how)
	s.seen["lost pages"]++
	return name + " is " + how
}

// failOver replaces a server by a copy that may lack its last write: a standby, or a backup.
func (s *storm) failOver(x *stormServer) string {
	fs, writes := x.fs.KillClone(), x.writes
	if s.rng.IntN(2) == 0 {
		s.write(x)
		s.passes()
	}
	s.kill(x)
	next := s.add(fs, writes)
	s.decidedMS = s.clock.Now()
	if s.rng.IntN(3) == 0 {
		next.putBack, x.putBack = true, true
		return "is replaced by a backup"
	}
	s.promote(next)
	return "is replaced by its standby"
}

// damage removes, cuts or empties an object of the current history. Half of the time the server is
// killed too, so that nobody may be left to mend the archive.
func (s *storm) damage(x *stormServer) string {
	id := x.a.Status().Current
	if s.rng.IntN(2) == 0 {
		s.kill(x)
	}
	origin := fmt.Sprintf(".%d-1a", id)
	objects := slices.DeleteFunc(names(s.t, s.store), func(name string) bool { return !strings.Contains(name, origin) })
	objects = append(objects, fmt.Sprint("ARCHIVE.complete.", id))
	name, how := objects[s.rng.IntN(len(objects))], damages[s.rng.IntN(len(damages))]
	spoil(s.t, s.bare, name, how)
	s.damagedMS = s.clock.Now()
	s.clock.Advance(1)
	return name + " is " + how
}

// passes runs rounds of passes until each server has seen what the others have done. Two usually
// suffice. But an erasure can remove a fork in the first, whose server sends it again in the
// second.
func (s *storm) passes() {
	s.round()
	for range 5 {
		before := s.manifest()
		s.round()
		if bytes.Equal(before, s.manifest()) {
			return
		}
	}
	s.t.Fatal("the servers keep changing the manifest")
}

// passesWithoutDeletions runs a pass of each server while the bucket refuses deletions. That may
// fail only an erasure.
func (s *storm) passesWithoutDeletions() {
	if s.limits == nil || s.rng.IntN(2) == 0 {
		return
	}
	s.limits.keeps.Store(true)
	defer s.limits.keeps.Store(false)
	for _, x := range s.servers {
		if !x.running {
			continue
		}
		if err := x.a.Pass(s.t.Context()); x.s.E.Eraser().Status().Before == nil {
			must(s.t, err)
		}
	}
}

// round runs one pass of each server.
func (s *storm) round() {
	for _, i := range s.rng.Perm(len(s.servers)) {
		if x := s.servers[i]; x.running {
			x.pass()
			for _, ms := range x.writes {
				s.archived[ms] = true
			}
		}
	}
}

func (s *storm) judge() {
	// An erasure is repeated when a fork brings forgotten frames back. The fork's writes go with it.
	for _, h := range s.histories() {
		s.decidedMS = max(s.decidedMS, h.Forgotten.AtMS)
	}

	s.breaks.Store(s.rng.Int32N(2))
	r, err := restoreTo(s.ctx, s.clock, vfs.NewMem(), s.url, history.Latest())
	for _, x := range s.servers {
		if !x.running || x.a.Status().CheckedMS <= s.damagedMS {
			continue
		}
		switch st := x.a.Status(); {
		case st.State == archive.StateOK:
			s.seen["ok"]++
			if err != nil || r.Digest != digestOf(x.life) {
				s.t.Fatalf("%s says ok, and the restore gives %+v, %v", x.o.Writer, r, err)
			}
		case !st.Standby: // the advice is to name the history
			own, err := restoreTo(s.ctx, s.clock, vfs.NewMem(), fmt.Sprint(s.url, "&history=", st.History), history.Latest())
			if err != nil || own.Digest != digestOf(x.life) {
				s.t.Fatalf("%s says %v, and its history %d gives %+v, %v", x.o.Writer, st.Cause, st.History, own, err)
			}
		}
	}

	switch {
	case err == nil:
		s.seen["restored"]++
		writes, known := s.states[r.Digest]
		for ms := range s.archived {
			if !known || (ms >= s.decidedMS && !slices.Contains(writes, ms)) {
				s.t.Fatalf("the restore lacks the write of %d, and nobody has given it up: %+v", ms, r.Plan)
			}
		}
	case errors.Is(err, source.ErrAmbiguous):
		s.seen["ambiguous"]++
	default:
		s.seen["damaged"]++
		s.judgeSalvage(err)
	}
}

// judgeSalvage checks a restore that was refused for damage.
func (s *storm) judgeSalvage(refusal error) {
	if problems(s.store) == "" {
		s.t.Fatalf("a sound archive is refused: %v", refusal)
	}
	set := newestWholeSet(s.t, s.store, s.manifest())
	r, err := restoreTo(s.ctx, s.clock, vfs.NewMem(), s.url, history.BeforeDamage())
	if err != nil && set == "" {
		return
	}
	must(s.t, err)
	if _, known := s.states[r.Digest]; !known || (r.Set != set && set != "") {
		s.t.Fatalf("the newest whole set is %q, and the restore gives %+v; a state that existed: %v", set, r.Plan, known)
	}
}
