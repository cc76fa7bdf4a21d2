package source

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/kevydb/kevy/internal/base/retry"
	"github.com/kevydb/kevy/internal/base/words"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/vfs"
)

// ErrAmbiguous is matched by the error for an archive in which a person must choose a history.
var ErrAmbiguous = errors.New("the archive is ambiguous")

// uploadTime is how long a pass may take, beyond the interval, before a tool stops waiting for it.
const uploadTime = 5 * time.Second

// Opened is an open data directory, or one history of an archive.
type Opened struct {
	history.Source
	// Catalog is nil for a data directory.
	Catalog *archive.Catalog
	// Close removes what was fetched. Call it after the last use.
	Close func()

	url    string     // of the archive, without history=N
	key    *vault.Key // with which it was opened
	chosen bool       // the user has named the history
}

// Inspect opens a place for a tool that only shows what is there. It does not refuse an ambiguous
// archive.
func Inspect(ctx context.Context, place string) (*Opened, error) {
	if err := checkReadable(place); err != nil {
		return nil, err
	}
	if place = Resolve(place); !IsURL(place) {
		return &Opened{FS: vfs.OS(), Dir: place, Close: func() {}}, nil
	}
	url, id, err := archive.SplitHistory(place)
	if err != nil {
		return nil, err
	}
	o := &Opened{url: url, key: archive.KeyOf(ctx), chosen: id != 0}
	if o.Catalog, err = readCatalog(ctx, url); err != nil {
		return nil, err
	}
	if o.chosen {
		o.Source, o.Close, err = Of(o.Catalog.Open(ctx, id))
		return o, err
	}
	all, err := openAll(ctx, o.Catalog)
	if err != nil {
		return nil, err
	}
	o.Source, o.Close = defaultOf(all).Source, func() { closeAll(all) }
	return o, nil
}

func readCatalog(ctx context.Context, url string) (*archive.Catalog, error) {
	store, err := archive.Open(ctx, url)
	if err != nil {
		return nil, err
	}
	return archive.ReadCatalog(ctx, store)
}

// OpenAt opens a place to read a point from it. It refuses if histories of an archive dispute the
// point, or if the archive does not reach the point's time. It first waits for a server that may
// still send that time, and tells say so. say may be nil.
//
// For a point before a command it waits for the present time, because the archive may still lack
// the command that is meant. A server that does not send any more gives a note, not an error: its
// archive may be all that is left.
func OpenAt(ctx context.Context, place string, p history.Point, say func(string)) (*Opened, error) {
	ms, isTime := p.Time()
	w := waiter{began: time.Now(), say: say}
	for {
		o, err := Inspect(ctx, place)
		if errors.Is(err, archive.ErrCorrupt) && p.IsBeforeDamage() {
			return openWithoutManifest(ctx, place, err)
		}
		if err != nil || o.Catalog == nil {
			return o, err
		}
		if !o.chosen && o.disputes(p) {
			o.Close()
			return nil, ambiguous(o.url, o.Catalog)
		}

		// The command that is meant may be in the next upload.
		h := o.Catalog.Find(o.HistoryID)
		if now := w.began.UnixMilli(); !reaches(h, now) && o.mayLackCommand(h, p) {
			if h.Interval > 0 && w.pause(ctx, h, now) {
				o.Close()
				continue
			}
			if err := ctx.Err(); err != nil {
				o.Close()
				return nil, err
			}
			o.Notes = append(o.Notes, fmt.Sprintf("the archive's server has sent nothing since %s. If the command that you "+
				"mean came later, this state is too old: --latest has the newest one", history.FormatMS(h.UntilMS)))
		}

		if !isTime || reaches(h, ms) {
			return o, nil
		}
		if h.Interval == 0 {
			o.Notes = append(o.Notes, fmt.Sprintf("changes after %s may be missing: an older kevy wrote this archive, "+
				"and did not record until when it is complete", history.FormatMS(h.UntilMS)))
			return o, nil
		}
		o.Close()
		if !w.pause(ctx, h, ms) {
			return nil, lateError{fmt.Errorf("the archive is complete only up to %s, so it may lack changes before %s: "+
				"--latest restores its newest state%s", history.FormatMS(h.UntilMS), history.FormatMS(ms), o.elsewhere(ctx, p))}
		}
	}
}

// mayLackCommand reports whether a point is named by a command, and later uploads could move it.
// They can't move the first such command since a time, once the archive has one.
func (o *Opened) mayLackCommand(h *archive.Summary, p history.Point) bool {
	sinceMS, isCommand := p.Command()
	if !isCommand || h.Role == archive.RoleReplaced {
		return false
	}
	if sinceMS == 0 {
		return true
	}
	_, err := history.TimeOf(o.Source, p)
	return errors.Is(err, history.ErrNoPoint)
}

// End returns up to when an archive has all changes, and whether its server seems to be sending
// more. ms is 0 for a data directory.
func (o *Opened) End() (ms int64, growing bool) {
	if o.Catalog == nil {
		return 0, false
	}
	h := o.Catalog.Find(o.HistoryID)
	inService := !h.Stopped && h.Interval > 0 && h.Role != archive.RoleReplaced
	return h.UntilMS, inService && time.Since(time.UnixMilli(h.UntilMS)) < 2*h.Interval+uploadTime
}

// lateError is the error for a time that an archive has not reached. It matches history.ErrNoPoint.
type lateError struct{ error }

func (lateError) Unwrap() error { return history.ErrNoPoint }

