package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"
)

// Catalog describes the histories of an archive, as one manifest has them.
type Catalog struct {
	Archive   string    `json:"archive"`
	Ambiguous bool      `json:"ambiguous"` // a history has the role rival
	LockMS    int64     `json:"lock_ms"`
	Histories []Summary `json:"histories"`

	store Store
	man   *manifest
}

// Role says what a history means for a restore.
type Role string

// The roles of histories.
const (
	RoleCurrent   Role = "current"   // restored by default; a cluster's folder has one for each group id
	RoleRival     Role = "rival"     // has writes that the current history lacks, and that nobody has given up
	RoleReplaced  Role = "former"    // was current until a successor took over
	RoleDismissed Role = "dismissed" // any other
)

// Summary describes a history. Times are unix ms.
type Summary struct {
	ID      int    `json:"id"`
	Role    Role   `json:"role"`
	FromMS  int64  `json:"from_ms"`       // the oldest state; 0 if none can be restored yet
	UntilMS int64  `json:"until_ms"`      // the history has all changes up to this time
	Stopped bool   `json:"stopped"`       // its server has stopped cleanly at UntilMS
	WriteMS int64  `json:"last_write_ms"` // of a client; 0 if there was none
	Keys    int    `json:"keys"`
	Writer  string `json:"server"`
	// Estimated says that an older kevy wrote the manifest. WriteMS is then the time of the last
	// upload, and Keys are those of the newest snapshot.
	Estimated bool `json:"estimated,omitempty"`
	// Forget describes a PAST.FORGET that the lock has delayed.
	Forget string `json:"forget,omitempty"`

	Interval   time.Duration `json:"-"` // at which its server advances UntilMS; 0 if a quiet one does not
	ForkMS     int64         `json:"-"` // of a rival: earlier points are not in dispute
	ReplacedMS int64         `json:"-"` // when a successor took over; 0 if none did
	Gaps       []Gap         `json:"-"`
}

// ErrEmpty is matched by the errors for a place where nothing was ever archived.
var ErrEmpty = errors.New("nothing is archived there")

// emptyError matches ErrEmpty.
type emptyError string

func (e emptyError) Error() string { return string(e) }
func (e emptyError) Unwrap() error { return ErrEmpty }

// ReadCatalog describes an archive. It fails if the archive has no history.
func ReadCatalog(ctx context.Context, s Store) (*Catalog, error) {
	m, err := readableManifest(ctx, s)
	if err != nil {
		return nil, err
	}
	c := &Catalog{Archive: s.String(), Ambiguous: m.rivals() != nil, LockMS: m.LockMS, store: s, man: m}
	for i := range m.Histories {
		complete, err := readComplete(ctx, s, &m.Histories[i])
		if err != nil {
			return nil, err
		}
		c.Histories = append(c.Histories, m.summary(newPager(ctx, s), &m.Histories[i], &complete))
	}
	return c, nil
}

func (m *manifest) summary(p *pager, h *history, complete *completeRecord) Summary {
	did := h.activity()
	s := Summary{
		ID: h.ID, Role: RoleDismissed, FromMS: h.fromMS(), UntilMS: complete.UntilMS, Stopped: complete.Stopped,
		WriteMS: did.WriteMS, Keys: did.Keys, Writer: h.Writer, Estimated: h.Activity == nil,
		Interval: time.Duration(complete.IntervalMS) * time.Millisecond, Gaps: h.Gaps,
	}
	if h.Deferred != nil {
		s.Forget = m.describeForget(p, h, h.Deferred.Before, time.Now().UnixMilli())
	}

	current := m.currentFor(h)
	switch {
	case current.ID == h.ID:
		s.Role = RoleCurrent
	case h.Sideline == nil: // an older kevy has not recorded what happened
		s.Role, s.ReplacedMS = RoleReplaced, h.CutMS
	case h.Sideline.Succeeded:
		s.Role, s.ReplacedMS = RoleReplaced, h.Sideline.SinceMS
	}

	// Another store disputes all times since it exists.
	if m.isRival(h) {
		s.Role, s.ForkMS = RoleRival, min(h.Shards[0].Lineage[0].TimeMS, cmp.Or(s.FromMS, math.MaxInt64))
		if h.to(current) != stranger {
			s.ForkMS = min(h.line().forkMS(current.line()), m.dismissedMS(h))
		}
	}
	return s
}

// Find returns the history with an id, or nil.
func (c *Catalog) Find(id int) *Summary {
	for i := range c.Histories {
		if c.Histories[i].ID == id {
			return &c.Histories[i]
		}
	}
	return nil
}

// Open does the same as OpenHistory, with the manifest that the catalog describes.
func (c *Catalog) Open(ctx context.Context, id int) (fsys *FS, dir string, err error) {
	h, err := c.man.find(c.store, id)
	if err != nil {
		return nil, "", err
	}
	return c.man.open(ctx, c.store, h)
}

// find returns the history with an id. 0 means the current one.
func (m *manifest) find(s Store, id int) (*history, error) {
	if id == 0 {
		id = m.Current
	}
	if h := m.at(id); h != nil {
		return h, nil
	}
	return nil, fmt.Errorf("%s has no history %d: it has %s", s, id, m.describe(0))
}

// Use makes a history the current one, and dismisses the others as they are at the time nowMS.
func Use(ctx context.Context, s Store, id int, nowMS int64) error {
	return editManifest(ctx, s, func(m *manifest) error {
		h, err := m.find(s, id)
		if err != nil {
			return err
		}
		if !h.startable() {
			return fmt.Errorf("history %d can't be restored: its server has not sent a snapshot yet", id)
		}
		m.dismissOthers(h, nowMS)
		m.Current, h.Sideline = h.ID, nil
		return nil
	})
}

// editManifest changes the manifest for a tool, while servers may be writing it.
func editManifest(ctx context.Context, s Store, edit func(*manifest) error) error {
	for range swapTries {
		m, version, err := loadManifest(ctx, s)
		if err != nil {
			return err
		}
		if m == nil {
			return noManifest(ctx, s)
		}
		if err := edit(m); err != nil {
			return err
		}
		if _, err := swapManifest(ctx, s, m, version); !errors.Is(err, ErrChanged) {
			return err
		}
	}
	return errMoved
}
