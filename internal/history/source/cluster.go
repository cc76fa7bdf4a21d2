package source

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/kevydb/kevy/internal/base/slot"
	"github.com/kevydb/kevy/internal/history"
	"github.com/kevydb/kevy/internal/history/archive"
	"github.com/kevydb/kevy/internal/history/archive/vault"
	"github.com/kevydb/kevy/internal/history/predecessor"
)

// OpenGroups opens the histories of all groups if a place is the archive of a cluster. Any other
// place is that of one group. It refuses and waits as OpenAt does, for a time or the newest state.
// Call done after the last use of the sources. unread is as for Catalogs.
func OpenGroups(
	ctx context.Context, place string, p history.Point, say func(string),
) (sources []history.Source, unread []string, done func(), err error) {
	place = Resolve(place)
	url, id, err := archive.SplitHistory(place)
	if !IsURL(place) || id != 0 || err != nil || checkReadable(place) != nil { // Open reports what is wrong
		src, done, err := Open(ctx, place)
		return []history.Source{src}, nil, done, err
	}
	urls, catalogs, unread, err := Catalogs(ctx, url)
	if err != nil {
		return nil, nil, nil, err
	}

	var all []predecessor.Place
	w := waiter{began: time.Now(), say: say}
	for i, c := range catalogs {
		found, err := openGroup(ctx, urls[i], c, p, &w)
		if err != nil {
			closeAll(all)
			return nil, nil, nil, err
		}
		all = append(all, found...)
		for _, h := range found {
			h.Source.Spare = h.Source.Spare || (urls[i] == url && len(urls)+len(unread) > 1)
			sources = append(sources, h.Source)
		}
	}
	return sources, unread, func() { closeAll(all) }, nil
}

// Catalogs describes the archives of a cluster's groups below a URL, and the one at the URL itself.
//
// The folder of a removed group may have a key that was retired since, and only older states need
// it. So unread names the archives that the key does not open, unless it opens none.
func Catalogs(
	ctx context.Context, url string,
) (urls []string, catalogs []*archive.Catalog, unread []string, err error) {
	places, err := archivesAt(ctx, url)
	if err != nil {
		return nil, nil, nil, err
	}

	var wrongKey error
	for _, place := range places {
		switch c, err := readCatalog(ctx, place); {
		case errors.Is(err, vault.ErrKey):
			wrongKey, unread = err, append(unread, "an archive is left out: "+err.Error())
		case err != nil:
			return nil, nil, nil, err
		default:
			urls, catalogs = append(urls, place), append(catalogs, c)
		}
	}
	if len(catalogs) == 0 {
		return nil, nil, nil, wrongKey
	}
	return urls, catalogs, unread, nil
}

// archivesAt returns the URLs of the archives that Catalogs describes. There is at least one.
func archivesAt(ctx context.Context, url string) (urls []string, err error) {
	store, err := archive.Open(ctx, url)
	if err != nil {
		return nil, err
	}
	groups, err := archive.Groups(ctx, store)
	if err != nil {
		return nil, err
	}
	for _, group := range groups {
		urls = append(urls, archive.GroupURL(url, group))
	}
	atTop, err := archive.Exists(ctx, store)
	if atTop || len(groups) == 0 {
		urls = append(urls, url)
	}
	return urls, err
}