// At applies the rules of OpenAt to an open archive, for a program. For a time that the archive had
// not reached, and for a command, At opens the archive again. Call done after the last use of src.
func (o *Opened) At(ctx context.Context, p history.Point) (src history.Source, done func(), err error) {
	h := o.Catalog.Find(o.HistoryID)
	ms, isTime := p.Time()
	switch {
	case !o.chosen && o.disputes(p):
		return src, nil, ambiguous(o.url, o.Catalog)
	case o.mayLackCommand(h, p): // the server may have sent it since, or be about to
	case !isTime || ms <= h.UntilMS:
		return o.Source, func() {}, nil
	case h.Interval == 0: // the tools only warn, but a program would not see a warning
		return src, nil, lateError{fmt.Errorf("the archive ends at %s", history.FormatMS(h.UntilMS))}
	}

	place := o.url
	if o.chosen {
		place = withHistory(o.url, fmt.Sprint(o.HistoryID))
	}
	later, err := OpenAt(archive.WithKey(ctx, o.key), place, p, nil)
	if err != nil {
		return src, nil, err
	}
	return later.Source, later.Close, nil
}

// reaches reports whether a history is known to have all changes up to a time.
func reaches(h *archive.Summary, ms int64) bool { return ms <= h.UntilMS || h.Stopped }

// waiter waits for the next passes of an archive's server.
type waiter struct {
	began time.Time
	say   func(string) // nil after its first use
}

// pause sleeps before the next look at a history that does not reach a time. It returns false when
// two intervals have passed since the tool began, or since the server's last sign of life.
func (w *waiter) pause(ctx context.Context, h *archive.Summary, ms int64) bool {
	giveUp := time.UnixMilli(min(w.began.UnixMilli(), h.UntilMS)).Add(2*h.Interval + uploadTime)
	left := time.Until(giveUp)
	if left <= 0 || ms > giveUp.UnixMilli() || h.Role == archive.RoleReplaced {
		return false
	}
	if w.say != nil && h.Interval > time.Second {
		w.say(fmt.Sprintf("the archive is complete up to %s: waiting up to %s for the server's next upload",
			history.FormatMS(h.UntilMS), left.Round(time.Second)))
		w.say = nil
	}
	return retry.Sleep(ctx, min(max(h.Interval/20, 20*time.Millisecond), 3*time.Second)) == nil
}

// disputes reports whether a rival history may have another state at a point.
func (o *Opened) disputes(p history.Point) bool {
	if !o.Catalog.Ambiguous || p.IsEmpty() {
		return false
	}
	if p.IsLatest() || p.IsBeforeDamage() {
		return true
	}
	ms, isTime := p.Time()
	if !isTime {
		var err error
		if ms, err = history.TimeOf(o.Source, p); err != nil {
			ms = math.MaxInt64
		}
	}
	return disputedAt(o.Catalog, ms)
}

func disputedAt(c *archive.Catalog, ms int64) bool {
	return slices.ContainsFunc(c.Histories, func(h archive.Summary) bool {
		return h.Role == archive.RoleRival && ms >= h.ForkMS
	})
}

func ambiguous(url string, c *archive.Catalog) error {
	return fmt.Errorf("%w: a rival history has data that the current one lacks\n\n%s\n%s", ErrAmbiguous,
		DescribeHistories(c), HowToChoose(url))
}

// Explain adds to an error about a point which other histories of the archive have that point.
func (o *Opened) Explain(ctx context.Context, p history.Point, err error) error {
	if o.Catalog == nil || !errors.Is(err, history.ErrNoPoint) {
		return err
	}
	return fmt.Errorf("%w%s", err, o.elsewhere(ctx, p))
}

// elsewhere returns a line for each other history that has a point.
func (o *Opened) elsewhere(ctx context.Context, p history.Point) string {
	var lines strings.Builder
	for _, h := range slices.Backward(o.Catalog.Histories) {
		if h.ID != o.HistoryID && o.hasPoint(ctx, &h, p) {
			fmt.Fprintf(&lines, "\nHistory %d of the archive has that point: use %s", h.ID,
				words.ForShell(withHistory(o.url, fmt.Sprint(h.ID))))
		}
	}
	return lines.String()
}

func (o *Opened) hasPoint(ctx context.Context, h *archive.Summary, p history.Point) bool {
	if ms, isTime := p.Time(); isTime {
		inService := ms <= h.UntilMS || (h.Stopped && ms <= h.ReplacedMS)
		return h.FromMS != 0 && h.FromMS <= ms && inService
	}
	src, done, err := Of(o.Catalog.Open(ctx, h.ID))
	if err != nil {
		return false
	}
	defer done()
	_, err = history.TimeOf(src, p)
	return err == nil
}

// openWithoutManifest opens the objects of an archive whose manifest can't be read because of
// cause. It writes nothing.
func openWithoutManifest(ctx context.Context, place string, cause error) (*Opened, error) {
	store, err := archive.Open(ctx, Resolve(place))
	if err != nil {
		return nil, cause
	}
	lost, dir, err := archive.OpenLost(ctx, store, nil)
	if err != nil {
		return nil, errors.Join(cause, err)
	}
	if lost.Several {
		lost.Close()
		return nil, cause // only the manifest knew which history is the current one
	}
	src, err := history.Rebuilt(history.Source{FS: lost, Dir: dir, Notes: lost.Notes, Outage: lost.Outage}, nil)
	if err != nil {
		lost.Close()
		return nil, errors.Join(cause, err)
	}
	return &Opened{Source: src, Close: lost.Close}, nil
}
