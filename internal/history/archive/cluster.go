package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kevydb/kevy/internal/history/archive/vault"
)

// All nodes of a cluster may have the same archive URL. Each replica group then has an archive of
// its own in a folder below that URL. The exception is a store that was archived before it became
// the first group: it continues its archive at the URL itself.

// groupFolder begins the name of a group's folder. No object of an archive has such a name.
const groupFolder = "group-"

// GroupURL returns the URL of a group's folder below the archive URL of a cluster.
func GroupURL(url, group string) string {
	place, query, hasQuery := strings.Cut(url, "?")
	place = strings.TrimRight(place, "/") + "/" + groupFolder + group
	if hasQuery {
		return place + "?" + query
	}
	return place
}

// Groups returns the names of the groups that have an archive below a store, in order.
func Groups(ctx context.Context, s Store) (groups []string, err error) {
	folders, err := s.Folders(ctx, groupFolder)
	for _, folder := range folders {
		version, err := s.Version(ctx, folder+"/"+manifestName)
		if err != nil {
			return nil, err
		}
		if version != "" {
			groups = append(groups, strings.TrimPrefix(folder, groupFolder))
		}
	}
	slices.Sort(groups)
	return groups, err
}

// Exists reports whether a store has an archive.
func Exists(ctx context.Context, s Store) (bool, error) {
	version, err := s.Version(ctx, manifestName)
	return version != "", err
}

// checkKeyOfGroups returns an error if the other groups of a cluster have another key than a new
// group, or if only one side has a key. A restore reads all their archives with one key file. One
// group that fits is enough, because a removed group may have a key that was retired since. atTop
// is such an error for the archive at the URL itself, or nil.
func checkKeyOfGroups(ctx context.Context, top Store, atTop error) error {
	wrong := atTop
	groups, _ := Groups(ctx, top) // a group's role may be limited to its own folder
	for _, group := range groups {
		b, _, err := top.Load(ctx, groupFolder+group+"/"+manifestName, maxManifest)
		if err == nil {
			_, err = decodeManifest(b)
		}
		if err == nil {
			return nil
		}
		if errors.Is(err, vault.ErrKey) {
			wrong = fmt.Errorf("all groups need the same key file, but of group %s: %w", group, err)
		}
	}
	return wrong
}

// choosePlace decides between the group's folder and the URL itself, and sets a.o.Store. The choice
// is final once the directory has a history there.
func (a *Archiver) choosePlace(ctx context.Context) error {
	if a.folder == nil || a.own != nil || a.man != nil && a.followed() != nil {
		return nil
	}
	place := a.folder
	inFolder, err := Exists(ctx, a.folder)
	if err != nil {
		return err
	}
	if !inFolder {
		m, err := readManifest(ctx, a.top)
		if err != nil && !errors.Is(err, vault.ErrKey) {
			return err
		}
		if m != nil && slices.ContainsFunc(m.Histories, func(h history) bool { return a.continues(&h) }) {
			place = a.top
		} else if err := checkKeyOfGroups(ctx, a.top, err); err != nil {
			return err
		}
		followCluster(a.folder, a.top)
	}

	if place != a.o.Store {
		a.o.Store, a.man, a.version = place, nil, ""
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.status.Place = place.String()
	return nil
}