// openGroup opens the histories in one group's folder that a restore of the cluster may use.
func openGroup(
	ctx context.Context, url string, c *archive.Catalog, p history.Point, w *waiter,
) (usable []predecessor.Place, err error) {
	ms, isTime := p.Time()
	if !isTime {
		ms = math.MaxInt64
	}

	// The restore itself refuses a time that a group lacks: only the markers show whether the group
	// still has slots.
	for isTime {
		newest := slices.MaxFunc(c.Histories, func(a, b archive.Summary) int { return cmp.Compare(a.UntilMS, b.UntilMS) })
		if reaches(&newest, ms) || !w.pause(ctx, &newest, ms) {
			break
		}
		if c, err = readCatalog(ctx, url); err != nil {
			return nil, err
		}
	}
	if disputedAt(c, ms) {
		return nil, ambiguous(url, c)
	}

	// A replaced group may still be running. Its history counts only up to the takeover.
	all, err := openAll(ctx, c)
	for _, place := range all {
		switch h := c.Find(place.Source.HistoryID); {
		case h.Role == archive.RoleCurrent:
			usable = append(usable, place)
		case h.ReplacedMS != 0:
			place.Source.CutMS = min(place.Source.CutMS, h.ReplacedMS)
			usable = append(usable, place)
		default:
			place.Close()
		}
	}
	return usable, err
}

// openFolders opens all histories in the folder of a group, given the archive URL of its cluster.
// It adds those at the URL itself, where the first group may continue an older archive. The caller
// must check whose histories these are.
func openFolders(ctx context.Context, url, group string) (all []predecessor.Place, err error) {
	for _, place := range []string{archive.GroupURL(url, group), url} {
		found, err := openIfExists(ctx, place)
		if errors.Is(err, vault.ErrKey) && len(all) > 0 {
			break // the first group has left its archive with a key that was retired since
		}
		if err != nil {
			closeAll(all)
			return nil, err
		}
		for _, p := range found {
			p.Source.Spare = p.Source.Spare || place == url
			all = append(all, p)
		}
	}
	return all, nil
}

// openIfExists is openAll for a place that may have no archive.
func openIfExists(ctx context.Context, url string) ([]predecessor.Place, error) {
	store, err := archive.Open(ctx, url)
	if err != nil {
		return nil, err
	}
	if exists, err := archive.Exists(ctx, store); !exists || err != nil {
		return nil, err
	}
	c, err := archive.ReadCatalog(ctx, store)
	if err != nil {
		return nil, err
	}
	return openAll(ctx, c)
}

// openAll opens the histories of an archive in the order of Catalog.OpenAll.
func openAll(ctx context.Context, c *archive.Catalog) (all []predecessor.Place, err error) {
	histories, dir, err := c.OpenAll(ctx)
	for i, fsys := range histories {
		src, done, _ := Of(fsys, dir, nil) // it only passes an error on
		src.Spare = i > 0
		all = append(all, predecessor.Place{Source: src, Close: done})
	}
	return all, err
}

func closeAll(places []predecessor.Place) {
	for _, p := range places {
		p.Close()
	}
}

// defaultOf returns the history that an archive's URL stands for. That is the current one, unless
// it is of a drained group, and a later group of the cluster has taken the name.
func defaultOf(all []predecessor.Place) predecessor.Place {
	if len(all) == 1 || !all[1].Source.Shared || all[1].Source.CutMS <= all[0].Source.CutMS {
		return all[0]
	}
	if old := newestMarker(all[0].Source); old != nil && old.Complete().Empty() {
		if m := newestMarker(all[1].Source); m != nil && m.Cluster == old.Cluster {
			return all[1]
		}
	}
	return all[0]
}

// newestMarker returns nil if a history has no marker, or can't be read.
func newestMarker(src history.Source) (marker *slot.Marker) {
	_ = history.Read(src, history.NeedSince(history.BeforeDamage()), func(h *history.History) (err error) {
		marker, err = h.NewestMarker(nil) // nil after an error
		return err
	})
	return marker
}

// groupStore returns the folder of a group below the archive URL of its cluster. If the group has
// no folder, it returns the URL itself, where the first group may continue an older archive.
func groupStore(ctx context.Context, url, group string) (archive.Store, error) {
	for _, place := range []string{archive.GroupURL(url, group), url} {
		store, err := archive.Open(ctx, place)
		if err != nil {
			return nil, err
		}
		if exists, err := archive.Exists(ctx, store); exists || err != nil {
			return store, err
		}
	}
	return nil, errors.New("there is no archive of group " + group)
}
