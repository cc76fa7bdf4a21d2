package upkeep

import (
	"cmp"
	"math"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kevydb/kevy/internal/engine/catalog"
	"github.com/kevydb/kevy/internal/engine/retention"
	"github.com/kevydb/kevy/internal/vfs"
	"github.com/kevydb/kevy/internal/vfs/removal"
	"github.com/kevydb/kevy/internal/vfs/sidefile"
)

// keepFound is how long history stays that was found without the file RETENTION.
const keepFound = 24 * time.Hour

// settings has the policy in force, and keeps the file RETENTION.
type settings struct {
	*env
	policy     atomic.Pointer[Policy]
	inherited  atomic.Int64 // the primary's history-max-age, as a time.Duration
	ageChanged atomic.Bool  // the limit on age may have changed since the ager's last pass

	mu     sync.Mutex
	wanted Retention
	saved  bool // the file has wanted
	aged   bool // a history-max-age has been in force since the start
}

// set puts a policy into force.
func (s *settings) set(p Policy) {
	s.policy.Store(new(s.adopt(p)))
	s.noteAge()
}

// maxAge returns the shorter one of the store's own limit on age and its primary's, or 0.
func (s *settings) maxAge() time.Duration {
	return retention.Shorter(s.ownMaxAge(), time.Duration(s.inherited.Load()))
}

func (s *settings) ownMaxAge() time.Duration { return s.policy.Load().MaxAge }

// noteAge begins the time of grace if the limit on age is new, and makes a pass of the ager due.
func (s *settings) noteAge() {
	s.age()
	s.ageChanged.Store(true)
}

// load reads the file. created says that the directory is new.
func (s *settings) load(created bool) (err error) {
	if s.wanted, s.saved, err = ReadRetention(s.fs, s.dir().Path()); err != nil {
		return err
	}
	if file := path.Join(s.dir().Path(), sidefile.Retention); !s.saved && vfs.HasRecord(s.fs, file) {
		s.logger.Warn("the stored retention is damaged: check history-keep-time and history-max-size", "file", file)
	}
	if s.saved || created || s.opt.Chosen == nil {
		return nil
	}

	// The directory may be that of an older server, whose settings are not known.
	sets, _, err := catalog.List(s.fs, s.dir())
	s.wanted.FoundMS = s.now()
	for i := range sets {
		s.wanted.FoundBytes += sets[i].Bytes()
	}
	for i := range s.dir().Shards() {
		s.wanted.FoundBytes += s.dir().Log(i).Stats().Bytes
	}
	return err
}

// adopt returns the policy that is in force when p is asked for, and stores its retention.
func (s *settings) adopt(p Policy) Policy {
	defer s.save()
	s.mu.Lock()
	defer s.mu.Unlock()
	chosen := s.opt.Chosen
	if chosen == nil {
		return s.wanted.Complete(p, Chosen{})
	}

	p = s.wanted.Complete(p, *chosen)
	next := Retention{
		History: p.History, HistoryBytes: p.HistoryBytes, LogKeepTime: p.LogKeepTime, LogKeepBytes: p.LogKeepBytes,
		Keep: p.Keep, KeepTime: p.KeepTime, FoundMS: p.foundMS, FoundBytes: p.foundBytes, Age: s.wanted.Age,
	}
	if next != s.wanted {
		s.wanted, s.saved = next, false
	}
	return p
}

// age returns maxAge with its time of grace.
func (s *settings) age() retention.Age {
	s.mu.Lock()
	defer s.mu.Unlock()
	was, limit := s.wanted.Age, s.maxAge()
	s.aged = s.aged || limit > 0
	if !s.aged && s.store.State().Replica { // the primary has not named its limit yet
		return retention.Age{}
	}

	age := was.With(removal.AgeLimit(limit), s.now())
	if age == was {
		return age
	}
	s.wanted.Age, s.saved = age, false
	if limit == 0 {
		s.logger.Warn("history-max-age has ended: deleted values now stay in the history", "was", time.Duration(was.Limit))
	} else if age.GraceMS != was.GraceMS {
		s.logger.Info("history-max-age begins: files that have both older and newer states stay for a time of grace",
			"limit", limit, "until", time.UnixMilli(age.GraceMS))
	}
	return age
}

// save writes the file if it is out of date. A full disk must not stop the store, so an error is
// only logged, and the scheduler calls save again.
func (s *settings) save() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.saved || s.opt.Chosen == nil || !s.changesFiles() || s.disk.Standby() {
		return
	}
	err := sidefile.Write(s.fs, s.dir().Path(), sidefile.Retention, s.wanted)
	if s.saved = err == nil; !s.saved {
		s.logger.Warn("the retention can't be stored in the data directory yet", "error", err)
	}
}

// current returns the policy in force. It also keeps the history that was found, until keepFound is
// over.
func (s *settings) current() Policy {
	p := *s.policy.Load()
	if p.foundMS != 0 && s.now() < p.foundMS+keepFound.Milliseconds() {
		p.History = math.MaxInt64
		p.HistoryBytes = cmp.Or(p.HistoryBytes, p.foundBytes+usualHistory(s.fs, s.dir().Path(), 0))
	}
	return p
}
